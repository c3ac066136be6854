package repl

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/jedib0t/go-pretty/v6/text"

	"parking/lot"
	"parking/node"
	"parking/node/core/wait"
)

const (
	maxSourceDepth = 8               // maximum number of nested "source" commands
	clearCode      = "\x1b[H\x1b[2J" // moves the cursor to the top left, and clears the screen
)

var quitCommand = &Command{
	Name:          "quit",
	Alias:         "exit",
	Help:          "end this node; also exit",
	More:          "Ctrl-D on an empty line does the same. At an attached terminal, quit ends the terminal and not the node.",
	group:         startHere,
	runAtTerminal: quit,
}

func quit(*call) (answer, error) { return answer{document: success}, ErrQuit }

var clearCommand = &Command{
	Name:          "clear",
	Help:          "clear the screen",
	group:         waitAndRepeat,
	runAtTerminal: clearScreen,
}

func clearScreen(c *call) (answer, error) {
	if c.shell.Size == nil {
		return answer{document: success}, nil
	}
	return answer{success, clearCode}, nil
}

var sourceCommand = &Command{
	Name:          "source",
	Args:          "FILE",
	Help:          "run commands from a file",
	Example:       "source commands.txt",
	group:         waitAndRepeat,
	minArgs:       1,
	maxArgs:       1,
	runAtTerminal: sourceFile,
}

func sourceFile(c *call) (answer, error) {
	s, name := c.shell, c.Args[0]
	if s.sourceDepth == maxSourceDepth {
		return answer{}, lot.Refuse(lot.Usage, "%s: files source files more than %d deep", name, maxSourceDepth)
	}
	path := name
	if s.Expand != nil && !c.quoted {
		var err error
		if path, err = s.Expand(name); err != nil {
			return answer{}, lot.Refuse(lot.Usage, "cannot read the commands in %q: %v", name, err)
		}
	}
	f, err := OpenText("the commands", name, path, false)
	if err != nil {
		return answer{}, err
	}
	defer f.Close()
	s.sourceDepth++
	defer func() { s.sourceDepth-- }()
	return answer{}, s.Run(c.ctx, name, f)
}

var suggestOnOff = choiceCompleter(choice{word: "on"}, choice{word: "off"})

var timeCommand = &Command{
	Name:          "time",
	Args:          "on | off",
	Help:          "measure each command",
	Example:       "time on",
	group:         waitAndRepeat,
	minArgs:       1,
	maxArgs:       1,
	suggest:       suggestOnOff,
	runAtTerminal: switchOnOff,
}

var eventsCommand = &Command{
	Name:          "events",
	Args:          "on | off",
	Help:          "show events, or hide them",
	Example:       "events off",
	group:         waitAndRepeat,
	minArgs:       1,
	maxArgs:       1,
	suggest:       suggestOnOff,
	runAtTerminal: switchOnOff,
}

// switchOnOff executes the commands "time" and "events". Their argument is on or off.
func switchOnOff(c *call) (answer, error) {
	s, state := c.shell, c.Args[0]
	on := state == "on"
	if !on && state != "off" {
		return answer{}, lot.Refuse(lot.Usage, "%s is on or off, not %.40s", c.Command.Name, replaceControls(state))
	}
	if c.Command.Name == "time" {
		s.showDuration = on
	} else if s.Events != nil {
		s.Events(on)
	}
	return c.answerOK(nil, "%s %s", c.Command.Name, state)
}

// setAtTerminal executes the command set. It handles "set ack N" itself, because this changes only the terminal. It
// sends all other settings to the node.
func setAtTerminal(c *call) (answer, error) {
	s := c.shell
	if c.Args[0] != "ack" {
		return answer{}, s.Session.Exec(c.ctx, c.CommandLine, s.Options, s.Out, s.Remarks)
	}
	n, err := parseNumber(c.Args[1], "ack")
	if err == nil {
		err = node.CheckAck(n)
	}
	if err != nil {
		return answer{}, err
	}
	s.Options.Ack = &n
	if n == 0 {
		return c.answerOK(nil, "writes from this terminal wait for no other node")
	}
	return c.answerOK(nil, "writes from this terminal wait for %s", Count(n, "other node"))
}

var historyCommand = &Command{
	Name:          "history",
	Help:          "the lines typed so far",
	group:         waitAndRepeat,
	runAtTerminal: showHistory,
}

func showHistory(c *call) (answer, error) {
	var lines []string
	if c.shell.History != nil {
		lines = c.shell.History()
	}
	text := ""
	for i, line := range lines {
		text += fmt.Sprintf("%5d  %s\n", i+1, line)
	}
	return answer{object{{"ok", true}, {"lines", lines}}, text}, nil
}

// OpenText opens a file that a command reads. For errors, content says what the file should contain, and name is the
// path as the user typed it. Unless canWait is set, OpenText refuses pipes and other files that can block.
func OpenText(content, name, path string, canWait bool) (*os.File, error) {
	info, err := os.Stat(path)
	switch {
	case err != nil:
	case info.IsDir():
		err = syscall.EISDIR
	case !canWait && !info.Mode().IsRegular():
		err = errors.New("it is no regular file")
	}
	var f *os.File
	if err == nil {
		f, err = os.Open(path)
	}
	if err != nil {
		return nil, lot.Refuse(lot.Usage, "cannot read %s in %q: %v", content, name, FileCause(err))
	}
	return f, nil
}

const (
	defaultWatchInterval = 2 * time.Second       // between two runs of a watched command, if the user gives no interval
	minWatchInterval     = 50 * time.Millisecond // the shortest interval that a user can give
)

var watchCommand = &Command{
	Name:          "watch",
	Args:          "[EVERY] COMMAND",
	Help:          "repeat a command",
	Example:       "watch 500ms gates",
	More:          "watch runs the command again and again until Ctrl-C: every 2s, or after another duration.",
	group:         waitAndRepeat,
	minArgs:       1,
	maxArgs:       -1,
	suggest:       suggestWatch,
	runAtTerminal: repeatCommand,
}

// repeatCommand executes the command "watch". It repeats another command until ctx is cancelled.
func repeatCommand(c *call) (answer, error) {
	every, command := defaultWatchInterval, c.lineFrom(0)
	if first := c.Args[0]; first != "" && strings.Contains("+-.0123456789", first[:1]) { // the start of a duration
		var err error
		if every, err = parseDuration(first); err != nil {
			return answer{}, lot.Refuse(lot.Usage, "watch takes a duration such as 500ms or 2s, not %.40q", first)
		}
		command = c.lineFrom(1)
	}
	s := c.shell
	line := Parse(command)
	err := line.Err
	switch {
	case command == "":
		err = lot.Refuse(lot.Usage, "missing argument: watch needs a command, for example watch 500ms gates")
	case every < minWatchInterval:
		err = lot.Refuse(lot.Usage, "every %v is too often; %v is the least", every, minWatchInterval)
	case err == nil && s.watching: // for example, "watch source FILE" can run another "watch" in the file
		err = lot.Refuse(lot.Usage, "watch watches other commands, for example watch 500ms gates")
	}
	if err != nil {
		return answer{}, err
	}
	s.watching = true
	defer func() { s.watching = false }()
	v := watchView{shell: s, title: fmt.Sprintf("every %v: %s", every, command)}
	for {
		if err := v.refresh(c.ctx, line); err != nil && c.ctx.Err() == nil {
			return answer{}, err
		}
		if !wait.For(c.ctx, every) {
			return answer{}, nil
		}
	}
}

// A watchView is the part of the screen in which the watch command shows the latest answer.
type watchView struct {
	shell         *Shell
	title         string
	height        int // rows of the last answer; the cursor is in the row below
	columns, rows int // size of the screen at the last answer
}

// refresh runs the command and shows the answer. On a screen it overwrites the previous answer, which avoids flicker.
func (v *watchView) refresh(ctx context.Context, line CommandLine) error {
	s := v.shell
	if s.Size == nil || s.Options.Format != Table {
		return s.exec(ctx, line)
	}
	const up, eraseLine, eraseBelow = "\x1b[%dA", "\x1b[2K", "\x1b[J"
	title := Line(0, v.title, time.Now().Local().Format(time.TimeOnly), "(Ctrl-C ends)")
	shown := bytes.NewBufferString(s.Options.paintDim(title) + "\n")
	out, remarks := s.Out, s.Remarks
	s.Out, s.Remarks = shown, shown
	failed := s.exec(ctx, line)
	s.Out, s.Remarks = out, remarks
	if ctx.Err() != nil {
		return failed // the answer can be incomplete, so the previous answer stays on the screen
	}
	var b strings.Builder
	columns, rows := s.Size()
	if v.height > 0 && columns == v.columns && rows == v.rows {
		fmt.Fprintf(&b, up, v.height)
	} else if v.height > 0 { // after a resize, the old lines have moved
		b.WriteString(clearCode)
	}
	lines := strings.Split(strings.TrimRight(shown.String(), "\n"), "\n")
	if most := max(2, rows-1); len(lines) > most {
		lines = append(lines[:most-1], fmt.Sprintf("... %s more", Count(len(lines)-most+1, "line")))
	}
	for _, row := range lines {
		fmt.Fprintf(&b, "%s%s\n", eraseLine, text.Trim(row, columns))
	}
	v.height, v.columns, v.rows = len(lines), columns, rows
	_, err := fmt.Fprint(s.Out, b.String(), eraseBelow)
	return cmp.Or(err, failed)
}
