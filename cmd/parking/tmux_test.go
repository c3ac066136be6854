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

// fakeTmux is a shell script that gives canned replies in place of tmux. It logs its arguments, followed by "<" and any
// commands from stdin.
const fakeTmux = `#!/bin/sh
[ -e "$HOME/lab.pid" ] || echo $PPID >"$HOME/lab.pid" # only once, because a test may be reading it
input=
case "$*" in *source-file*) input="
<$(cat)" ;; esac
printf '%s\n' "$*$input" >>"$HOME/tmux.log"
case "$*$input" in
*has-session*) exit 1 ;;
list-panes*) echo 1 ;;
*'#{destroy-unattached}') echo 1 ;;
*'"split-window"'*no-room*) echo "no space for new pane" >&2; exit 1 ;;
*'"-gH"'*) printf 'status-format[0] x\nclient-detached[0] kill-server\npane-died\n' ;;
*'"show-options"'*) echo 'status-format[0] x' ;;
*'"show-environment"'*) printf 'HOME=/old\nPARKING_ACK=1\n-DISPLAY\nTERM=screen\n' ;;
*'"new-session"'* | *'"new-window"'*) echo "@7 %9" ;;
esac
`

// isOwnVariable matches -e flags for variables that the test's shells and helpers set.
var isOwnVariable = regexp.MustCompile(`^-e(GO\w+|PATH|PWD|OLDPWD|SHLVL|_\w*|TEST_NO_NODE)=`)

// tmuxCommands waits for "parking lab" to exit and returns the commands that fakeTmux logged, with placeholders for
// paths that vary between runs.
func tmuxCommands(t *testing.T, w *window) []string {
	t.Helper()
	w.expectExit(0)
	b, err := os.ReadFile(filepath.Join(w.dir, "tmux.log"))
	if err != nil {
		t.Fatal(err)
	}
	exe, err := exec.LookPath("parking")
	if err != nil {
		t.Fatal(err)
	}
	resolved, err := filepath.EvalSymlinks(exe) // os.Executable resolves links on Linux, but not on macOS
	if err != nil {
		t.Fatal(err)
	}
	wd, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	same := strings.NewReplacer(exe, "EXE", resolved, "EXE", wd, "WD", w.dir, "HOME")
	var lines []string
	for line := range strings.Lines(string(b)) {
		line = strings.TrimSuffix(line, "\n")
		if !strings.HasPrefix(line, "<") {
			lines = append(lines, line)
			continue
		}
		var words []string
		for _, word := range regexp.MustCompile(`"[^"]*"|\S+`).FindAllString(line[1:], -1) {
			if word == ";" {
				sortVariables(words)
				lines = append(lines, "< "+strings.Join(words, " "))
				words = nil
				continue
			}
			if word, err = strconv.Unquote(word); err != nil {
				t.Fatalf("%v in %s", err, line)
			}
			switch {
			case strings.Contains(word, "read -r _"):
				word = "KEEP" // stands for each pane's wrapper script
			case strings.Contains(word, "#{s/ .*//:pane_title}"):
				word = "FORMAT" // stands for the pane border format
			}
			if !isOwnVariable.MatchString(word) {
				words = append(words, same.Replace(word))
			}
		}
		if words[0] != "list-commands" { // Lab.Script appends this command as an end marker
			t.Errorf("a script ends with %q", words)
		}
	}
	return lines
}

// sortVariables sorts a command's -e flags, since shells export variables in no fixed order.
func sortVariables(words []string) {
	isVariable := func(word string) bool { return strings.HasPrefix(word, "-e") }
	if first := slices.IndexFunc(words, isVariable); first >= 0 {
		slices.Sort(words[first:slices.Index(words, "/bin/sh")])
	}
}

// windowSetup holds the commands that prepare the lab's window, whether or not the lab starts its own tmux server.
var windowSetup = []string{
	"< kill-pane -a -t %9",
	"< set-option -w -t @7 remain-on-exit off",
	"< set-option -w -t @7 synchronize-panes off",
	"< set-option -wq -t @7 allow-set-title on",
	"< set-option -w -t @7 pane-border-status top",
	"< set-option -w -t @7 pane-border-format FORMAT",
}

func newFakeTmuxHost(t *testing.T, env ...string) *testHost {
	t.Helper()
	h := newHost(t, env...)
	testkit.WriteScript(t, filepath.Join(h.dir, "tmux"), fakeTmux)
	h.env = append(h.env, "PATH="+h.dir+":"+os.Getenv("PATH"), "TEST_NO_NODE=1")
	return h
}

func checkLines(t *testing.T, got, want []string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("tmux has received\n%s\n-- not --\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestLabStartsTmuxServer(t *testing.T) {
	h := newFakeTmuxHost(t)
	w := h.open(40, "lab", "--join", "127.0.0.1:1", "larry", "gary", "--no-faults", "--cookie", "it's;", "--cluster", "lots")
	const run = "-L parking-lots start-server ; source-file -"
	const in = "-c WD -eHOME=HOME -ePARKING_RUNTIME_DIR=HOME/run -eUNSET_IN_PARKING_LAB=PARKING_ACK "
	const flags = " --join=127.0.0.1:1 --no-faults=true --cookie=it's; --cluster=lots"
	checkLines(t, tmuxCommands(t, w), slices.Concat([]string{
		"-L parking-lots has-session",
		run,
		"< set-option -s exit-empty off",
		"< show-options -g",
		"< show-options -gw",
		run,
		"< show-options -gH",
		"< show-options -gwH",
		run,
		"< set-hook -gu client-detached",
		"< set-option -s exit-empty on",
		"< set-option -s exit-unattached off",
		"< set-option -g destroy-unattached off",
		"< set-option -g detach-on-destroy on",
		"< new-session -d -s parking-lots -n lab -x 100 -y 40 -P -F #{window_id} #{pane_id} sleep 60",
		run,
		"< show-environment -g",
		"< show-environment -t %9",
		run,
	}, windowSetup, []string{
		"< kill-session -a -t @7",
		"< set-option -t @7 mouse on",
		"< set-option -t @7 status-left-length 60",
		"< set-option -t @7 status-right-length 60",
		"< set-option -t @7 status-right  #{prefix} o: next pane   #{prefix} d: detach ",
		"< respawn-pane -k -t %9 " + in + "/bin/sh -c KEEP larry 1 EXE node --sname larry" + flags,
		run,
		"< split-window -t @7 " + in + "/bin/sh -c KEEP gary 2 EXE node --sname gary" + flags,
		"< select-layout -t @7 even-vertical",
		"< select-pane -t %9",
		"-L parking-lots attach-session -t parking-lots",
		"-L parking-lots has-session",
	}))
}

// Environment variables must reach tmux on stdin, because any user on the machine can read a process's arguments.
func TestLabInsideTmuxOpensWindow(t *testing.T) {
	h := newFakeTmuxHost(t, "TMUX=/tmp/socket,1,0", "PARKING_SPACES=7", "PARKING_COOKIE=limozeen;", "NO_COLOR=1")
	w := h.open(40, "lab", "a", "b", "c", "d")
	w.expect("^started a, b, c, d in tmux window parking-parking$")
	w.expect("^detaching will stop the nodes because the tmux option destroy-unattached is on; ")
	const run = "source-file -"
	const in = "-c WD -eHOME=HOME -eNO_COLOR=1 -ePARKING_COOKIE=limozeen; -ePARKING_RUNTIME_DIR=HOME/run -ePARKING_SPACES=7 " +
		"-eUNSET_IN_PARKING_LAB=PARKING_ACK "
	got := tmuxCommands(t, w)
	want := slices.Concat([]string{
		"list-panes -a -F #{pid} #{pid}#{pane_id}",
		run,
		"< new-window -n parking-parking -P -F #{window_id} #{pane_id} sleep 60",
		run,
		"< show-environment -g",
		"< show-environment -t %9",
		run,
	}, windowSetup, []string{
		"< respawn-pane -k -t %9 " + in + "/bin/sh -c KEEP a 1 EXE node --sname a",
		run,
	})
	for i, name := range []string{"b", "c", "d"} {
		want = append(want,
			"< split-window -t @7 "+in+"/bin/sh -c KEEP "+name+" "+strconv.Itoa(i+2)+" EXE node --sname "+name,
			"< select-layout -t @7 tiled")
	}
	checkLines(t, got, append(want, "< select-pane -t %9", "display-message -p #{destroy-unattached}"))
}

func TestFailedLabClosesWindow(t *testing.T) {
	w := newFakeTmuxHost(t).open(24, "lab", "larry", "no-room")
	w.expect("^parking: the program tmux: no space for new pane; enlarge the terminal, or start fewer nodes$")
	w.expectExit(1)
	b, _ := os.ReadFile(filepath.Join(w.dir, "tmux.log"))
	if !strings.HasSuffix(string(b), "-L parking-parking kill-window -t @7\n") {
		t.Errorf("the window is still open:\n%s", b)
	}
}

func TestInterruptedLabClosesWindow(t *testing.T) {
	h := newFakeTmuxHost(t)
	h.env = append(h.env, "TEST_NO_NODE=") // cleared, so that "parking lab" waits for a node that never starts
	w := h.open(40, "lab", "larry", "gary")
	log := func() string {
		b, _ := os.ReadFile(filepath.Join(w.dir, "tmux.log"))
		return string(b)
	}
	testkit.Await(t, "lab opens a session", func() bool { return strings.Contains(log(), "new-session") })
	pid, err := os.ReadFile(filepath.Join(w.dir, "lab.pid"))
	if err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(mustAtoi(t, string(pid)), syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	w.expectExit(143)
	if got := log(); !strings.HasSuffix(got, "-L parking-parking kill-window -t @7\n") || strings.Contains(got, "split-window") {
		t.Errorf("the window is still open:\n%s", got)
	}
}

func TestLabRefusesRunningName(t *testing.T) {
	h := newFakeTmuxHost(t)
	gary := h.open(24, "--sname", "gary")
	gary.expectPrompt("gary")
	w := h.open(24, "lab", "larry", "gary")
	w.expect(`^parking: gary is already running in cluster parking; ` +
		`to open a prompt on it, run: PARKING_RUNTIME_DIR=\S+ parking attach gary$`)
	w.expectExit(1)
}
