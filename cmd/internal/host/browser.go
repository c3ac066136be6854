package host

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/kballard/go-shellquote"
	"golang.org/x/term"

	"parking/cmd/internal/page"
	"parking/repl/settings"
)

// OpenPage is like [OpenBrowser] for the live page. It swaps the key in address for a ticket, to keep the key off the
// browser's command line. Passing the key in a file isn't an option, because a browser installed as a snap can read
// neither the runtime directory nor the temporary one.
func OpenPage(ctx context.Context, env settings.Env, address string) {
	if browserCommand(env) == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	withTicket, err := page.RequestTicket(ctx, address)
	if err != nil {
		fmt.Fprintf(os.Stderr, "note: cannot open a browser: %v; open the address yourself\n", err)
		return
	}
	OpenBrowser(env, withTicket)
}

// OpenBrowser opens address if the user has a terminal and a browser. It is best effort, so the caller should also print
// the address. Any local user can see it on the browser's command line.
//
// The address replaces %s in the browser's command, or is appended if there is no %s.
func OpenBrowser(env settings.Env, address string) {
	command := browserCommand(env)
	if command == nil {
		return
	}
	if !strings.Contains(strings.Join(command, " "), "%s") {
		command = append(command, "%s")
	}
	for i, word := range command {
		command[i] = strings.ReplaceAll(word, "%s", address)
	}
	c := exec.Command(command[0], command[1:]...)
	c.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // out of reach of the terminal's Ctrl-C and hangup
	if c.Start() == nil {
		_ = c.Process.Release()
	}
}

// textBrowsers cannot run the page's scripts.
var textBrowsers = []string{"elinks", "links", "links2", "lynx", "w3m", "www-browser"}

// browserCommand returns the first usable command in BROWSER, or else the desktop's opener. It returns nil if there is
// neither, or if standard output is not a terminal.
func browserCommand(env settings.Env) []string {
	if !term.IsTerminal(int(os.Stdout.Fd())) {
		return nil
	}
	for _, entry := range filepath.SplitList(env.Get("BROWSER")) {
		words, _ := shellquote.Split(entry)
		for _, command := range [][]string{{entry}, words} { // an unquoted path may contain spaces
			if len(command) > 0 && isProgram(command[0]) && !slices.Contains(textBrowsers, filepath.Base(command[0])) {
				return command
			}
		}
	}
	switch {
	case runtime.GOOS == "darwin":
		return []string{"open"}
	case env.Get("DISPLAY") == "" && env.Get("WAYLAND_DISPLAY") == "":
		return nil
	}
	return []string{"xdg-open"}
}

func isProgram(name string) bool {
	_, err := exec.LookPath(name)
	return err == nil
}
