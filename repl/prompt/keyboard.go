package prompt

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"math"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	goprompt "github.com/c-bata/go-prompt"
	"golang.org/x/sys/unix"
)

const (
	// If nothing follows the byte Esc for escapeTimeout, the user has typed the key Esc. Otherwise the byte begins an escape
	// sequence. The same goes for keys such as Alt-_, which look like the start of a terminal's report.
	escapeTimeout = 100 * time.Millisecond
	// sequenceTimeout is how long a slow link may delay the rest of an escape sequence, as in bash.
	sequenceTimeout = 500 * time.Millisecond
	// foregroundPoll is the interval at which a background job checks whether it is in the foreground
	// again. No signal reports that reliably.
	foregroundPoll = 50 * time.Millisecond
	// maxTypeahead limits the number of keys that a keyboard reads in advance when a command begins.
	maxTypeahead = 1000
)

// A keyboard implements go-prompt's interface ConsoleParser. It reads the terminal and passes on one key at a time.
//
// go-prompt calls Read in a goroutine of its own, and draws in another. Read first waits until go-prompt has drawn the
// effect of the previous key. So the two goroutines never run at the same time, and can share the keyboard, the screen
// and the menu without a lock.
type keyboard struct {
	ctx    context.Context // the context of Run
	tty    *terminal
	screen *screen
	closed chan struct{} // closed when Run is about to return

	tokenizer tokenizer
	queue     []string  // the keys that go-prompt has not received yet
	lastRead  time.Time // the time at which the user last typed a key
	lineDone  bool      // the line is complete, so go-prompt's Input returns
	runEnded  bool      // the session is over, so Run returns
}

// Setup prepares the terminal for a new line.
func (k *keyboard) Setup() error {
	k.tty.beginLine()
	k.lineDone = false
	return nil
}

// TearDown records that the line is complete. It does not change the modes of the terminal, because the next line or
// command sets them.
func (k *keyboard) TearDown() error {
	k.tty.endLine()
	return nil
}

// GetWinSize returns a huge size, because go-prompt clears the terminal if a text does not fit into the window. The
// type screen uses the real size.
func (k *keyboard) GetWinSize() *goprompt.WinSize {
	return &goprompt.WinSize{Row: math.MaxUint16, Col: math.MaxUint16}
}

// Read returns the next key. After the last key of a line it returns an error at once, because go-prompt's method Input
// ends only after Read has returned.
func (k *keyboard) Read() ([]byte, error) {
	if k.lineDone {
		return nil, errors.New("the line is complete")
	}
	select {
	case <-k.screen.drawn:
	case <-k.closed:
		runtime.Goexit() // because go-prompt does not end its goroutine after a panic in Run
	}
	for {
		if len(k.queue) == 0 {
			if ok := k.waitForInput(); !ok {
				return k.endRun(), nil
			}
		}
		cols, rows := WindowSize(k.tty.fd)
		resized := rows != k.screen.height || cols != k.screen.width
		if resized {
			return []byte(ctrlG), nil // after a resize, go-prompt must close the menu and draw the line again
		}
		if len(k.queue) == 0 {
			k.tty.beginLine()
			k.screen.redraw()
			continue
		}
		token := k.queue[0]
		k.queue = k.queue[1:]
		return k.translate(token), nil
	}
}

// endRun ends the call of Run. It returns a key without effect, because go-prompt checks k.runEnded only after a key.
func (k *keyboard) endRun() []byte {
	k.lineDone = true
	k.runEnded = true
	return []byte(noKey)
}

// translate returns the key that makes go-prompt do what the user expects from the typed key.
func (k *keyboard) translate(token string) []byte {
	m := &k.screen.completer.drawnMenu
	lineEmpty := m.beforeCursor == "" && m.afterCursor == ""
	switch token {
	case enter:
		switch {
		case m.noMatch:
			token = ctrlG
		case m.searching && !m.selected: // Enter first selects the best match, and then runs it
			k.queue = slices.Insert(k.queue, 0, enter)
			token = tab
		default:
			k.lineDone = true
		}
	case tab:
		if _, ok := m.replacement(); ok {
			token = replaceKey
		}
	case ctrlC:
		k.screen.lineEnd = "^C"
	case ctrlR:
		if m.searching {
			token = tab // select the next match
		}
	case ctrlD:
		if lineEmpty && !m.selected {
			return k.endRun()
		}
		token = deleteKey
	default:
		if lineEmpty { // a longer text at the beginning of a line was pasted
			token = cmp.Or(strings.TrimPrefix(token, k.screen.completer.prompt), noKey)
		}
	}
	return []byte(token)
}

// waitForInput blocks until the user types something, or until the line must be drawn again. It returns false
// when the session is over.
func (k *keyboard) waitForInput() bool {
	if IsBackgroundJob(k.tty.fd) {
		for IsBackgroundJob(k.tty.fd) && k.ctx.Err() == nil {
			time.Sleep(foregroundPoll)
		}
		time.Sleep(foregroundPoll) // because the shell may still change the modes of the terminal
		return k.ctx.Err() == nil
	}
	var deadline time.Time
	if k.tokenizer.escapePending() {
		deadline = k.lastRead.Add(k.tokenizer.timeout())
	}
	err := k.read(deadline)
	switch {
	case k.ctx.Err() != nil:
		return false
	case errors.Is(err, os.ErrDeadlineExceeded):
		if k.tokenizer.escapePending() && time.Now().After(deadline) {
			if bytes.HasSuffix(k.tokenizer.incomplete, []byte(escape)) {
				k.queue = append(k.queue, escape)
			}
			k.tokenizer.incomplete = nil
		}
		return true
	case errors.Is(err, unix.EIO):
		return IsBackgroundJob(k.tty.fd)
	}
	return err == nil
}

// read reads the terminal once and adds the keys to the queue. Ctrl-C discards all earlier keys.
func (k *keyboard) read(deadline time.Time) error {
	buf := make([]byte, 4096)
	n, err := k.tty.read(buf, deadline)
	if n > 0 {
		k.lastRead = time.Now()
	}
	for _, token := range k.tokenizer.feed(buf[:n]) {
		if token == ctrlC {
			k.queue = nil
		}
		k.queue = append(k.queue, token)
	}
	return err
}

// readTypeahead reads the keys that the user has typed after Enter, but before the command began. In this time, the
// terminal passes Ctrl-C on as a key and not as a signal. If the user typed Ctrl-C, readTypeahead discards all keys,
// and returns true.
func (k *keyboard) readTypeahead() (interrupted bool) {
	for k.tty.hasInput() && len(k.queue) < maxTypeahead {
		if err := k.read(time.Time{}); err != nil {
			break
		}
	}
	if len(k.queue) == 0 || k.queue[0] != ctrlC {
		return false
	}
	k.queue = nil
	return true
}
