package console

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"

	"parking/node/wait"
	"parking/repl/prompt"
)

// runPlain is a substitute for [prompt.Run] without line editing. It never redraws, which suits screen readers and dumb
// terminals.
func runPlain(ctx context.Context, cfg prompt.Config) error {
	cfg.Events.Notify(plainDisplay{cfg.Events})
	lines := make(chan string)
	go func() {
		defer close(lines)
		in := bufio.NewScanner(os.Stdin)
		for in.Scan() {
			lines <- in.Text()
		}
	}()
	for {
		text, _ := cfg.Prompt()
		fmt.Print(text)
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-cfg.Interrupt:
			fmt.Println()
		case line, ok := <-lines:
			if !ok {
				return nil
			}
			if err := execInterruptible(ctx, cfg, line); err != nil {
				return err
			}
		}
	}
}

// A plainDisplay prints events immediately, even in the middle of a line being typed.
type plainDisplay struct{ events *prompt.Events }

func (d plainDisplay) ShowEvents() { fmt.Print(d.events.Drain()) }

// execInterruptible adds a non-blank line to the history and runs it with a context that Ctrl-C cancels.
func execInterruptible(ctx context.Context, cfg prompt.Config, line string) error {
	if strings.TrimSpace(line) == "" {
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		if wait.Until(ctx, cfg.Interrupt) {
			fmt.Println() // move past the echoed ^C
			cancel()
		}
	}()
	cfg.History.Add(line)
	return cfg.Executor.Exec(ctx, line)
}
