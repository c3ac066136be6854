package demo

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

	"parking/cmd/internal/session"
	"parking/repl/prompt"
)

const stepHint = "Press Enter, Space or PageDown to play a step, PageUp to review, Ctrl-C to quit."

// Keys less than debounceInterval apart count as one press. Such bursts come from pasting, auto-repeat, or typing ahead
// while a step plays.
const debounceInterval = 50 * time.Millisecond

// errInputEnded reports EOF or Ctrl-D while waiting for the user.
var errInputEnded = errors.New("standard input ended before this step; each step needs one line of input")

// stepByStep implements --step. It returns the writer to use for the transcript, and a function that waits for a key
// press or, if in isn't a terminal, a line of input. canBlank says whether the terminal has an alternate screen.
func stepByStep(in *os.File, out io.Writer, canBlank bool) (transcript io.Writer, next func(context.Context) error) {
	if !term.IsTerminal(int(in.Fd())) {
		return out, func(ctx context.Context) error {
			_, err := readInput(ctx, in, true)
			return err
		}
	}
	// Set the terminal mode once for the whole session, because switching between steps could lose a Ctrl-D. The caller
	// restores it.
	_ = prompt.Quiet(in)
	p := &presenter{in: in, out: out, canBlank: canBlank}
	return p, p.awaitNextStep
}

// A presenter handles the keys for step-by-step playback, and keeps the transcript so that earlier steps can be reviewed.
// It needs no lock, because the session writes nothing during awaitNextStep.
type presenter struct {
	in          *os.File
	out         io.Writer
	canBlank    bool
	transcript  strings.Builder
	stepOffsets []int // offset of each step's line in transcript
}

// Write copies b to both the terminal and the transcript.
func (p *presenter) Write(b []byte) (int, error) {
	p.transcript.WriteString(strings.ReplaceAll(string(b), session.ClearCode, "")) // reviewing must not clear the screen
	return p.out.Write(b)
}

// slideHint is shown while waiting after text rather than at a command.
const slideHint = "(press Enter to continue)"

// awaitNextStep handles keys until the user moves on. A pending command is on the transcript's unterminated last line.
func (p *presenter) awaitNextStep(ctx context.Context) error {
	if strings.HasSuffix(p.transcript.String(), "\n") {
		fmt.Fprint(p.out, slideHint)
		defer fmt.Fprintf(p.out, "\r%*s\r", len(slideHint), "") // erase it without relying on escape codes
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
		case isBlank: // this key only unblanks the screen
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

// reviewStep reprints an earlier step, followed by the pending line. back is the number of steps to go back; it is
// clamped at the first step and returned.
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

// Blanking switches to a cleared alternate screen, which leaves the transcript intact.
const blankScreen, showScreen = "\x1b[?1049h\x1b[H\x1b[2J", "\x1b[?1049l"

// A presenterKey is the action that a key is bound to.
type presenterKey int

const (
	keyNone presenterKey = iota
	keyNext
	keyBack
	keyBlank
	keyEOF
)

// keyBindings also covers presentation clickers, which send PageUp and PageDown or arrows, and B or a dot to blank the
// screen.
var keyBindings = map[string]presenterKey{
	"\n": keyNext, "\r": keyNext, " ": keyNext, "\x1b[6~": keyNext,
	"\x1b[C": keyNext, "\x1bOC": keyNext, "\x1b[B": keyNext, "\x1bOB": keyNext,
	"\x1b[5~": keyBack, "\x1b[D": keyBack, "\x1bOD": keyBack, "\x1b[A": keyBack, "\x1bOA": keyBack,
	"b": keyBlank, "B": keyBlank, ".": keyBlank,
	"\x04": keyEOF, // Ctrl-D
}

// lastKey matches the final character or escape sequence in a burst of input.
var lastKey = regexp.MustCompile(`(?s)(?:\x1b[^\x1b]*|.)$`)

// decodeKey returns the action for the last key in a burst.
func (p *presenter) decodeKey(keys string) presenterKey {
	k := keyBindings[lastKey.FindString(keys)]
	if k == keyBlank && !p.canBlank {
		return keyNone
	}
	return k
}

// readInput reads a burst of keys or, with wholeLine, one line. It polls so that ctx can interrupt it. A line is read
// byte by byte, to leave the remaining input for a prompt that may follow.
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
