package repl

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/agnivade/levenshtein"
	"golang.org/x/text/unicode/norm"

	"parking/lot"
	"parking/node/lab/fault"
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
const plateRule = "A plate is 1 to 16 printable characters, in quotes if there are blanks in it."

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

// canonicalWord returns word in lower case, in the composed form of Unicode (NFC), and with _ for each dash. So
// different spellings of a word become equal.
func canonicalWord(word string) string {
	return strings.Map(func(r rune) rune {
		if unicode.Is(unicode.Pd, r) {
			return '_'
		}
		return r
	}, strings.ToLower(norm.NFC.String(word)))
}

// findCommand returns the command with the given name, or an error that suggests a similar name.
func findCommand(name string) (*Command, error) {
	var names []string
	for _, c := range commands {
		for _, n := range c.names() {
			if canonicalWord(name) == canonicalWord(n) {
				return c, nil
			}
			names = append(names, n)
		}
	}
	if strings.HasSuffix(name, ">") {
		return nil, lot.Refuse(lot.Usage, "unknown command %.40s; if it is the prompt of another program, leave it out",
			replaceControls(name))
	}
	hint := DidYouMean(name, names, "help lists the commands")
	if command := commandSynonyms[canonicalWord(name)]; command != "" {
		hint = "did you mean " + command + "?"
	}
	return nil, lot.Refuse(lot.Usage, "unknown command %.40s; %s", replaceControls(name), hint)
}

// commandSynonyms maps unknown commands that users often try, such as ls, to the command that they probably want.
var commandSynonyms = map[string]string{
	"?": "help", "man": "help", "ls": "read", "list": "read", "show": "read", "cars": "read", "vehicles": "read",
	"ps": "members", "nodes": "members", "add": "track_entry", "park": "track_entry", "remove": "track_exit",
	"cut": "partition", "start": "parking --sname NAME in another terminal",
	"enter": "gate 1 enter PLATE", "leave": "gate 1 exit PLATE", "cls": "clear", "bye": "quit", "deltacrdt.read": "read",
}

// DidYouMean returns a question that suggests the candidate most similar to word, or fallback if no candidate is
// similar. It ignores case, and the difference between - and _.
func DidYouMean(word string, candidates []string, fallback string) string {
	best, distance := "", min(2, len(word)/2)+1
	word = canonicalWord(word)
	var longer []string // candidates that begin with word, such as "quit" if word is "q"
	for _, c := range candidates {
		if d := levenshtein.ComputeDistance(word, canonicalWord(c)); d < distance {
			best, distance = c, d
		}
		if strings.HasPrefix(canonicalWord(c), word) {
			longer = append(longer, c)
		}
	}
	switch {
	case best != "":
	case len(longer) == 1:
		best = longer[0]
	default:
		return fallback
	}
	return "did you mean " + best + "?"
}

// checkArguments returns an error for an unknown option, or for a wrong number of arguments.
func (c *Command) checkArguments(l CommandLine) error {
	if err := c.checkOptions(l); err != nil {
		return err
	}
	n := len(l.Args)
	if c.takesKeep {
		n = len(withoutKeep(l.Args))
	}
	switch {
	case n < c.minArgs:
		return lot.Refuse(lot.Usage, "missing argument: %s; for example %s", c.Usage(), c.Example)
	case c.maxArgs < 0 || n <= c.maxArgs:
		return nil
	case c.maxArgs == 0:
		return lot.Refuse(lot.Usage, "too many arguments: %s takes none", c.Name)
	case strings.Contains(c.Args+c.More, "PLATE"):
		return lot.Refuse(lot.Usage, `too many arguments: %s; quote a plate that has blanks, as in "ABC 123"`, c.Usage())
	}
	return lot.Refuse(lot.Usage, "too many arguments: %s; for example %s", c.Usage(), c.Example)
}

// optionPattern matches words such as --all, --all=yes and -a.
var optionPattern = regexp.MustCompile(`^(--[a-z][a-z-]*(=.*)?|-[a-zA-Z])$`)

// argsOption matches an option in Command.Args, such as "--limit N".
var argsOption = regexp.MustCompile(`--[a-z]+( [A-Z]+)?`)

// checkOptions returns an error for an option that the command does not have. Without this check, the command would
// take the option for a plate or a node. A word in quotes is never an option.
func (c *Command) checkOptions(l CommandLine) error {
	own := argsOption.FindAllString(c.Args, -1)
	for i, word := range l.Args {
		if c.Name == "watch" && i > 0 { // later options belong to the watched command
			return nil
		}
		first, _ := utf8.DecodeRuneInString(l.lineFrom(i))
		if !unicode.Is(unicode.Pd, first) || !optionPattern.MatchString(word) || c.takesKeep && word == fault.KeepOption ||
			slices.ContainsFunc(own, func(o string) bool { return strings.Fields(o)[0] == word }) {
			continue
		}
		hint := "see help " + c.Name
		switch {
		case word == "--help" || word == "-h":
			hint = "type help " + c.Name
		case len(own) > 0:
			hint = "its options are " + strings.Join(own, " and ")
		case strings.Contains(c.Args, "PLATE"):
			hint = "quote a plate that begins with a dash"
		}
		return lot.Refuse(lot.Usage, "%s has no option %.40s; %s", c.Name, replaceControls(word), hint)
	}
	return nil
}
