package prompt

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"

	goprompt "github.com/c-bata/go-prompt"
)

// A session has the state of one call of Run.
type session struct {
	cfg           Config
	tty           *terminal
	keyboard      *keyboard
	screen        *screen
	editor        *goprompt.Prompt
	signalHandler sync.WaitGroup // waits for the goroutine that runs handleSignals

	cancelCommand atomic.Pointer[context.CancelFunc] // nil if no command runs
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
			// Ctrl-R also moves the cursor to the end, so that a line from the history replaces the whole text.
			goprompt.KeyBind{Key: goprompt.ControlR, Fn: goprompt.GoLineEnd},
		),
	)
	comp.editor = s.editor
	return s
}

// close ends the other goroutines, writes the remaining events and restores the terminal.
func (s *session) close() {
	close(s.keyboard.closed)
	s.signalHandler.Wait()
	s.tty.limitWriteTime()
	s.tty.write(s.cfg.Events.Drain())
	s.tty.close()
}

// loop reads lines and executes them.
func (s *session) loop(ctx context.Context) error {
	for ctx.Err() == nil {
		comp := s.screen.completer
		comp.prompt, comp.promptColor = s.cfg.Prompt()
		// These options cannot fail. OptionHistory gets a copy of the lines, because go-prompt appends to them.
		_ = goprompt.OptionPrefix(comp.prompt)(s.editor)
		_ = goprompt.OptionHistory(s.cfg.History.Lines())(s.editor)
		line := s.editor.Input()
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

// exec runs a line, which Ctrl-C can cancel. Ctrl-C also discards the keys that the user has typed ahead.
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

// handleSignals reacts to changes of the window and to Ctrl-C, until the session closes. It never waits for the
// terminal.
func (s *session) handleSignals() {
	for {
		select {
		case <-s.keyboard.closed:
			return
		case <-s.cfg.Resize:
			s.tty.interruptRead()
		case <-s.cfg.Interrupt:
			if cancel := s.cancelCommand.Load(); cancel != nil {
				_ = flushInput(s.tty.fd) // before the command ends, because later keys belong to the next line
				(*cancel)()
			}
		}
	}
}
