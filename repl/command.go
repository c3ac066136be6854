package repl

import (
	"cmp"
	"context"
	"io"
	"strings"

	"parking/lot"
	"parking/lot/phrase"
	"parking/repl/internal/spelling"
)

// A Command is one entry in the table of commands, which the parser, the completion and the help share.
type Command struct {
	Name    string
	Alias   string // another name of the command; may be empty
	Args    string // the arguments as help shows them: "PLATE [GATE]"
	Help    string // what the command does, in one line
	Example string // a complete command line; empty: the name alone is an example
	More    string // further text for "help COMMAND"; may be empty

	group            group
	minArgs, maxArgs int       // maxArgs < 0: no limit
	takesKeep        bool      // the option --keep may stand anywhere, and counts as no argument
	suggest          completer // completes the arguments; nil: no suggestions

	// run executes the command on the node, and runAtTerminal executes it in the terminal's process. If a command has
	// both, the shell calls runAtTerminal, which can send the line to the node. Each command, such as trackEntryCommand,
	// stands above the function that it names here.
	run, runAtTerminal func(*call) (answer, error)

	hasLongAnswer  bool // the answer can be longer than a screen
	answerIsSecret bool // the answer contains a key, so live pages do not show it
}

// plateRule is part of the help of each command that can record a new plate.
const plateRule = "A plate is 1 to 16 printable characters. Quote it if it contains spaces."

// Usage returns the command's name and arguments.
func (c *Command) Usage() string { return strings.TrimSpace(c.Name + " " + c.Args) }

// names returns the command's name and, if it has one, its alias.
func (c *Command) names() []string {
	if c.Alias == "" {
		return []string{c.Name}
	}
	return []string{c.Name, c.Alias}
}

// commands is the table of all commands. Each stands beside the function that runs it. In each group, help lists them
// in this order.
var commands []*Command

func init() { // a value in the declaration would cause an initialization cycle, because showHelp reads commands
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

// findCommand returns the command with the given name, or an error that suggests a similar name.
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
	if command := commandSynonyms[strings.TrimPrefix(canonical, "parking.")]; command != "" {
		hint = "did you mean " + command + "?"
	}
	return nil, lot.Refuse(lot.Usage, phrase.UnknownCommand+" %.40s; %s", spelling.Printable(name), hint)
}

// commandSynonyms maps unknown commands that users often try, such as ls, to what they probably want, as the hint puts it.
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

// A call is one execution of a command.
type call struct {
	Options
	CommandLine
	ctx          context.Context
	out, remarks io.Writer

	node   Node    // nil if the command runs at the terminal
	engine *Engine // nil if the command runs at the terminal
	shell  *Shell  // nil if the command runs on the node
}

// execute checks the arguments, runs the command, and writes its answer, even if the command also returns an error.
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
