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
)

// A Script is a session that can be played any number of times.
type Script struct {
	Name   string // name of the file, without directory and extension
	Title  string // the first line of prose; if there is none, the same as Name
	Ledger string // the value of --ledger in a start line, which all nodes then use; empty: they use Config.Ledger

	IsLesson bool // the texts explain exactly these answers, so the run ends as soon as it goes another way

	Subject string // chooses the arrows and the cards of the live page: a key of subjects, or empty
	Hidden  string // what the live page leaves out, because a lesson is about something else: some of the words in hideable

	File       string // path of the file
	source     string // text of the whole file
	lines      []line
	maxNameLen int // length of the longest node name
}

// Steps returns the number of steps.
func (s *Script) Steps() (count int) {
	for _, l := range s.lines {
		if l.action != nil {
			count++
		}
	}
	return count
}

// A line of a script is either a step or a text that the player only shows.
type line struct {
	number  int      // line number in the file
	action  action   // nil: the player only shows the Scene
	step    Step     // describes the action
	command *command // the command that the step types at a prompt; nil: the step starts or ends nodes
	ledger  string   // the player shows a text only with this ledger; empty: with every ledger
	Scene
}

// A Step is a line of a script that types a command, or starts or ends nodes.
type Step struct {
	Line int      // line number in the file
	Node string   // the node at whose prompt the step types a command; empty if the step starts or ends nodes
	Name string   // the name of the command, or start, restart, kill or stop
	Args []string // the arguments of the command, or the nodes that the step starts or ends
}

// An action carries out a step. It has a time limit, and also ends with ctx.
type action func(ctx context.Context, p *player) error

// promptLine matches a line such as "larry> read". A ! before the name says that the node must refuse the command,
// and a ? that it may.
var promptLine = regexp.MustCompile(`^([!?]?)[\s\pZ]*([^\s\pZ>]*)[\s\pZ]*>[\s\pZ]*(.*)$`)

// namePattern matches a name in the arguments of start, such as larry+gary moe.
var namePattern = regexp.MustCompile(`[^ +]+`)

// parseStep reads a line that is not indented.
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
		names[i] = longDash.ReplaceAllString(repl.Unquote(w), "$1--$2")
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

// unknownStepError returns the error for a line that is not a step, with advice how to correct it.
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
	return fmt.Errorf("unknown step %.40q; %s", word, repl.DidYouMean(word, []string{"start", "restart", "kill", "stop"},
		`expected "NAME> COMMAND", "! NAME> COMMAND", "start NAME...", "restart NAME", "kill NAME", "stop NAME" or "# TEXT"`))
}

// parseStart reads the names and flags of a start or restart. In "start larry+gary moe", larry and gary start at the
// same moment. moe starts when both are ready.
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
		return nil, fmt.Errorf(`can't restart %.40q because it was never started; write: start %[1]s`, names[0])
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

// ledgerFlag matches the flag --ledger among the flags of a node.
var ledgerFlag = regexp.MustCompile(`(?:^| )--ledger[ =]([^ ]+)`)

// parseLedger sets the ledger of the script if the flags have one. The nodes check all other flags themselves.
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

// parseCommand reads a command at a node's prompt.
func (p *parser) parseCommand(refused bool, node, typed string) (*command, error) {
	c := &command{node: node, line: typed, wantRefusal: refused}
	c.hasPage = slices.ContainsFunc(p.flags[node], func(flag string) bool { return strings.HasPrefix(flag, "--ui") })
	if err := p.checkRunning(node); err != nil {
		return c, err
	}
	if len(splitWords(typed)) == 0 {
		return c, fmt.Errorf(`missing command after "%s>"; add one, as in "%[1]s> read"`, node)
	}
	for _, other := range slices.Sorted(maps.Keys(p.running)) {
		if p.paused[node] && !p.paused[other] {
			c.resumer = other
			p.paused[node] = false
		}
	}
	parsed := repl.Parse(typed)
	name, args := parsed.Name(), parsed.Args
	switch {
	case refused:
	case name == "quit", name == "kill-node" && len(args) == 0:
		c.stopsNode = node
	case name == "kill-node" && p.running[args[0]]:
		c.stopsNode = args[0]
	case name == "pause" && len(args) == 1: // a pause with a duration as second argument ends by itself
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

// checkRunning returns an error if the node does not run at this point of the script.
func (p *parser) checkRunning(node string) error {
	switch {
	case p.running[node]:
		return nil
	case len(p.running) == 0:
		return fmt.Errorf("no nodes are running at this point; start %.40q first", node)
	}
	names := strings.Join(slices.Sorted(maps.Keys(p.running)), ", ")
	return fmt.Errorf("%.40q is not running at this point; start it first, or use a running node: %s", node, names)
}
