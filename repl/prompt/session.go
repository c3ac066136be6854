package prompt

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"

	goprompt "github.com/c-bata/go-prompt"
)

// A session holds the state of one call to [Run].
type session struct {
	cfg           Config
	tty           *terminal
	keyboard      *keyboard
	screen        *screen
	editor        *goprompt.Prompt
	signalHandler sync.WaitGroup // tracks the handleSignals goroutine

	cancelCommand   atomic.Pointer[context.CancelFunc] // nil between commands
	missedInterrupt atomic.Bool                        // an interrupt arrived between commands
}

func newSession(ctx context.Context, cfg Config, tty *terminal) *session {
	s := &session{cfg: cfg, tty: tty}
	comp := &completer{cfg: cfg, tty: tty}
	s.screen = &screen{tty: tty, completer: comp, drawn: make(chan struct{}, 1)}
	s.keyboard = &keyboard{ctx: ctx, tty: tty, screen: s.screen, closed: make(chan struct{})}
	s.editor = goprompt.New(func(string) {}, comp.complete,
		goprompt.OptionParser(s.keyboard),
		goprompt.OptionWriter(s.screen),
		goprompt.OptionSetExitCheckerOnInput(func(string, bool) bool { return s.keyboard.runEnded }),
		goprompt.OptionAddASCIICodeBind(wordKeys...),
		goprompt.OptionAddASCIICodeBind(goprompt.ASCIICodeBind{ASCIICode: []byte(replaceKey), Fn: comp.replaceWord}),
		goprompt.OptionAddKeyBind(
			goprompt.KeyBind{Key: goprompt.ControlLeft, Fn: backWord},
			goprompt.KeyBind{Key: goprompt.ControlRight, Fn: forwardWord},
			// Search from the end of the line, so that a match replaces all of it.
			goprompt.KeyBind{Key: goprompt.ControlR, Fn: goprompt.GoLineEnd},
		),
	)
	comp.editor = s.editor
	return s
}

// close stops the session's goroutines, flushes pending events and restores the terminal.
func (s *session) close() {
	close(s.keyboard.closed)
	s.signalHandler.Wait()
	s.tty.limitWriteTime()
	s.tty.write(s.cfg.Events.Drain())
	s.tty.close()
}

func (s *session) loop(ctx context.Context) error {
	for ctx.Err() == nil {
		line := s.readLine()
		if s.keyboard.runEnded {
			break
		}
		if strings.TrimSpace(line) == "" {
			continue
		}
		s.cfg.History.Add(line)
		if err := s.exec(ctx, line); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// readLine shows the prompt and returns the next line. go-prompt polls for keys every 10 ms, so it isn't started until
// there is input, and not at all for a line that arrives complete, as in a paste.
func (s *session) readLine() string {
	prompt, color := s.cfg.Prompt()
	s.screen.setPrompt(prompt, color)
	if s.missedInterrupt.Swap(false) && len(s.keyboard.queue) > 0 { // Ctrl-C just missed a command of a paste
		_ = flushInput(s.tty.fd)
		s.keyboard.queue = nil
	}
	if len(s.keyboard.queue) == 0 {
		defer s.missedInterrupt.Store(false) // a signal at an idle prompt is ignored
	}
	s.tty.beginLine()
	s.keyboard.waitForKey()
	if line, ok := s.keyboard.takeLine(); ok || s.keyboard.runEnded {
		line = strings.TrimPrefix(line, prompt)
		s.screen.drawFinalLine(line)
		s.tty.endLine()
		return line
	}
	s.screen.completer.prompt = prompt
	// These options can't fail. go-prompt appends to the history it is given, so it gets a copy.
	_ = goprompt.OptionPrefix(prompt)(s.editor)
	_ = goprompt.OptionHistory(s.cfg.History.Lines())(s.editor)
	return s.editor.Input()
}

// exec runs one line. Ctrl-C cancels the command and discards any typeahead.
func (s *session) exec(ctx context.Context, line string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s.cancelCommand.Store(&cancel)
	defer s.cancelCommand.Store(nil)
	s.tty.beginCommand()
	if interrupted := s.keyboard.readTypeahead(); interrupted {
		cancel()
	}
	err := s.cfg.Executor.Exec(ctx, line)
	if ctx.Err() != nil {
		s.keyboard.queue = nil
	}
	return err
}

// handleSignals services Resize and Interrupt until the session is closed. It never blocks on the terminal.
func (s *session) handleSignals() {
	for {
		select {
		case <-s.keyboard.closed:
			return
		case <-s.cfg.Resize:
			s.tty.interruptRead()
		case <-s.cfg.Interrupt:
			if cancel := s.cancelCommand.Load(); cancel != nil {
				_ = flushInput(s.tty.fd) // flush first: anything typed after the command returns belongs to the next line
				(*cancel)()
			} else {
				s.missedInterrupt.Store(true)
			}
		}
	}
}
