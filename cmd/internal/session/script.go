package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"parking/lot"
	"parking/node"
	"parking/repl"
	"parking/repl/spelling"
)

// A Script is a parsed session. It can be played any number of times.
type Script struct {
	Name   string // base name of File, without the extension
	Title  string // first heading or line of prose; defaults to Name
	Ledger string // ledger pinned for all nodes by a start line's --ledger, if any

	IsLesson bool // the text depends on the exact answers, so any deviation aborts the run

	Subject string // selects the live page's arrows and cards; a key of subjects, or empty
	Hidden  string // space-separated parts of the live page to hide; see hideable

	File       string // path given to Parse
	source     string // the file's contents
	lines      []line
	maxNameLen int // length of the longest node name, for aligning events
}

// Steps returns the number of steps in s.
func (s *Script) Steps() (count int) {
	for _, l := range s.lines {
		if l.action != nil {
			count++
		}
	}
	return count
}

// A line is a Scene to show and, if the line is a step, an action to run.
type line struct {
	number  int
	action  action   // nil unless the line is a step
	step    Step     // describes the action
	command *command // non-nil only for "NODE> COMMAND" steps
	ledger  string   // if set, skip the line under any other ledger
	Scene
}

// A Step describes an executable line of a script, which either runs a command or starts or stops nodes.
type Step struct {
	Line int      // line number in the file
	Node string   // where the command is typed; empty if the step starts or stops nodes
	Name string   // command name, or start, restart, kill or stop
	Args []string // command arguments, or the nodes to start or stop
}

// An action executes a step. It must apply its own timeout on top of ctx.
type action func(ctx context.Context, p *player) error

// promptLine splits a line such as "! larry> read" into its optional ! or ? prefix, the node and the command.
var promptLine = regexp.MustCompile(`^([!?]?)[\s\pZ]*([^\s\pZ>]*)[\s\pZ]*>[\s\pZ]*(.*)$`)

// namePattern matches each node name in a list such as "larry+gary moe".
var namePattern = regexp.MustCompile(`[^ +]+`)

// parseStep parses an unindented line other than prose.
func (p *parser) parseStep(text string, words []string) (l line, err error) {
	if m := promptLine.FindStringSubmatch(text); m != nil {
		c, err := p.parseCommand(m[1] == "!", m[2], m[3])
		c.mayRefuse = m[1] == "?"
		typed := repl.Parse(c.line)
		step := Step{Node: c.node, Name: typed.Name(), Args: typed.Args}
		return line{action: c.play, step: step, command: c, Scene: Scene{Node: c.node, Command: c.line}}, err
	}
	verb, names := words[0], words[1:]
	var flags []string
	for i, w := range names {
		names[i] = longDash.ReplaceAllString(spelling.Unquote(w), "$1--$2")
	}
	if i := slices.IndexFunc(names, func(w string) bool { return strings.HasPrefix(w, "-") }); i >= 0 {
		names, flags = names[:i], names[i:]
	}
	endings := map[string]Ending{"kill": Kill, "stop": Leave}
	switch {
	case verb == "start", verb == "restart":
		l.action, err = p.parseStart(verb == "restart", names, flags)
	case endings[verb] == 0:
		return l, p.unknownStepError(words)
	case len(words) != 2:
		return l, fmt.Errorf(`"%s" takes one node name, as in "%[1]s larry"`, verb)
	default:
		name := words[1]
		l.action = func(ctx context.Context, p *player) error { return p.stopNode(ctx, name, endings[verb]) }
		err = p.checkRunning(name)
		delete(p.running, name)
	}
	nameList := strings.Join(names, " ")
	l.step = Step{Name: verb, Args: namePattern.FindAllString(nameList, -1)}
	painted := namePattern.ReplaceAllStringFunc(nameList, func(name string) string { return paintNode(name, name) })
	l.Command = strings.Join(append([]string{verb, painted}, flags...), " ")
	return l, err
}

// unknownStepError guesses what the author meant and suggests a fix.
func (p *parser) unknownStepError(words []string) error {
	word := words[0]
	switch {
	case word == "sleep" || word == "wait":
		return errSleep
	case p.running[word] && len(words) > 1:
		return fmt.Errorf(`missing ">" after %q; write: %[1]s> %.40s`, word, strings.Join(words[1:], " "))
	case repl.Parse(word).Command != nil && !strings.EqualFold(word, "restart"):
		return fmt.Errorf(`%q is a command, so it needs a node's prompt; put "NAME>" before it`, word)
	}
	return fmt.Errorf("unknown step %.40q; %s", word, spelling.DidYouMean(word, []string{"start", "restart", "kill", "stop"},
		`expected "NAME> COMMAND", "! NAME> COMMAND", "start NAME...", "restart NAME", "kill NAME", "stop NAME" or "# TEXT"`))
}

// parseStart parses a start or restart step. "start larry+gary moe" starts larry and gary concurrently, then moe once
// both are ready.
func (p *parser) parseStart(restart bool, names, flags []string) (action, error) {
	switch {
	case !restart && len(names) == 0:
		return nil, errors.New(`"start" takes node names followed by flags, as in "start larry gary --spaces 3"`)
	case restart && len(names) != 1:
		return nil, errors.New(`"restart" takes one node name and optional flags, as in "restart larry"`)
	}
	if err := cmp.Or(repl.CheckNodeFlags(flags), p.parseLedger(flags)); err != nil {
		return nil, err
	}
	lastFlags, started := p.flags[names[0]]
	if restart && !started {
		return nil, fmt.Errorf(`can't restart %.40q because it was never started; write: start %.40[1]s`, names[0])
	}
	if restart && len(flags) == 0 {
		flags = lastFlags
	}
	all := strings.Split(strings.Join(names, "+"), "+")
	for _, name := range all {
		if err := lot.CheckName("name", name); err != nil {
			return nil, err
		}
		if p.running[name] && !restart {
			return nil, fmt.Errorf(`%s is already running; use a different name, or write "restart %[1]s"`, name)
		}
		p.running[name] = true
		p.paused[name] = false
		p.flags[name] = flags
		p.script.maxNameLen = max(p.script.maxNameLen, len(name))
	}
	return func(ctx context.Context, p *player) error {
		if restart && slices.Contains(p.nodes.Running(), names[0]) {
			if err := p.stopNode(ctx, names[0], Leave); err != nil {
				return err
			}
		}
		for _, group := range names {
			if err := p.startNodes(ctx, strings.Split(group, "+"), flags); err != nil {
				return err
			}
		}
		p.awaitVotes(ctx, all)
		return nil
	}, nil
}

var ledgerFlag = regexp.MustCompile(`(?:^| )--ledger[ =]([^ ]+)`)

// parseLedger pins the script to a ledger if flags include --ledger.
func (p *parser) parseLedger(flags []string) error {
	m := ledgerFlag.FindStringSubmatch(strings.Join(flags, " "))
	switch {
	case m == nil:
		return nil
	case p.script.Ledger != "" && p.script.Ledger != m[1]:
		return fmt.Errorf("all nodes in a session must use the same ledger, and an earlier line has --ledger %s", p.script.Ledger)
	}
	p.script.Ledger = m[1]
	return node.CheckLedger(m[1])
}

// parseCommand parses a "NODE> COMMAND" step and tracks the nodes that it stops, pauses or resumes. The command is
// non-nil even on error.
func (p *parser) parseCommand(refused bool, node, typed string) (*command, error) {
	c := &command{node: node, line: typed, wantRefusal: refused}
	c.hasPage = slices.ContainsFunc(p.flags[node], func(flag string) bool { return strings.HasPrefix(flag, "--ui") })
	if err := p.checkRunning(node); err != nil {
		return c, err
	}
	if len(splitWords(typed)) == 0 {
		return c, fmt.Errorf(`missing command after "%s>"; add one, as in "%[1]s> read"`, node)
	}
	if p.paused[node] {
		names := slices.Sorted(maps.Keys(p.running))
		if i := slices.IndexFunc(names, func(other string) bool { return !p.paused[other] }); i >= 0 {
			c.resumer = names[i]
			p.paused[node] = false
		}
	}
	parsed := repl.Parse(typed)
	name, args := parsed.Name(), parsed.Args
	switch {
	case refused:
	case name == "quit", name == "kill-node" && len(args) == 0:
		c.stopsNode, _ = parsed.Route(node)
	case name == "kill-node" && p.running[args[0]]:
		c.stopsNode = args[0]
	case name == "pause" && len(args) == 1: // with a duration, the pause would expire by itself
		p.paused[args[0]] = true
	case name == "heal" && len(args) == 0:
		clear(p.paused)
	case name == "heal", name == "resume":
		for _, arg := range args {
			p.paused[arg] = false
		}
	}
	delete(p.running, c.stopsNode)
	return c, nil
}

func (p *parser) checkRunning(node string) error {
	switch {
	case p.running[node]:
		return nil
	case len(p.running) == 0:
		return fmt.Errorf("no nodes are running at this point; start %.40q first", node)
	}
	names := strings.Join(slices.Sorted(maps.Keys(p.running)), ", ")
	return fmt.Errorf("%.40q is not running at this point; start it first, or use a running node: %.200s", node, names)
}
