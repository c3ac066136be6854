package demo

import (
	"errors"
	"io"
	"testing"

	"parking/node/testkit"

	"github.com/creack/pty"
)

// A presentation clicker's PageDown must play the next step, and its PageUp must show the previous one again. Pasted
// text must play only one step.
func TestClickerPlaysSteps(t *testing.T) {
	keyboard, tty, err := pty.Open()
	testkit.Needs(t, "a pseudo-terminal", err)
	defer keyboard.Close()
	defer tty.Close()
	press := func(keys string) {
		if _, err := io.WriteString(keyboard, keys); err != nil {
			t.Fatal(err)
		}
	}
	var shown testkit.Output
	transcript, next := stepByStep(tty, &shown, true)
	for _, step := range []struct{ shown, keys string }{
		{"start larry", "a pasted line\nand another one\n"},
		{"\nlarry> spaces", "\x1b[6~"}, // PageDown
		{"\n100 spaces\nlarry> read", "\x1b[5~"},
	} {
		_, _ = io.WriteString(transcript, step.shown)
		press(step.keys)
		if step.keys != "\x1b[5~" { // PageUp
			if err := next(t.Context()); err != nil {
				t.Fatal(err)
			}
			continue
		}
		played := make(chan error)
		go func() { played <- next(t.Context()) }()
		const again = "\n--- step 2 again ---\nlarry> spaces\n100 spaces\n--- step 3 is next ---\nlarry> read"
		want := "start larry\nlarry> spaces\n100 spaces\nlarry> read" + again
		if !shown.Poll(testkit.Patience, func(text string) bool { return text == want }) {
			t.Fatalf("after PageUp, the screen has\n%s", shown.String())
		}
		select {
		case err := <-played:
			t.Fatalf("PageUp has played the step: %v", err)
		default:
		}
		press(" ")
		if err := <-played; err != nil {
			t.Fatal(err)
		}
	}
	press("\x04")
	if err := next(t.Context()); !errors.Is(err, errInputEnded) {
		t.Errorf("after Ctrl-D, the error is %v", err)
	}
}

func TestLastKey(t *testing.T) {
	for keys, want := range map[string]presenterKey{
		"yes\n": keyNext, "\x1b[B": keyNext, "\x1bOA": keyBack, "\x1b[5~\x1b[6~": keyNext, ".": keyBlank,
		"\x1b[1;5B": keyNone, "hello": keyNone, "": keyNone,
	} {
		if got := (&presenter{canBlank: true}).decodeKey(keys); got != want {
			t.Errorf("%q means %d, want %d", keys, got, want)
		}
	}
}

func TestDumbTerminalIgnoresBlankKey(t *testing.T) {
	dumb := &presenter{canBlank: false}
	if b, space := dumb.decodeKey("b"), dumb.decodeKey(" "); b != keyNone || space != keyNext {
		t.Errorf("B means %d, and Space means %d", b, space)
	}
}
