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
	// escapeTimeout distinguishes the Esc key from the start of an escape sequence: if nothing follows in time, it was
	// the key. The same applies to keys such as Alt-_, which look like the start of a control string.
	escapeTimeout = 100 * time.Millisecond
	// sequenceTimeout is how long to wait for the rest of an escape sequence on a slow link. The value is bash's.
	sequenceTimeout = 500 * time.Millisecond
	// foregroundPoll is how often a background job checks whether it is back in the foreground. There is no reliable
	// signal for that.
	foregroundPoll = 50 * time.Millisecond
	// maxTypeahead is the queue length at which readTypeahead stops reading.
	maxTypeahead = 100_000
	// pasteGap is how long readTypeahead waits for the next part of a paste.
	pasteGap = 20 * time.Millisecond
)

// A keyboard is a [goprompt.ConsoleParser] that feeds terminal input to go-prompt one key at a time.
//
// go-prompt reads on one goroutine and renders on another. Read blocks until the previous key has been rendered, so the
// two take turns and can share the keyboard, screen and completer without a lock.
type keyboard struct {
	ctx    context.Context // Run's context
	tty    *terminal
	screen *screen
	closed chan struct{} // closed when Run is about to return

	tokenizer tokenizer
	queue     []string  // tokens not yet delivered to go-prompt
	lastRead  time.Time // when input last arrived
	lineDone  bool      // the line's last key has been delivered
	runEnded  bool      // Run should return instead of executing the line
}

// Setup is called by go-prompt before each line.
func (k *keyboard) Setup() error {
	k.lineDone = false
	return nil
}

// TearDown is called by go-prompt after each line. It leaves the terminal modes for the next line or command to set.
func (k *keyboard) TearDown() error {
	k.tty.endLine()
	return nil
}

// GetWinSize reports a huge window, because go-prompt clears the terminal when it thinks text won't fit. [screen] does
// the layout using the real size.
func (k *keyboard) GetWinSize() *goprompt.WinSize {
	return &goprompt.WinSize{Row: math.MaxUint16, Col: math.MaxUint16}
}

// Read blocks until the next key is available, redrawing as events arrive. Once the line is done it fails immediately,
// because go-prompt's Input can't return while a Read is pending.
func (k *keyboard) Read() ([]byte, error) {
	if k.lineDone {
		return nil, errors.New("the line is complete")
	}
	select {
	case <-k.screen.drawn:
	case <-k.closed:
		runtime.Goexit() // go-prompt would leak this goroutine after a panic in Run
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
			return []byte(ctrlG), nil // makes go-prompt close the menu and redraw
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

// waitForKey blocks until a key is queued or the session is over, redrawing as events arrive.
func (k *keyboard) waitForKey() {
	for len(k.queue) == 0 && !k.runEnded {
		k.tty.beginLine()
		k.screen.redraw()
		k.runEnded = !k.waitForInput()
	}
}

// takeLine dequeues a line that needs no editing: nothing but text, followed by Enter.
func (k *keyboard) takeLine() (line string, ok bool) {
	end := slices.IndexFunc(k.queue, func(token string) bool { return !isTextToken(token) })
	if end < 0 || k.queue[end] != enter {
		return "", false
	}
	line = strings.Join(k.queue[:end], "")
	k.queue = k.queue[end+1:]
	return line, true
}

// endRun marks the session as over. It returns a no-op key because go-prompt only checks k.runEnded after a keystroke.
func (k *keyboard) endRun() []byte {
	k.lineDone = true
	k.runEnded = true
	return []byte(noKey)
}

// translate gives the prompt its shell-like key bindings, by mapping a token to the key that has the desired effect in
// go-prompt.
func (k *keyboard) translate(token string) []byte {
	m := &k.screen.completer.drawnMenu
	lineEmpty := m.beforeCursor == "" && m.afterCursor == ""
	switch token {
	case enter:
		switch {
		case m.noMatch:
			token = ctrlG
		case m.searching && !m.selected: // select the newest match, then replay Enter to run it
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
		if lineEmpty { // a pasted line may start with the prompt string
			token = cmp.Or(strings.TrimPrefix(token, k.screen.completer.prompt), noKey)
		}
	}
	return []byte(token)
}

// waitForInput blocks until input arrives or a redraw is needed, so the queue may still be empty afterwards. It returns
// false if the context is done or the terminal has hung up.
func (k *keyboard) waitForInput() bool {
	if IsBackgroundJob(k.tty.fd) {
		for IsBackgroundJob(k.tty.fd) && k.ctx.Err() == nil {
			time.Sleep(foregroundPoll)
		}
		time.Sleep(foregroundPoll) // let the shell finish changing the terminal modes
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
		// Reading from the background also fails with EIO, but isn't a hangup.
		return IsBackgroundJob(k.tty.fd)
	}
	return err == nil
}

// read queues the tokens from one read of the terminal. Ctrl-C discards everything queued before it.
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

// readTypeahead queues the input that arrived between Enter and the start of the command. The terminal was still in raw
// mode then, so Ctrl-C shows up as a byte rather than a signal. In that case it clears the queue and returns true.
//
// It also takes in the rest of a long paste, which would fill the terminal's buffer and keep Ctrl-C from getting through.
func (k *keyboard) readTypeahead() (interrupted bool) {
	isPasting := func() bool { return len(k.queue) > 0 && time.Since(k.lastRead) < pasteGap }
	for len(k.queue) < maxTypeahead && (k.tty.hasInput() || isPasting()) {
		if err := k.read(time.Now().Add(pasteGap)); err != nil {
			break
		}
	}
	if len(k.queue) == 0 || k.queue[0] != ctrlC {
		return false
	}
	k.queue = nil
	return true
}
