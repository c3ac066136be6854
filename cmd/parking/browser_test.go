package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"parking/node/testkit"
)

// installBrowsers installs script as a fake browser under each name, at the front of PATH.
func (h *testHost) installBrowsers(script string, names ...string) {
	h.t.Helper()
	for _, name := range names {
		testkit.WriteScript(h.t, filepath.Join(h.dir, name), "#!/bin/sh\n"+script+"\n")
	}
	h.env = append(h.env, "PATH="+h.dir+":"+os.Getenv("PATH"))
}

// awaitLine waits until the named file in h.dir ends in a newline, and returns its trimmed contents.
func (h *testHost) awaitLine(file string) string {
	h.t.Helper()
	var b []byte
	testkit.Await(h.t, "the browser writes the file "+file, func() bool {
		b, _ = os.ReadFile(filepath.Join(h.dir, file))
		return strings.HasSuffix(string(b), "\n")
	})
	return strings.TrimSpace(string(b))
}

func TestBrowserVariable(t *testing.T) {
	h := newHost(t)
	h.serve("larry", "--ui", "127.0.0.1:0").awaitReady()
	h.installBrowsers(`IFS='|'; echo "${0##*/}|$*" >>"$HOME/opened"`, "fox", "my fox", "w3m", "xdg-open", "open")
	h.env = append(h.env, "BROWSER=fox")
	base, key, _ := strings.Cut(strings.TrimSpace(h.run("ui", "larry")), "?key=") // stdout is a pipe, so no browser may open
	withTicket := regexp.MustCompile(regexp.QuoteMeta(base) + `[^|\n]+`)
	for _, c := range []struct{ variables, want string }{
		{"BROWSER=fox", "fox|URL"},
		{"BROWSER=" + h.dir + "/my fox", "my fox|URL"},
		{`BROWSER='my fox' -P "at work"`, "my fox|-P|at work|URL"},
		{"BROWSER=fox --app=%s --new", "fox|--app=URL|--new"},
		{"BROWSER=:missing:w3m:'open:fox:my fox", "fox|URL"},
		{"BROWSER=fox,DISPLAY=:0", "fox|URL"},
		{"BROWSER=missing,DISPLAY=:0", "open|URL"},
	} {
		h.env = append(h.env, strings.Split(c.variables, ",")...)
		h.open(24, "ui", "larry").expectExit(0)
		opened := strings.TrimPrefix(h.awaitLine("opened"), "xdg-")
		if withTicket.ReplaceAllString(opened, "URL") != c.want || strings.Contains(opened, key) {
			t.Errorf("%s runs %q, want %q without the key", c.variables, opened, c.want)
		}
		if err := os.Remove(filepath.Join(h.dir, "opened")); err != nil {
			t.Fatal(err)
		}
	}
}

// The browser must run in its own Unix session, so that Ctrl-C or closing the terminal doesn't kill it.
func TestBrowserHasOwnSession(t *testing.T) {
	h := newHost(t, "BROWSER=fox")
	h.serve("larry", "--ui", "127.0.0.1:0").awaitReady()
	h.installBrowsers(`echo $$ >"$HOME/pid"; exec sleep 60`, "fox")
	h.open(24, "ui", "larry").expectExit(0)
	pid := mustAtoi(t, h.awaitLine("pid"))
	session, err := unix.Getsid(pid)
	if err != nil {
		t.Fatalf("the browser has not outlived the terminal: %v", err)
	}
	defer unix.Kill(pid, unix.SIGKILL)
	if session != pid {
		t.Errorf("the browser %d is in the session %d", pid, session)
	}
}
