package main

// This file handles the terminal, and has nothing to do with clusters. You can skip it.

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"math"
	"os"
	"regexp"
	"strings"
	"sync/atomic"

	"github.com/c-bata/go-prompt"
	"github.com/fatih/color"
	"golang.org/x/sys/unix"
	"golang.org/x/term"
)

var (
	terminal, _    = term.GetState(0)     // nil if stdin isn't a terminal
	isPromptErased atomic.Bool            // go-prompt needs to redraw its line
	plainPrompt    atomic.Pointer[string] // the prompt that readPlainLine is showing, or nil
)

// exit takes the terminal out of raw mode, which go-prompt never does, and exits.
func exit(code int) {
	if terminal != nil {
		_ = term.Restore(0, terminal)
	}
	os.Exit(code)
}

// say prints an event above the line that the user is typing.
func say(format string, args ...any) {
	text := color.CyanString(format, args...) + "\n"
	if term.IsTerminal(2) {
		text = "\r\x1b[J" + text
		if prefix := plainPrompt.Load(); prefix != nil {
			text += *prefix
		}
	}
	fmt.Fprint(os.Stderr, text)
	isPromptErased.Store(true)
}

// newLineReader returns a function that reads one line, with a prompt if there is a terminal. EOF reads as "quit".
func newLineReader(prefix string) func() string {
	input := bufio.NewReader(os.Stdin)
	if terminal == nil || !term.IsTerminal(1) {
		return func() string { return readPlainLine(input, "") }
	}
	if !isControllingTerminal() {
		return func() string { return readPlainLine(input, prefix) }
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

// readPlainLine reads a line without completion or history.
func readPlainLine(input *bufio.Reader, prefix string) string {
	fmt.Print(prefix)
	plainPrompt.Store(&prefix)
	defer plainPrompt.Store(nil)
	line, _ := input.ReadString('\n')
	return cmp.Or(line, "quit")
}

// isControllingTerminal reports whether stdin is /dev/tty, which is what go-prompt reads. Under su -c, it isn't.
func isControllingTerminal() bool {
	tty, err := os.Open("/dev/tty")
	if err != nil {
		return false
	}
	defer tty.Close()
	_, err = unix.IoctlGetInt(0, unix.TIOCGPGRP) // fails for any other terminal
	return err == nil
}

func complete(d prompt.Document) (all []prompt.Suggest) {
	for _, form := range commands {
		if name, args, _ := strings.Cut(form, " "); d.Text != "" && strings.HasPrefix(name, d.Text) {
			all = append(all, prompt.Suggest{Text: name, Description: args})
		}
	}
	return all
}

// A keyboard feeds go-prompt one key at a time. Otherwise it would treat several pasted lines as a single key.
type keyboard struct {
	prompt.ConsoleParser
	unread []byte
	last   string // the most recent key on this line
}

// GetWinSize reports a size that go-prompt can cope with. It divides by the width, which some terminals give as 0, and
// it rejects windows with fewer than seven rows or five columns.
func (k *keyboard) GetWinSize() *prompt.WinSize {
	width, _, _ := term.GetSize(0)
	return &prompt.WinSize{Row: math.MaxUint16, Col: uint16(max(cmp.Or(width, 80), 5))}
}

// nextKey matches an escape sequence, a run of text, or a control key.
var nextKey = regexp.MustCompile(`^(\x1b[\[O][\d;]*.|[^\x00-\x1f\x7f]+|[\x00-\x7f])`)

func (k *keyboard) Read() ([]byte, error) {
	if len(k.unread) == 0 {
		k.unread, _ = k.ConsoleParser.Read()
	}
	key := nextKey.Find(k.unread)
	switch {
	case k.last == "\r" || k.last == "\n": // hold keys until the next prompt, or go-prompt would lose them
	case key != nil:
		k.unread = k.unread[len(key):]
		k.last = string(key)
		return key, nil
	case isPromptErased.Swap(false):
		return nil, nil // an empty key triggers a redraw
	}
	return nil, io.ErrNoProgress
}
