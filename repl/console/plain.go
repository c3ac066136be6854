package console

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"

	"parking/repl/prompt"
)

// runPlain reads lines as prompt.Run does, but without line editing. It never changes printed text, because screen
// readers and simple terminals (TERM=dumb) cannot follow such changes.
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

// A plainDisplay prints each event at once, wherever the cursor is.
type plainDisplay struct{ events *prompt.Events }

func (d plainDisplay) ShowEvents() { fmt.Print(d.events.Drain()) }

// execInterruptible runs one line. Ctrl-C cancels the command.
func execInterruptible(ctx context.Context, cfg prompt.Config, line string) error {
	if strings.TrimSpace(line) == "" {
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-cfg.Interrupt:
			fmt.Println() // end the line on which the terminal has shown ^C
			cancel()
		case <-ctx.Done():
		}
	}()
	cfg.History.Add(line)
	return cfg.Executor.Exec(ctx, line)
}
