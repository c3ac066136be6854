package host

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"time"

	"golang.org/x/term"

	"parking/repl/lab/page"
	"parking/repl/settings"
)

// OpenPage opens the live page at an address that the caller has printed, as OpenBrowser does. The browser gets a ticket
// in place of the key. A file with the key would not do: a browser from snap may read neither the runtime directory nor
// the temporary one.
func OpenPage(ctx context.Context, env settings.Env, address string) {
	if browserOpener(env) == "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	withTicket, err := page.RequestTicket(ctx, address)
	if err != nil {
		fmt.Fprintf(os.Stderr, "note: no browser opens, because %v; open the address yourself\n", err)
		return
	}
	OpenBrowser(env, withTicket)
}

// OpenBrowser opens an address if the user has a terminal on a desktop. Every user of this host can read the address in
// the browser's command line. The caller prints an address, too, so an error does not matter.
func OpenBrowser(env settings.Env, address string) {
	if program := browserOpener(env); program != "" {
		if c := exec.Command(program, address); c.Start() == nil {
			_ = c.Process.Release()
		}
	}
}

// browserOpener returns the program that starts the user's browser, or "" if the user has no terminal on a desktop.
func browserOpener(env settings.Env) string {
	switch {
	case !term.IsTerminal(int(os.Stdout.Fd())):
		return ""
	case runtime.GOOS == "darwin":
		return "open"
	case env.Get("DISPLAY") == "" && env.Get("WAYLAND_DISPLAY") == "":
		return ""
	}
	return "xdg-open"
}
