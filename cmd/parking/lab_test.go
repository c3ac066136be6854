package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"parking/node/testkit"
)

// tmuxHost is a testHost for running "parking lab" in real tmux, with a private server.
type tmuxHost struct {
	*testHost
	tmuxPath string
}

func newTmuxHost(t *testing.T, env ...string) tmuxHost {
	t.Helper()
	path := testkit.NeedsProgram(t, "tmux", "-V")
	h := tmuxHost{newHost(t, append([]string{"SHELL=/bin/sh", "LANG=C.UTF-8"}, env...)...), path}
	h.env = append(h.env, "TMUX_TMPDIR="+h.dir)
	t.Cleanup(func() { _, _ = h.tmux("kill-server") })
	return h
}

func (h tmuxHost) tmux(args ...string) (string, error) {
	cmd := exec.Command(h.tmuxPath, append([]string{"-L", "parking-parking"}, args...)...)
	cmd.Env = h.env
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (h tmuxHost) awaitPane(pane, pattern string) {
	h.t.Helper()
	h.awaitAnswer(pattern, "capture-pane", "-p", "-t", pane)
}

func (h tmuxHost) awaitTitle(pane, pattern string) {
	h.t.Helper()
	h.awaitAnswer(pattern, "display-message", "-p", "-t", pane, "#{pane_title}")
}

func (h tmuxHost) awaitAnswer(pattern string, command ...string) {
	h.t.Helper()
	re, answer := regexp.MustCompile("(?m)"+pattern), ""
	if !testkit.Poll(testkit.Patience, func() bool { answer, _ = h.tmux(command...); return re.MatchString(answer) }) {
		h.t.Fatalf("tmux %s does not show %q, but\n%s", command, pattern, answer)
	}
}

// Full-screen programs use these sequences to enter and leave the alternate screen.
const alternateScreen, normalScreen = "\x1b[?1049h", "\x1b[?1049l"

// "parking lab" runs each node in a tmux pane. A user must be able to restart a killed node, detach and quit.
func TestLabInTmux(t *testing.T) {
	h := newTmuxHost(t)
	w := h.open(40, "lab", "larry", "gary", "--spaces", "20")
	h.awaitPane("lab.0", `^gates 1 2 3 4 run here \(first node\)$`)
	h.awaitPane("lab.1", `^joined larry$`)
	panes, err := h.tmux("list-panes", "-F", "#{pane_active} #{pane_height}")
	if want := "1 18\n0 19\n"; err != nil || panes != want {
		t.Errorf("the panes are %q, not %q (%v)", panes, want, err)
	}
	h.awaitTitle("lab.0", `^larry  [0-9a-f]{4} [0-9a-f]{4}  0 of 20 taken$`)
	h.run("attach", "gary", "-c", "track_entry X 1", "-c", "await converged", "-c", "partition larry")
	h.awaitTitle("lab.0", `^larry  [0-9a-f]{4} [0-9a-f]{4}  1 of 20 taken  cannot reach gary$`)
	h.run("attach", "gary", "-c", "heal", "-c", "track_exit X", "-c", "await converged")
	h.awaitTitle("lab.0", `  0 of 20 taken$`)

	// A killed node's pane must keep its output and offer a restart.
	w.send("kill-node\r")
	h.awaitPane("lab.0", `^larry exited with code 137\. Press Enter to restart or Ctrl-C to close the pane\.`)
	h.awaitPane("lab.0", `^larry> kill-node$`)
	h.awaitTitle("lab.0", `^larry  has exited$`)
	w.send("\r")
	h.awaitPane("lab.0", `^joined gary$`)

	// Detaching (Ctrl-B d) must leave the nodes running.
	w.send("\x02d")
	w.expect(`^the nodes are still running; use "tmux -L parking-parking attach" to return to them, or "tmux -L parking-parking`)
	w.expectExit(0)
	if spaces := h.run("attach", "larry", "-c", "spaces"); spaces != "20 spaces: 0 taken, 20 free\n" {
		t.Errorf("larry has %q", spaces)
	}
	again := h.open(24, "lab", "moe")
	again.expect(`^parking: a lab is already open for cluster parking; run "tmux -L parking-parking attach" to return to it`)
	again.expectExit(1)

	// The tmux server must exit when the last node quits.
	for _, pane := range []string{"lab.1", "lab.0"} {
		if out, err := h.tmux("send-keys", "-t", pane, "quit", "Enter"); err != nil {
			t.Fatal(out, err)
		}
	}
	testkit.Await(t, "the tmux server ends with its last node", func() bool { _, err := h.tmux("has-session"); return err != nil })
}

// The last pane takes the whole lab with it, so it must stay open while it shows how to bring the lot back.
func TestLabShowsLoadCommand(t *testing.T) {
	h := newTmuxHost(t)
	w := h.open(40, "lab", "larry")
	h.awaitPane("lab.0", `^larry>`)
	h.run("attach", "larry", "-c", "track_entry ONE 1")

	w.send("quit\r")

	h.awaitPane("lab.0", `(?s)type: load .*^Press Enter to close this pane\.$`)
	w.send("\r")
	w.expectExit(0)
}

// If "parking lab" or its tmux client is signalled, the terminal must return to the normal screen and the nodes must
// keep running.
func TestLabSurvivesItsTerminal(t *testing.T) {
	for what, c := range map[string]struct {
		signalLab bool // signal "parking lab" rather than the tmux client
		sig       syscall.Signal
		code      int
	}{
		"tmux ended":      {false, syscall.SIGTERM, 0},
		"tmux killed":     {false, syscall.SIGKILL, 0},
		"lab ended":       {true, syscall.SIGTERM, 143},
		"lab interrupted": {true, syscall.SIGINT, 130},
	} {
		t.Run(what, func(t *testing.T) {
			h := newTmuxHost(t)
			w := h.open(40, "lab", "larry")
			w.expect("first node")
			pid := h.clientPID()
			if c.signalLab {
				testkit.NeedsProgram(t, "ps", "-o", "ppid=", "-p", strconv.Itoa(os.Getpid()))
				out, err := exec.Command("ps", "-o", "ppid=", "-p", strconv.Itoa(pid)).Output()
				if err != nil {
					t.Fatal(err)
				}
				pid = mustAtoi(t, string(out))
			}
			if err := syscall.Kill(pid, c.sig); err != nil {
				t.Fatal(err)
			}
			w.expect(`the nodes are still running; use "tmux -L parking-parking attach" to return to them`)
			w.expectExit(c.code)
			_, shown, _ := strings.Cut(w.raw.String(), alternateScreen)
			if _, after, _ := strings.Cut(shown, normalScreen); !strings.Contains(after, "the nodes are still running") {
				t.Errorf("the note is not on the normal screen: %q", shown)
			}
			if spaces := h.run("attach", "larry", "-c", "spaces"); spaces != "100 spaces: 0 taken, 100 free\n" {
				t.Errorf("larry has %q", spaces)
			}
		})
	}
}

func (h tmuxHost) clientPID() int {
	h.t.Helper()
	out, err := h.tmux("list-clients", "-F", "#{client_pid}")
	if err != nil {
		h.t.Fatal(out, err)
	}
	return mustAtoi(h.t, out)
}

func mustAtoi(t *testing.T, text string) int {
	t.Helper()
	n, err := strconv.Atoi(strings.TrimSpace(text))
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func TestLabWithUnknownTerminal(t *testing.T) {
	h := newTmuxHost(t)
	h.env = append(h.env, "TERM=nonsense")
	w := h.open(40, "lab", "larry")
	w.expect("^parking: the program tmux: .*(terminal: nonsense|terminfo database); set TERM ")
	w.expectExit(1)
	if out, err := h.tmux("list-sessions"); err == nil {
		t.Errorf("tmux still has %s", out)
	}
}

// The cookie must reach the nodes intact, even if it contains characters that are special to tmux.
func TestLabInsideTmuxPassesCookie(t *testing.T) {
	const cookie = "~/it's \"$HOME\" #{pid}\\; é%"
	h := newTmuxHost(t)
	socket, err := h.tmux("new-session", "-d", "-x", "100", "-y", "40", "-P", "-F", "#{socket_path},#{pid},0", "cat")
	if err != nil {
		t.Fatal(socket, err)
	}
	inside := *h.testHost
	inside.env = append(slices.Clip(h.env), "TMUX="+strings.TrimSpace(socket), "PARKING_COOKIE="+cookie)
	w := inside.open(40, "lab", "larry", "gary")
	w.expect("^started larry, gary in tmux window parking-parking$")
	w.expectExit(0)
	h.awaitPane("parking-parking.1", "^joined larry$")
	h.run("--sname", "moe", "--cookie", cookie, "-c", "await members 3")
}

// userConfig is a user's tmux.conf. A lab must honour its prefix key and colour, and override or ignore the other settings.
const userConfig = `
set -g prefix C-a
set -g status-style bg=red
set -s exit-empty off
set -g detach-on-destroy off
set -g remain-on-exit on
set -g synchronize-panes on
set -gq allow-set-title off
set -g base-index 1
set -g pane-base-index 1
set -g default-command false
set -g no-such-option on
set-environment -g PARKING_SPACES 7
set-hook -g after-new-window 'split-window cat ; display-message -p hello'
set-hook -g after-split-window 'select-pane -t no-such-pane'
new-session -d -s mine -x 100 -y 40 cat
`

func (h tmuxHost) writeConfig(text string) {
	h.t.Helper()
	if err := os.WriteFile(filepath.Join(h.dir, ".tmux.conf"), []byte(text), 0o600); err != nil {
		h.t.Fatal(err)
	}
}

func (h tmuxHost) mustTmux(args ...string) string {
	h.t.Helper()
	out, err := h.tmux(args...)
	if err != nil {
		h.t.Fatal(args, out, err)
	}
	return out
}

// checkNodesOfLab checks that the tmux options in userConfig haven't added panes to the lab's window or sent keys to several
// panes at once. Variables set in tmux must not reach the nodes, even after a restart. It finishes by quitting both nodes.
func (h tmuxHost) checkNodesOfLab(window string) {
	h.t.Helper()
	larry, gary := window+".1", window+".2"
	h.awaitAnswer(`\Alarry .*\ngary .*\n\z`, "list-panes", "-t", window, "-F", "#{pane_title}")
	h.awaitPane(gary, "^joined larry$")
	h.mustTmux("send-keys", "-t", larry, "spaces", "Enter")
	h.awaitPane(larry, "^100 spaces")

	h.mustTmux("set-environment", "-t", window, "PARKING_CLUSTER", "other")
	h.mustTmux("send-keys", "-t", gary, "kill-node", "Enter")
	h.awaitPane(gary, "^gary exited with code 137")
	h.run("attach", "larry", "-c", "restart gary")
	h.awaitPane(gary, `\Aparking .* cluster parking .*\n(?s:.*)^gary>`)
	for _, pane := range []string{gary, larry} {
		h.mustTmux("send-keys", "-t", pane, "quit", "Enter")
	}
}

// When a lab starts its own tmux server, it must take the prefix key and colours from the user's tmux.conf. Despite
// that file's other options, the server must survive a detach and exit with the last node.
func TestLabWithUserConfig(t *testing.T) {
	h := newTmuxHost(t)
	h.writeConfig(userConfig + "set -g destroy-unattached on\nset -s exit-unattached on\nset-hook -g client-detached kill-server\n")
	w := h.open(40, "lab", "larry", "gary")
	w.expect("joined larry")
	h.awaitPane("lab.1", "^Click a pane to switch to it")
	h.awaitAnswer("^status-style bg=red$", "show-options", "-g", "status-style")
	w.send("\x01d")
	w.expect("the nodes are still running")
	w.expectExit(0)
	h.checkNodesOfLab("parking-parking:lab")
	testkit.Await(t, "the tmux server ends with its last node", func() bool { _, err := h.tmux("show-options", "-s"); return err != nil })
}

// Inside the user's tmux server, a lab must change only its own window. Variables that are set in tmux but not in the
// shell must not reach the nodes.
func TestLabInsideUserTmux(t *testing.T) {
	h := newTmuxHost(t)
	h.writeConfig(userConfig)
	h.mustTmux("start-server")
	socket := h.mustTmux("display-message", "-p", "-t", "mine", "#{socket_path},#{pid},0")
	userSettings := func() string {
		return h.mustTmux("show-options", "-s", ";", "show-options", "-gH", ";", "show-options", "-gwH", ";",
			"show-options", "-H", "-t", "mine", ";", "show-options", "-w", "-t", "mine:1", ";",
			"show-environment", "-g", ";", "show-environment", "-t", "mine")
	}
	before := userSettings()
	inside := *h.testHost
	inside.env = append(slices.Clip(h.env), "TMUX="+strings.TrimSpace(socket))
	w := inside.open(40, "lab", "larry", "gary")
	w.expect("^started larry, gary in tmux window parking-parking$")
	w.expectExit(0)
	if after := userSettings(); after != before {
		t.Errorf("the user's settings were\n%s\nand are\n%s", before, after)
	}
	h.checkNodesOfLab("mine:parking-parking")
	h.awaitAnswer(`\A1\n\z`, "list-windows", "-a", "-F", "#{window_index}")
}

// Pausing a node hands its terminal back to the shell, so after "resume" the node runs as a background job. Typing "fg"
// must then bring back a working prompt.
func TestResumedNodeReturnsToForeground(t *testing.T) {
	bash := testkit.NeedsProgram(t, "bash", "-c", ":") // unlike sh, bash restores the terminal's modes
	h := newTmuxHost(t, "PS1=shell$ ")
	for _, command := range [][]string{
		{"new-session", "-d", "-x", "100", "-y", "30", bash + " --norc -i"},
		{"set-option", "-g", "remain-on-exit", "on"},
	} {
		if out, err := h.tmux(command...); err != nil {
			t.Fatal(out, err)
		}
	}
	typed := func(line string) {
		t.Helper()
		if out, err := h.tmux("send-keys", "-t", "0", line, "Enter"); err != nil {
			t.Fatal(out, err)
		}
	}
	h.awaitPane("0", `^shell\$`)
	typed("parking --sname gary")
	h.awaitPane("0", "^gary>")
	larry := h.open(24, "--sname", "larry")
	larry.expectPrompt("larry")
	larry.send("pause gary\r")
	larry.expect(`gary's process is stopped, until "resume gary"`)
	h.awaitPane("0", `Stopped[^$]*shell\$`)
	larry.send("resume gary\r")
	larry.expect("gary is running again, and the nodes see each other")
	typed("echo shell $((6*7))")
	h.awaitPane("0", `^shell 42$`)
	typed("fg")
	h.awaitPane("0", `fg\s*\nparking --sname gary\s*\n(\d\d:.*\n)*gary>`) // the node may print events before the prompt
	typed("spaces")
	h.awaitPane("0", `^gary> spaces\s*\n100 spaces`)
	larry.send("members\r")
	larry.expect("gary +127.0.0.1:[0-9]+ +alive")
	typed("quit")
	h.awaitPane("0", `^gary> quit\s*\nshell\$`)
}
