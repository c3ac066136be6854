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
	suggest          completer // completes the arguments; nil: no suggestions

	// run executes the command on the node, and runAtTerminal executes it in the terminal's process. If a command has
	// both, the shell calls runAtTerminal, which can send the line to the node.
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

// commands is the table of all commands. In each group, help lists them in this order.
var commands []*Command

func init() { // a value in the declaration would cause an initialization cycle, because showHelp reads commands
	commands = []*Command{
		{Name: "track_entry", group: startHere, Args: "PLATE GATE", Help: "record an entry here", Example: `track_entry "ABC 123" 1`,
			minArgs: 2, maxArgs: 2, suggest: argumentCompleter(nil, suggestGates), run: normalizePlates(withPlate(trackEntry), inLot),
			More: "This node records the entry without asking the gate, so the gate is only a label. " + plateRule},
		{Name: "track_exit", group: startHere, Args: "PLATE [GATE]", Help: "record an exit here", Example: `track_exit "ABC 123" 1`,
			minArgs: 1, maxArgs: 2, suggest: argumentCompleter(suggestPlates, suggestGates), run: normalizePlates(withPlate(trackExit), inLot),
			More: "This node records the exit without asking the gate, so the gate is only a label."},
		{Name: "read", group: startHere, Args: "[PLATE | PREFIX*] [--limit N] [--stale]", Help: "list this node's vehicles", Example: "read ABC* --limit 20",
			maxArgs: 4, suggest: suggestRead, run: normalizePlates(listVehicles, inLot), hasLongAnswer: true,
			More: "NODE is the node that recorded the entry. If a vehicle came through a gate, this is the node on which the gate ran. With --ledger raft, read asks a majority first, and --stale shows this node's copy without asking."},
		{Name: "spaces", group: manageLot, Help: "free and taken spaces", run: showSpaces},
		{Name: "gate", group: startHere, Args: "N enter PLATE | N exit PLATE | N crash | N move NODE", Help: "use a gate on any node", Example: `gate 2 enter "ABC 123"`,
			minArgs: 2, maxArgs: 3, suggest: suggestGate, run: normalizePlates(useGate, inLot),
			More: "enter and exit send a vehicle through the gate. crash makes the gate's process panic, and its node starts it again. move hands the gate over to another node. " + plateRule},
		{Name: "gates", group: startHere, Help: "which node runs which gate", run: showGates, hasLongAnswer: true,
			More: "EPOCH grows by one each time another node takes the gate over. IN and OUT count the vehicles that went through the gate, on all nodes. track_entry does not count, because it only names a gate."},
		{Name: "members", group: manageNodes, Help: "the nodes and their state", run: showMembers, hasLongAnswer: true},
		{Name: "status", group: manageNodes, Help: "address, version, digest", run: showStatus},
		{Name: "diff", group: compareAndCheck, Args: "NODE", Help: "compare with another node", Example: "diff gary",
			minArgs: 1, maxArgs: 1, suggest: argumentCompleter(suggestOtherNodes), run: diffReplicas, hasLongAnswer: true,
			More: "+ marks a change that only this node has, and - a change that only the other node has. diff changes nothing. It also works while a fault separates the two nodes."},
		{Name: "why", group: compareAndCheck, Args: "PLATE", Help: "when a plate came and left", Example: `why "ABC 123"`,
			minArgs: 1, maxArgs: 1, suggest: argumentCompleter(suggestPlates), run: normalizePlates(withPlate(explainPlate), hasHistory), hasLongAnswer: true,
			More: "CLOCK is the time of the change, by a hybrid logical clock. WAY says how the change came here: own = a user of this node made it; served = a gate here made it for a user of another node; answer = with the answer of a gate on another node; event = another node pushed it; pull = this node or the other one asked for missing changes; state = with a copy of the whole lot."},
		{Name: "spread", group: compareAndCheck, Args: "PLATE", Help: "how a change spread", Example: `spread "ABC 123"`,
			minArgs: 1, maxArgs: 1, suggest: argumentCompleter(suggestPlates), run: normalizePlates(withPlate(showSpread), hasHistory), hasLongAnswer: true,
			More: "For the latest entry or exit of a plate, it shows how each node got this change: directly (1 hop) or through other nodes, and in how many messages. Gossip sends every change several times, so most messages bring nothing new."},
		{Name: "set", group: manageLot, Args: "spaces N | gates N | ack N", Help: "set spaces, gates or acks", Example: "set spaces 120",
			minArgs: 2, maxArgs: 2, suggest: argumentCompleter(suggestSetting), run: changeSetting, runAtTerminal: setAtTerminal,
			More: "ack N applies only to this terminal: a command that changes the lot then waits until N other nodes have the change."},
		{Name: "rebalance", group: manageNodes, Help: "spread gates over nodes", run: rebalanceGates},
		{Name: "kill-node", group: startHere, Args: "[NODE]", Help: "crash this node or another", Example: "kill-node gary",
			maxArgs: 1, suggest: argumentCompleter(suggestAliveNodes), run: killNode},
		{Name: "partition", group: startHere, Args: "NODE... | NODE...", Help: "cut groups of nodes apart", Example: "partition larry | gary",
			minArgs: 1, maxArgs: -1, suggest: suggestPartition, run: partitionNodes,
			More: "You can name any number of groups. The nodes that you do not name form one more group. The partition lasts until heal."},
		{Name: "link", group: causeFaults, Args: "A>B EFFECT...", Help: "make a link lossy or late", Example: "link larry>gary drop 30%",
			minArgs: 2, maxArgs: -1, suggest: suggestLink, run: injectLinkFault,
			More: "A>B is one direction, and A<>B means both. The effects are: " + effectsHelp + ". You can combine them: link larry>gary drop 30% delay 200ms jitter 50ms dup 5%. Several faults on one link add up. They last until heal."},
		{Name: "isolate", group: causeFaults, Args: "NODE", Help: "cut off one node", Example: "isolate gary",
			minArgs: 1, maxArgs: 1, suggest: argumentCompleter(suggestAliveNodes), run: isolateNode},
		{Name: "heal", group: startHere, Args: "[NODE | A>B]...", Help: "remove faults, all or some", Example: "heal larry<>gary",
			maxArgs: -1, suggest: suggestHeal, run: healFaults,
			More: "heal removes all faults. heal NODE removes the faults of this node: those of its links, its pause and its wrong clock. heal A>B removes the faults of one link. The answer comes when the separated nodes see each other again."},
		{Name: "clock", group: causeFaults, Args: "NODE OFFSET", Help: "shift a node's wall clock", Example: "clock gary +5m",
			minArgs: 2, maxArgs: 2, suggest: argumentCompleter(suggestAliveNodes), run: shiftClock,
			More: "OFFSET is at most 365 days, forwards or backwards, and replaces an earlier one. 0s corrects the clock. The node then writes wrong times into its changes, but no promise depends on these times."},
		{Name: "pause", group: causeFaults, Args: "NODE [DURATION]", Help: "freeze a node's process", Example: "pause gary 5s",
			minArgs: 1, maxArgs: 2, suggest: argumentCompleter(suggestAliveNodes), run: pauseNode,
			More: "The process stops if it runs on this host. If it runs on another host, it continues, but all its messages get lost. Without a duration, the pause lasts until resume or heal."},
		{Name: "restart", group: causeFaults, Args: "NODE", Help: "restart a node of a lab", Example: "restart gary",
			minArgs: 1, maxArgs: 1, suggest: argumentCompleter(suggestOtherNodes), run: restartNode,
			More: "If the node still runs, it leaves first. Then it starts again in its pane, with the same flags. For a node that was not started by a lab or a demo, restart prints the command that starts it again."},
		{Name: "resume", group: causeFaults, Args: "NODE", Help: "continue a paused node", Example: "resume gary",
			minArgs: 1, maxArgs: 1, suggest: argumentCompleter(suggestAliveNodes), run: resumeNode},
		{Name: "faults", group: causeFaults, Help: "list the active faults", run: showFaults},
		{Name: "cookie", group: manageNodes, Args: "[rotate [FILE] | accept [FILE]]", Help: "show or change the cookie", Example: "cookie rotate",
			maxArgs: 2, suggest: suggestCookie, run: cookieCommand,
			More: "rotate gives all nodes a new cookie while they run: a random one, or the one in FILE. Each node writes it into its cookie file. If a node got its cookie from a flag or a variable, the answer names this node, because you must change the cookie there yourself. accept is for a node that was away during a rotation: it reads the new cookie from FILE, or from its own cookie file, and joins again. FILE is on the computer of the node. parking never prints the cookie."},
		{Name: "verdict", group: startHere, Args: "[--details]", Help: "were all promises kept?", Example: "verdict",
			maxArgs: 1, suggest: choiceCompleter(choice{detailsOption, "show the events behind the answer", nil}), run: showVerdict,
			More: "It checks the answers and histories of all nodes, also of nodes that have ended on this host, against the present lot. It fails only if the ledger broke a promise. --details shows the events behind the answer."},
		{Name: "story", group: compareAndCheck, Help: "this session as a script", run: showStory, hasLongAnswer: true,
			More: "story prints a scripted session with the commands of all nodes. parking story FILE saves it, and parking demo FILE plays it."},
		{Name: "ui", group: compareAndCheck, Help: "address of the live page", run: showPage, answerIsSecret: true,
			More: "The page shows in a browser what happens on all nodes. Its address contains a key, so that other users of this host cannot open the page."},
		{Name: "await", group: waitAndRepeat, Args: "CONDITION [DURATION]", Help: "wait for a condition", Example: "await members 3 5s",
			minArgs: 1, maxArgs: 4, suggest: suggestCondition, run: normalizePlates(awaitCondition, inLot),
			More: "The conditions are: " + conditionsHelp + ". Without a duration, await gives up after 10s. Put a plate in quotes if it looks like a duration."},
		{Name: "watch", group: waitAndRepeat, Args: "[EVERY] COMMAND", Help: "repeat a command", Example: "watch 500ms gates",
			minArgs: 1, maxArgs: -1, suggest: suggestWatch, runAtTerminal: repeatCommand,
			More: "watch runs the command again and again until Ctrl-C: every 2s, or after another duration."},
		{Name: "source", group: waitAndRepeat, Args: "FILE", Help: "run commands from a file", Example: "source commands.txt",
			minArgs: 1, maxArgs: 1, runAtTerminal: sourceFile},
		{Name: "save", group: manageLot, Args: "FILE", Help: "save the lot in a file", Example: "save lot.json",
			minArgs: 1, maxArgs: 1, run: noteSavedLot, runAtTerminal: saveLot,
			More: "The file contains the vehicles with all their entries, and the numbers of spaces and gates. save replaces an earlier saved lot, but no other file."},
		{Name: "load", group: manageLot, Args: "FILE", Help: "bring a saved lot back", Example: "load lot.json",
			minArgs: 1, maxArgs: 1, run: loadLot, runAtTerminal: sendSavedLot,
			More: "load does not change vehicles that are in the lot already. The others come back with the gate, the node and the time of each entry."},
		{Name: "time", group: waitAndRepeat, Args: "on | off", Help: "measure each command", Example: "time on",
			minArgs: 1, maxArgs: 1, suggest: suggestOnOff, runAtTerminal: switchOnOff},
		{Name: "events", group: waitAndRepeat, Args: "on | off", Help: "show events, or hide them", Example: "events off",
			minArgs: 1, maxArgs: 1, suggest: suggestOnOff, runAtTerminal: switchOnOff},
		{Name: "history", group: waitAndRepeat, Help: "the lines typed so far", runAtTerminal: showHistory},
		{Name: "clear", group: waitAndRepeat, Help: "clear the screen", runAtTerminal: clearScreen},
		{Name: "help", group: waitAndRepeat, Args: "[COMMAND]", Help: "this list, or one command", Example: "help gate",
			maxArgs: 1, suggest: argumentCompleter(suggestCommands), run: showHelp, hasLongAnswer: true},
		{Name: "quit", group: startHere, Alias: "exit", Help: "end this node; also exit", runAtTerminal: quit,
			More: "Ctrl-D on an empty line does the same. At an attached terminal, quit ends the terminal and not the node."},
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
		return nil, lot.Refuse(lot.Usage, "unknown command %.40s; if it is the prompt of another program, leave it out", replaceControls(name))
	}
	hint := DidYouMean(name, names, "help lists the commands")
	if command := commandSynonyms[canonicalWord(name)]; command != "" {
		hint = "did you mean " + command + "?"
	}
	return nil, lot.Refuse(lot.Usage, "unknown command %.40s; %s", replaceControls(name), hint)
}

// commandSynonyms maps unknown commands that users often try, such as ls, to the command that they probably want.
var commandSynonyms = map[string]string{
	"?": "help", "man": "help", "ls": "read", "list": "read", "show": "read", "cars": "read", "vehicles": "read", "ps": "members", "nodes": "members",
	"add": "track_entry", "park": "track_entry", "remove": "track_exit", "cut": "partition", "start": "parking --sname NAME in another terminal",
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
	switch n := len(l.Args); {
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
		if !unicode.Is(unicode.Pd, first) || !optionPattern.MatchString(word) || slices.ContainsFunc(own, func(o string) bool { return strings.Fields(o)[0] == word }) {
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
