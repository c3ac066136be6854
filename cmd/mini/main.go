// Mini is the idea of parking in four short files: nodes that share a list of vehicles, and gates that move when their
// node dies. README.md says how to run it, and in which order to read it.
package main

import (
	"bufio"
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/c-bata/go-prompt"
	"github.com/fatih/color"
	"github.com/kballard/go-shellquote"
	"golang.org/x/term"
)

func main() {
	name := flag.String("sname", "", "the `name` of this node")
	cookie := flag.String("cookie", "", "the `secret` of the cluster")
	flag.Parse()
	if !regexp.MustCompile(`^[\w-]{1,16}$`).MatchString(*name) || *cookie == "" || flag.NArg() > 0 {
		fmt.Fprintln(os.Stderr, "usage: mini --sname NAME --cookie SECRET; a name has 1 to 16 letters, digits, - or _")
		exit(2)
	}
	n, err := start(*name, *cookie)
	if err != nil {
		fmt.Fprintln(os.Stderr, "mini:", err)
		exit(1)
	}
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	go func() { exit(128 + int((<-signals).(syscall.Signal))) }()
	for readLine := newLineReader(*name + "> "); ; {
		if err := n.exec(strings.TrimSpace(readLine())); err != nil {
			fmt.Fprintln(os.Stderr, color.RedString("%v", err))
		}
	}
}

// commands has the forms that exec understands, for completion and for errors.
var commands = []string{
	"track_entry PLATE GATE", "track_exit PLATE GATE", "read", "gates", "gate GATE enter|exit PLATE", "kill-node", "quit",
}

// exec runs one line that the user has typed.
func (n *Node) exec(line string) error {
	words, err := shellquote.Split(strings.NewReplacer("“", `"`, "”", `"`, "\ufeff", "").Replace(line))
	if err != nil {
		return errors.New("a quote is not closed, or the line ends in a backslash")
	} else if len(words) == 0 {
		return nil
	}
	switch command, args := strings.ToLower(words[0]), words[1:]; {
	case (command == "track_entry" || command == "track_exit") && len(args) == 2:
		return submit(args[0], args[1], command == "track_exit", n.track)
	case command == "gate" && len(args) == 3 && (args[1] == "enter" || args[1] == "exit"):
		return submit(args[2], args[0], args[1] == "exit", n.callGate)
	case command == "read" && len(args) == 0:
		vehicles := n.vehicles()
		for _, plate := range slices.Sorted(maps.Keys(vehicles)) {
			fmt.Printf("%-16s  gate %d  %s\n", plate, vehicles[plate].Gate, nameOf(vehicles[plate].Node))
		}
		fmt.Printf("%d of %d spaces taken\n", len(vehicles), spaces)
	case command == "gates" && len(args) == 0:
		fmt.Println(n.placement())
	case command == "kill-node" && len(args) == 0:
		exit(137) // as after kill -9: the other nodes must notice it for themselves
	case command == "quit" && len(args) == 0:
		_ = n.serf.Leave() // tells the other nodes, which then take over the gates at once
		exit(0)
	default:
		return fmt.Errorf("cannot run %.40q; type %s", line, strings.Join(commands, ", "))
	}
	return nil
}

// submit checks the plate and the gate that the user has typed, and hands the change to do.
func submit(plate, gate string, isExit bool, do func(Change) error) error {
	c := Change{Plate: strings.TrimSpace(plate), IsExit: isExit}
	if !regexp.MustCompile(`^[^\pC\x{FFFD}]{1,16}$`).MatchString(c.Plate) {
		return fmt.Errorf("the plate %.40q does not have 1 to 16 printable characters", plate)
	}
	if c.Gate, _ = strconv.Atoi(gate); c.Gate < 1 || c.Gate > gates {
		return fmt.Errorf("there is no gate %.40q; the gates are 1 to %d", gate, gates)
	}
	if err := do(c); err != nil {
		return err
	}
	color.Green("ok")
	return nil
}

// The rest of this file handles the terminal, and has nothing to do with clusters.

var (
	terminal, _    = term.GetState(0) // nil if the input is no terminal
	isPromptErased atomic.Bool
)

// exit ends the process. It first undoes the raw mode, which go-prompt never does.
func exit(code int) {
	if terminal != nil {
		_ = term.Restore(0, terminal)
	}
	os.Exit(code)
}

// say tells the user what has happened, above the line that the user is typing.
func say(format string, args ...any) {
	line := color.CyanString(format, args...)
	if term.IsTerminal(2) {
		line = "\r\x1b[J" + line
	}
	fmt.Fprintln(os.Stderr, line)
	isPromptErased.Store(true)
}

// newLineReader returns a function that reads a line, at a terminal with a prompt. The end of the input reads as quit.
func newLineReader(prefix string) func() string {
	if terminal == nil || !term.IsTerminal(1) {
		input := bufio.NewReader(os.Stdin)
		return func() string {
			line, _ := input.ReadString('\n')
			return cmp.Or(line, "quit")
		}
	}
	k := &keyboard{ConsoleParser: prompt.NewStandardInputParser()}
	p := prompt.New(nil, complete, prompt.OptionPrefix(prefix), prompt.OptionParser(k))
	return func() string {
		k.last = ""
		if line := p.Input(); k.last != "\x04" { // Ctrl-D
			return line
		}
		return "quit"
	}
}

func complete(d prompt.Document) (all []prompt.Suggest) {
	for _, form := range commands {
		if name, args, _ := strings.Cut(form, " "); d.Text != "" && strings.HasPrefix(name, d.Text) {
			all = append(all, prompt.Suggest{Text: name, Description: args})
		}
	}
	return all
}

// A keyboard hands go-prompt one key at a time. By itself, go-prompt takes several pasted lines for one key.
type keyboard struct {
	prompt.ConsoleParser
	unread []byte
	last   string // the last key of this line so far
}

// nextKey matches an escape sequence, a run of text, or a control key.
var nextKey = regexp.MustCompile(`^(\x1b[\[O][\d;]*.|[^\x00-\x1f\x7f]+|[\x00-\x7f])`)

func (k *keyboard) Read() ([]byte, error) {
	if len(k.unread) == 0 {
		k.unread, _ = k.ConsoleParser.Read()
	}
	key := nextKey.Find(k.unread)
	switch {
	case k.last == "\r" || k.last == "\n": // go-prompt would lose a key that comes before the next prompt
	case key != nil:
		k.unread, k.last = k.unread[len(key):], string(key)
		return key, nil
	case isPromptErased.Swap(false):
		return nil, nil // an empty key makes go-prompt draw the line again
	}
	return nil, io.ErrNoProgress
}
