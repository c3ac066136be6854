package repl

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"regexp"
	"runtime"
	"strings"

	"parking/lot"
	"parking/lot/phrase"
	"parking/repl/spelling"
)

// A Command defines one command. Parsing, completion and help are all derived from it.
type Command struct {
	Name    string
	Alias   string // optional second name
	Args    string // synopsis, such as "PLATE [GATE]"; also declares the valid options
	Help    string // one-line summary
	Example string // defaults to Name
	More    string // optional details for "help COMMAND"

	group            group
	minArgs, maxArgs int       // a negative maxArgs means no limit
	takesKeep        bool      // accepts --keep in any position, without counting it as an argument
	suggest          completer // optional argument completion

	// run executes in the node's process and runAtTerminal in the terminal's. If both are set, the Shell calls only
	// runAtTerminal, which may forward a line to the node. Both are defined in the same file as the command.
	run, runAtTerminal func(*call) (answer, error)

	hasLongAnswer  bool // the answer may need a pager
	listsNames     bool // long names can make the answer overflow, so it fits the screen even in a script
	answerIsSecret bool // the answer must be kept off live pages
}

const plateRule = "A plate is 1 to 16 printable characters. Quote it if it contains spaces."

// Usage returns the command's name and arguments.
func (c *Command) Usage() string { return strings.TrimSpace(c.Name + " " + c.Args) }

func (c *Command) names() []string {
	if c.Alias == "" {
		return []string{c.Name}
	}
	return []string{c.Name, c.Alias}
}

// commands lists every command, in the order that "help" shows them within each group.
var commands []*Command

func init() { // avoids an initialization cycle through showHelp
	commands = []*Command{
		trackEntryCommand,
		trackExitCommand,
		readCommand,
		spacesCommand,
		gateCommand,
		gatesCommand,
		membersCommand,
		statusCommand,
		diffCommand,
		whyCommand,
		spreadCommand,
		setCommand,
		rebalanceCommand,
		killNodeCommand,
		partitionCommand,
		linkCommand,
		isolateCommand,
		healCommand,
		clockCommand,
		pauseCommand,
		restartCommand,
		resumeCommand,
		faultsCommand,
		cookieCommand,
		verdictCommand,
		storyCommand,
		uiCommand,
		awaitCommand,
		watchCommand,
		sourceCommand,
		saveCommand,
		loadCommand,
		timeCommand,
		eventsCommand,
		historyCommand,
		clearCommand,
		helpCommand,
		quitCommand,
	}
	for _, c := range commands {
		c.Example = cmp.Or(c.Example, c.Name)
	}
}

// findCommand looks up a name or alias, ignoring case and treating - and _ alike. Its error suggests an alternative.
func findCommand(name string) (*Command, error) {
	var names []string
	canonical := spelling.Canonical(name)
	for _, c := range commands {
		for _, n := range c.names() {
			if canonical == spelling.Canonical(n) {
				return c, nil
			}
			names = append(names, n)
		}
	}
	if strings.HasSuffix(name, ">") {
		return nil, lot.Refuse(lot.Usage, phrase.UnknownCommand+" %.40s; if it is the prompt of another program, leave it out",
			spelling.Printable(name))
	}
	hint := spelling.DidYouMean(name, names, `"help" lists the commands`)
	guess := strings.TrimPrefix(canonical, "parking.")
	if command := commandSynonyms[guess]; command != "" {
		hint = "did you mean " + command + "?"
	}
	if hasShell && shellWord.MatchString(canonical) {
		hint = `it belongs in a shell, so type "quit" first or use another terminal`
	}
	refusal := &lot.Refusal{Code: lot.Usage, Text: fmt.Sprintf(phrase.UnknownCommand+" %.40s; %s", spelling.Printable(name), hint)}
	if guess == "start" {
		refusal.NodeToStart = "NAME"
	}
	return nil, refusal
}

// hasShell is false on the site, where parking runs in a browser tab.
const hasShell = runtime.GOOS != "js"

// shellWord matches the start of a shell command that parking itself suggests, in canonical form. The program's name may
// come with a path, or follow a variable.
var shellWord = regexp.MustCompile(`^(?:go|learn|parking|.*/parking[^/]*|parking_\w+=.*)$`)

// commandSynonyms supplies "did you mean" hints for common guesses that aren't misspellings. They are not aliases.
var commandSynonyms = map[string]string{
	"?":                `"help"`,
	"man":              `"help"`,
	"ls":               `"read"`,
	"list":             `"read"`,
	"show":             `"read"`,
	"cars":             `"read"`,
	"vehicles":         `"read"`,
	"ps":               `"members"`,
	"nodes":            `"members"`,
	"add":              `"track_entry"`,
	"park":             `"track_entry"`,
	"remove":           `"track_exit"`,
	"cut":              `"partition"`,
	"start":            `"parking --sname NAME" in another terminal`,
	"enter":            `"gate 1 enter PLATE"`,
	"leave":            `"gate 1 exit PLATE"`,
	"cls":              `"clear"`,
	"bye":              `"quit"`,
	"deltacrdt.read":   `"read"`,
	"gate.enter":       `"gate 1 enter PLATE"`,
	"gate.exit":        `"gate 1 exit PLATE"`,
	"available_spaces": `"spaces"`,
}

// A call holds the state of one command invocation.
type call struct {
	Options
	CommandLine
	ctx          context.Context
	out, remarks io.Writer

	node   Node    // set only for Command.run
	engine *Engine // set only for Command.run
	shell  *Shell  // set only for Command.runAtTerminal
}

// execute validates the arguments and calls run. It writes the answer even if run fails, because commands such as
// "verdict" return both an answer and an error.
func (c *call) execute(run func(*call) (answer, error)) error {
	if err := c.Command.checkArguments(c.CommandLine); err != nil {
		return err
	}
	if run == nil {
		return lot.Refuse(lot.Usage, `"%s" works only at a prompt in a terminal`, c.Command.Name)
	}
	a, err := run(c)
	var writeErr error
	if c.Format != JSON {
		_, writeErr = io.WriteString(c.out, a.text)
	}
	if a.document != nil {
		for _, w := range c.documentWriters() {
			writeErr = cmp.Or(writeErr, writeJSON(w, a.document))
		}
	}
	return cmp.Or(err, writeErr)
}

// documentWriters returns the writers that get the answer as JSON.
func (c *call) documentWriters() (all []io.Writer) {
	if c.Format == JSON {
		all = append(all, c.out)
	}
	if c.Document != nil {
		all = append(all, c.Document)
	}
	return all
}
