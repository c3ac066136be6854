package show

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"time"

	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"parking/repl/lab/session"
	"parking/repl/prompt"
)

// stepHint says which keys --step accepts.
const stepHint = "Press Enter, Space or PageDown to play a step, PageUp to review, Ctrl-C to quit."

// debounceInterval separates two presses of a key. Keys that follow each other faster come from a paste, from a key that the
// user holds down, or from presses while a step was playing. Together they count as one press.
const debounceInterval = 50 * time.Millisecond

// errInputEnded means that standard input has ended, so that the user cannot ask for the next step any more.
var errInputEnded = errors.New("standard input ended before this step; each step needs one line of input")

// stepByStep returns a writer for the transcript, and a function that waits until the user wants the next step of a
// session. At a terminal, the user presses a key for each step. Otherwise each line of the input starts a step.
// canBlank says whether the terminal knows the escape codes for a blank screen.
func stepByStep(in *os.File, out io.Writer, canBlank bool) (transcript io.Writer, next func(context.Context) error) {
	if !term.IsTerminal(int(in.Fd())) {
		return out, func(ctx context.Context) error {
			_, err := readInput(ctx, in, true)
			return err
		}
	}
	// Quiet changes the mode of the terminal, and the caller restores it at the end of the session. The mode must not
	// change between two steps, because the terminal would lose a Ctrl-D that the user types at that moment.
	_ = prompt.Quiet(in)
	p := &presenter{in: in, out: out, canBlank: canBlank}
	return p, p.awaitNextStep
}

// A presenter plays a session step by step at a terminal. It stores the transcript, so that it can show earlier steps
// again. The session writes nothing while the presenter waits for the next step.
type presenter struct {
	in          *os.File
	out         io.Writer
	canBlank    bool
	transcript  strings.Builder // all text of the session so far
	stepOffsets []int           // where the line of each step begins in the transcript
}

// Write implements io.Writer for the transcript.
func (p *presenter) Write(b []byte) (int, error) {
	p.transcript.WriteString(strings.ReplaceAll(string(b), session.ClearCode, "")) // looking back must not clear the screen
	return p.out.Write(b)
}

// slideHint stands below a text while the session waits without a command.
const slideHint = "(press Enter to continue)"

// awaitNextStep waits until the user wants to play the step on the last line of the transcript or, if this line is empty,
// to read on.
func (p *presenter) awaitNextStep(ctx context.Context) error {
	if strings.HasSuffix(p.transcript.String(), "\n") {
		fmt.Fprint(p.out, slideHint)
		defer fmt.Fprintf(p.out, "\r%*s\r", len(slideHint), "") // some terminals have no escape codes
	}
	p.stepOffsets = append(p.stepOffsets, strings.LastIndexByte(p.transcript.String(), '\n')+1)
	isBlank := false
	back := 0
	defer func() {
		if isBlank {
			_, _ = io.WriteString(p.out, showScreen)
		}
	}()
	for {
		keys, err := readInput(ctx, p.in, false)
		if err != nil {
			return err
		}
		k := p.decodeKey(keys)
		switch {
		case k == keyEOF:
			return errInputEnded
		case k == keyNone:
		case isBlank: // the first key after a blank screen only shows the session again
			isBlank = false
			_, _ = io.WriteString(p.out, showScreen)
		case k == keyBlank:
			isBlank = true
			_, _ = io.WriteString(p.out, blankScreen)
		case k == keyNext:
			return nil
		case k == keyBack:
			back = p.reviewStep(back + 1)
		}
	}
}

// reviewStep goes back by the given number of steps, or to the first step if there are fewer, and shows that step
// again. Then it shows the line of the current step. It returns the number of steps that it went back.
func (p *presenter) reviewStep(back int) int {
	current := len(p.stepOffsets) - 1
	back = min(back, current)
	if back == 0 {
		return 0
	}
	text := p.transcript.String()
	from := current - back
	fmt.Fprintf(p.out, "\n--- step %d again ---\n%s--- step %d is next ---\n%s",
		from+1, text[p.stepOffsets[from]:p.stepOffsets[from+1]], current+1, text[p.stepOffsets[current]:])
	return back
}

// These sequences hide the session on an empty screen, and show it again.
const blankScreen, showScreen = "\x1b[?1049h\x1b[H\x1b[2J", "\x1b[?1049l"

// A presenterKey says what a pressed key means for the presentation.
type presenterKey int

const (
	keyNone presenterKey = iota
	keyNext
	keyBack
	keyBlank
	keyEOF
)

// keyCodes maps the characters that a terminal sends for a key to the meaning of this key. Clickers send PageUp and
// PageDown or arrows, and B or a dot to blank the screen.
var keyBindings = map[string]presenterKey{
	"\n": keyNext, "\r": keyNext, " ": keyNext, "\x1b[6~": keyNext,
	"\x1b[C": keyNext, "\x1bOC": keyNext, "\x1b[B": keyNext, "\x1bOB": keyNext,
	"\x1b[5~": keyBack, "\x1b[D": keyBack, "\x1bOD": keyBack, "\x1b[A": keyBack, "\x1bOA": keyBack,
	"b": keyBlank, "B": keyBlank, ".": keyBlank,
	"\x04": keyEOF, // Ctrl-D
}

// lastKey matches the characters of the last key, if several keys have arrived together.
var lastKey = regexp.MustCompile(`(?s)(?:\x1b[^\x1b]*|.)$`)

// decodeKey returns what the last of the keys means.
func (p *presenter) decodeKey(keys string) presenterKey {
	k := keyBindings[lastKey.FindString(keys)]
	if k == keyBlank && !p.canBlank {
		return keyNone
	}
	return k
}

// readInput waits for a key, and returns it with all keys that follow without a pause. If wholeLine is set, it waits
// for a line, and leaves the next lines in the input, because a prompt may read them later.
func readInput(ctx context.Context, f *os.File, wholeLine bool) (text string, err error) {
	buf := make([]byte, 1024)
	if wholeLine {
		buf = buf[:1]
	}
	for {
		fds := []unix.PollFd{{Fd: int32(f.Fd()), Events: unix.POLLIN}}
		n, err := unix.Poll(fds, int(debounceInterval.Milliseconds()))
		switch {
		case ctx.Err() != nil:
			return "", ctx.Err()
		case errors.Is(err, unix.EINTR):
			continue
		case err != nil:
			return "", fmt.Errorf("cannot read standard input: %w", err)
		case n > 0:
			size, err := f.Read(buf)
			if err != nil {
				return "", errInputEnded
			}
			text += string(buf[:size])
		}
		lineEnded := wholeLine && strings.HasSuffix(text, "\n")
		burstEnded := !wholeLine && n == 0 && text != ""
		if lineEnded || burstEnded {
			return text, nil
		}
	}
}
