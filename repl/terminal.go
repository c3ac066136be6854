package repl

import (
	"fmt"

	"parking/lot"
	"parking/repl/spelling"
)

// ansiClearScreen also moves the cursor to the top left.
const ansiClearScreen = "\x1b[H\x1b[2J"

var quitCommand = &Command{
	Name:  "quit",
	Alias: "exit",
	Help:  "shut down this node",
	More: `"exit" and Ctrl-D on an empty line do the same. ` +
		`In an attached terminal, "quit" only detaches, and the node keeps running.`,
	group:         startHere,
	runAtTerminal: quit,
}

func quit(c *call) (answer, error) {
	if c.shell.isDetour && c.shell.visit == nil { // in "gary> quit", ErrQuit would apply to this prompt rather than to gary
		return answer{}, lot.Refuse(lot.Usage, `"quit" works only at %s's own prompt; from here, "%[1]s> kill-node" ends it`, c.shell.Name)
	}
	return answer{document: success}, ErrQuit
}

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
	return answer{success, ansiClearScreen}, nil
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
	Help:          "show or hide events",
	Example:       "events off",
	group:         waitAndRepeat,
	minArgs:       1,
	maxArgs:       1,
	suggest:       suggestOnOff,
	runAtTerminal: switchOnOff,
}

// switchOnOff implements both "time" and "events".
func switchOnOff(c *call) (answer, error) {
	s := c.shell
	state := c.Args[0]
	on := state == "on"
	if err := checkOnOff(c.CommandLine); err != nil {
		return answer{}, err
	}
	switch {
	case c.Command.Name == "time":
		s.showDuration = on
	case s.Events != nil:
		s.Events(on)
	case on:
		c.printRemark(`note: a session shows events only with "parking demo --verbose"`)
	}
	return c.answerOK(nil, "%s %s", c.Command.Name, state)
}

func checkOnOff(l CommandLine) error {
	if state := l.Args[0]; state != "on" && state != "off" {
		return lot.Refuse(lot.Usage, `"%s" is on or off, not %.40s`, l.Name(), spelling.Printable(state))
	}
	return nil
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
