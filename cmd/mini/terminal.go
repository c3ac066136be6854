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
	terminal, _    = term.GetState(0)     // nil if the input is no terminal
	isPromptErased atomic.Bool            // tells go-prompt to draw its line again
	plainPrompt    atomic.Pointer[string] // the prompt that readPlainLine shows now, or nil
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

// newLineReader returns a function that reads a line, at a terminal with a prompt. The end of the input reads as quit.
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

// readPlainLine reads a line without completion and history.
func readPlainLine(input *bufio.Reader, prefix string) string {
	fmt.Print(prefix)
	plainPrompt.Store(&prefix)
	defer plainPrompt.Store(nil)
	line, _ := input.ReadString('\n')
	return cmp.Or(line, "quit")
}

// isControllingTerminal reports whether the input is /dev/tty, which go-prompt reads. Under su -c, it is not.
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

// A keyboard hands go-prompt one key at a time. By itself, go-prompt takes several pasted lines for one key.
type keyboard struct {
	prompt.ConsoleParser
	unread []byte
	last   string // the last key of this line so far
}

// GetWinSize returns a size with which go-prompt works. It divides by the width, which a terminal may give as 0, and
// it refuses a window that has fewer than seven rows or five columns.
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
	case k.last == "\r" || k.last == "\n": // go-prompt would lose a key that comes before the next prompt
	case key != nil:
		k.unread = k.unread[len(key):]
		k.last = string(key)
		return key, nil
	case isPromptErased.Swap(false):
		return nil, nil // an empty key makes go-prompt draw the line again
	}
	return nil, io.ErrNoProgress
}
