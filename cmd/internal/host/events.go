package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"parking/repl"
	"parking/repl/console"
	"parking/repl/settings"
)

// StreamEvents prints a local node's events until ctx is done. It returns nil if the node leaves gracefully or the reader
// of standard output goes away.
func StreamEvents(ctx context.Context, t settings.TerminalFlags, name, cluster string) error {
	isTerminal := term.IsTerminal(int(os.Stdout.Fd()))
	opt, err := t.RenderOptions(isTerminal)
	if err != nil {
		return err
	}
	opt.Events = repl.AllEvents
	client, e, err := DialNode(ctx, t.Env, name, cluster, StartTimeout, 0)
	if err != nil {
		return err
	}
	defer client.Close()
	if isTerminal {
		fmt.Fprintf(os.Stderr, "showing %s's events; press Ctrl-C to stop\n", e.Name)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		if awaitReaderGone(os.Stdout) {
			cancel(unix.EPIPE)
		}
	}()
	follow := client.Watch(ctx, opt)
	err = follow(func(line string) {
		if _, err := fmt.Println(line); err != nil {
			cancel(fmt.Errorf("cannot print events: %w", err))
		}
	})
	err = cmp.Or(context.Cause(ctx), err)
	switch {
	case errors.Is(err, unix.EPIPE), errors.Is(err, repl.ErrLeaving):
		return nil
	case errors.Is(err, repl.ErrGone):
		return console.GoneError(e.Name)
	}
	return err
}

// awaitReaderGone blocks until the other end of f, a pipe or a terminal, is closed. A writer would otherwise only find
// out on its next write. It returns false if f can't be polled.
func awaitReaderGone(f *os.File) bool {
	for {
		fds := []unix.PollFd{{Fd: int32(f.Fd()), Events: unix.POLLHUP}} // without POLLHUP, macOS reports nothing
		_, err := unix.Poll(fds, -1)
		switch {
		case errors.Is(err, unix.EINTR):
		case err != nil:
			return false
		default:
			return fds[0].Revents&(unix.POLLERR|unix.POLLHUP) != 0
		}
	}
}
