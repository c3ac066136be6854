package main

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

func TestEventsAboveLine(t *testing.T) {
	h := newHost(t)
	larry := h.open(24, "--sname", "larry")
	larry.expectPrompt("larry")
	larry.send("track_entry HALF")
	larry.expect("HALF")
	h.run("--sname", "gary", "-c", "track_entry THEIRS 2", "-c", "await converged")
	larry.expect(`  \+ gary joined +2 nodes\n`)
	larry.expect(`  > THEIRS came by gate 2 +gary\n`)
	larry.expect(`  - gary left +1 node\n.*?larry> track_entry HALF`) // the redraw of the half-typed line can lag until the last event
	larry.send(" 1\r")
	larry.expect(`^ok   98 of 100 spaces free$`)
	larry.send("events off\r")
	larry.expect("^ok   events off$")
	h.run("--sname", "gary", "-c", "track_entry HIDDEN 2", "-c", "await converged")
	larry.send("await vehicle HIDDEN\r")
	larry.expect("^ok   after")
	larry.send("events on\r")
	larry.expect("^ok   events on$")
	h.run("--sname", "gary", "-c", "track_entry SHOWN 2", "-c", "await converged")
	larry.expect("> SHOWN came by gate 2")
	if strings.Contains(larry.text(), "HIDDEN came") {
		t.Error("an event is shown with events off")
	}
	larry.send("\x04")
	larry.expectExit(0)
}

func TestNoticesAboveLine(t *testing.T) {
	h := newHost(t)
	larry := h.open(24, "--sname", "larry", "--join", "127.0.0.1:1")
	larry.expect(`^note: cannot reach a node at 127\.0\.0\.1:1: .*; trying again$`)
	larry.expectPrompt("larry")
	larry.send("half")
	larry.expect("half")
	stranger := h.open(24, "--sname", "stranger", "--cookie", "other")
	stranger.expect("^note: larry runs on this host with another cookie; left alone, so stranger has a")
	larry.expect(`^note: stranger runs on this host with another cookie; left alone\n.*?larry> half`)
	larry.send("\x03\x04")
	larry.expectExit(0)
	stranger.expectPrompt("stranger")
	stranger.send("\x04")
	stranger.expectExit(0)
}

func TestNoColor(t *testing.T) {
	sgr := regexp.MustCompile(`\x1b\[[0-9;]*m`)
	for what, c := range map[string]struct {
		env, args []string
		colors    bool
	}{
		"by default": {nil, nil, true},
		"NO_COLOR":   {[]string{"NO_COLOR=1"}, nil, false},
		"empty":      {[]string{"NO_COLOR="}, nil, true},
		"--no-color": {nil, []string{"--no-color"}, false},
		"variable":   {[]string{"PARKING_NO_COLOR=true"}, nil, false},
	} {
		t.Run(what, func(t *testing.T) {
			h := newHost(t, c.env...)
			larry := h.open(24, append([]string{"--sname", "larry"}, c.args...)...)
			larry.expectPrompt("larry")
			larry.send("gates\r")
			larry.expect("^ 4 +larry +running")
			larry.send("frobnicate\r")
			larry.expect("^error: unknown command")
			larry.send("\x04")
			larry.expectExit(0)
			if got := sgr.MatchString(larry.raw.String()); got != c.colors {
				t.Errorf("colours: %v, want %v", got, c.colors)
			}
		})
	}
}

// Tab must complete commands and plates, both locally and through attach.
func TestTabCompletesWord(t *testing.T) {
	h := newHost(t)
	larry := h.open(24, "--sname", "larry")
	larry.expectPrompt("larry")
	attached := h.open(24, "attach", "larry")
	attached.expectPrompt("larry")
	for _, w := range []*window{larry, attached} {
		w.expectMenu("track-en", "track_entry +record an entry")
		w.send("\t\"ABC 123\" 1\r")
		w.expect("^ok   99 of 100 spaces free$")
		w.expectPrompt("larry")
		w.expectMenu("track_exit a", `"ABC 123" +gate 1`)
		w.send("\t\r")
		w.expect("^ok   100 of 100 spaces free$")
		w.expectPrompt("larry")
	}
}

// Completions must reflect the node's current state, both locally and through attach.
func TestCompletion(t *testing.T) {
	for _, attached := range []bool{false, true} {
		t.Run(fmt.Sprintf("attached %v", attached), func(t *testing.T) {
			h := newHost(t)
			if err := os.WriteFile(filepath.Join(h.dir, "commands.txt"), []byte("spaces\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			w := h.open(24, "--sname", "larry", "--spaces", "77")
			w.expectPrompt("larry")
			gary := h.open(24, "--sname", "gary")
			gary.expectPrompt("gary")
			w.expect("gary joined")
			w.send("track_entry \"ABC 123\" 2\r")
			w.expect("^ok ")
			w.expectPrompt("larry")
			node := w
			if attached {
				w = h.open(24, "attach", "larry")
				w.expectPrompt("larry")
			}
			for _, c := range []struct{ typed, menu string }{
				{"\t", "track_entry +record an entry"},
				{"gat", "gate +use a gate.*gates +which node"},
				{"gate ", "1 +running on larry"},
				{"gate 2 ", "move +hand the gate over"},
				{"gate 2 move ", "gary +alive.*larry +this node"},
				{"kill-node g", "gary +alive"},
				{"track_exit ", `"ABC 123" +gate 2, larry, \d\d:`},
				{"track_exit \"a", `ABC 123" +gate 2, larry, \d\d:`},
				{"set ", "spaces +currently 77.*gates +currently 4"},
				{"await ", "converged +until all.*members.*vehicle"},
				{"await members ", "2 +2 nodes alive now"},
				{"await no vehicle AB", `"ABC 123" +gate 2`},
				{"help rea", "read +list this node"},
				{"watch 500ms me", "members +the nodes"},
				{"source ~/c", "~/commands.txt"},
				{"events ", "on.*off"},
			} {
				w.expectMenu(c.typed, c.menu)
				w.send("\x03")
				w.expectPrompt("larry")
			}
			w.expectMenu("track_exit \"A", `ABC 123"`)
			w.expectMenu("\t", `track_exit "ABC 123" .*1 +running on larry`) // Tab inserts the plate, then offers gates
			w.send("\r")
			w.expect("^ok   77 of 77 spaces free$")
			w.send("quit\r")
			w.expectExit(0)
			if attached {
				node.send("\x04")
				node.expectExit(0)
			}
		})
	}
}

// expectMenu types the given keys and waits for a completion menu that matches a regular expression. If none appears,
// it presses more keys to retry, because attach suspends completion for a second when the node is slow to reply.
func (w *window) expectMenu(typed, menu string) {
	w.t.Helper()
	re := regexp.MustCompile("(?s)" + menu)
	from := len(w.text())
	w.send(typed)
	for range 10 {
		if w.output.Poll(3*time.Second, func(s string) bool {
			return re.MatchString(s[from:])
		}) {
			return
		}
		again := "x\x7f"
		if strings.HasSuffix(typed, "\t") {
			again = "\t"
		}
		w.send(again)
	}
	w.t.Fatalf("after %q no menu has %q:\n%s", typed, menu, w.text()[from:])
}

// A hundred events per second must not garble the line being typed, locally or through attach. The prompt may summarize
// events, but must not split or repeat them.
func TestTypingDuringEvents(t *testing.T) {
	whole := regexp.MustCompile(`\d\d:\d\d:\d\d\.\d{3}  > (CAR\d+) came by gate 1 +gary\n`)
	const typing, perSecond, characters = 10 * time.Second, 100, 200
	h := newHost(t)
	larry := h.open(24, "--sname", "larry", "--spaces", "5000")
	larry.expectPrompt("larry")
	attached := h.open(24, "attach", "larry")
	attached.expectPrompt("larry")
	windows := []*window{larry, attached}
	gary, in := h.startWithPipe("--sname", "gary")
	larry.expect("gary joined")

	line := "spaces # "
	for len(line) < characters {
		line += "the quick brown fox jumps over the lazy dog, "
	}
	line = line[:characters-1] + "!"
	events, typed := 0, 0
	pace := time.NewTicker(time.Second / perSecond)
	defer pace.Stop()
	for begin := time.Now(); time.Since(begin) < typing; events++ {
		<-pace.C
		if _, err := fmt.Fprintf(in, "track_entry CAR%d 1\n", events); err != nil {
			t.Fatal(err)
		}
		for typed < characters && typed*int(typing) < characters*int(time.Since(begin)) {
			for _, w := range windows {
				w.send(line[typed : typed+1])
			}
			typed++
		}
	}
	in.Close()
	if err := gary.Wait(); err != nil {
		t.Fatal(err)
	}
	for _, w := range slices.Backward(windows) {
		end := w.expect("gary (left|failed)")[1]
		w.send(line[typed:] + "\r")
		w.expect("^5000 spaces: ")
		w.send("history\r")
		w.expect(`^ +\d+  ` + regexp.QuoteMeta(line) + "$")
		shown := make(map[string]int)
		for _, m := range whole.FindAllStringSubmatch(w.text(), -1) {
			shown[m[1]]++
		}
		if rest := whole.ReplaceAllString(w.text(), ""); strings.Contains(rest, "CAR") {
			t.Errorf("some events are not whole lines: %s", rest)
		}
		for plate, n := range shown {
			if n > 1 {
				t.Errorf("the event of %s appears %d times", plate, n)
			}
		}
		countedOnly := 0 // events that the prompt counted in a summary instead of showing
		for _, m := range regexp.MustCompile(`(\d+) events? not shown|caught up: (\d+) vehicles? came|\+(\d+) vehicles? by gary`).FindAllStringSubmatch(w.text(), -1) {
			n, _ := strconv.Atoi(m[1] + m[2] + m[3])
			countedOnly += n
		}
		if end == "left" && len(shown)+countedOnly < events*9/10 { // if gary failed rather than left, events may have been lost
			t.Errorf("of %d events the prompt has shown %d and counted %d", events, len(shown), countedOnly)
		}
		w.send("quit\r")
		w.expectExit(0)
	}
}

func (h *testHost) startWithPipe(args ...string) (*exec.Cmd, io.WriteCloser) {
	h.t.Helper()
	cmd := exec.Command("parking", args...)
	cmd.Env = h.env
	in, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		h.t.Fatal(err)
	}
	h.t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	return cmd, in
}

// The README's example sessions must work when pasted verbatim into one node's prompt.
func TestPasteReadme(t *testing.T) {
	page, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	blocks := regexp.MustCompile("(?s)\n```parking\n(.*?)```").FindAllStringSubmatch(string(page), -1)
	starts := regexp.MustCompile(`(?m)^    \./parking (--sname (\w+) .*)$`).FindAllStringSubmatch(string(page), -1)
	if len(starts) != 3 || len(blocks) < 3 {
		t.Fatalf("the README starts %d nodes, and has %d sessions", len(starts), len(blocks))
	}
	for name, form := range map[string]string{"bracketed": "\x1b[200~%s\x1b[201~", "as keys": "%s"} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			terminals := make(map[string]*window)
			for _, start := range starts {
				terminals[start[2]] = h.open(60, strings.Fields(start[1])...)
				terminals[start[2]].expectPrompt(start[2])
			}
			gary := terminals["gary"]
			gary.send("await members 3\r")
			gary.expect("^ok   after")
			for _, block := range blocks {
				gary.send(fmt.Sprintf(form, strings.ReplaceAll(block[1], "\n", "\r")))
			}
			gary.expect("^kept: none of crdt's promises were broken")
			if text := gary.text(); strings.Contains(text, "error:") || strings.Contains(text, "note:") {
				t.Error(text)
			}
		})
	}
}

// Typing "gary>" at larry's prompt must connect the prompt to gary. After "quit", Ctrl-D, "larry>" or gary's death, the
// prompt must return to larry, which must keep running.
func TestPromptMovesToAnotherNode(t *testing.T) {
	h := newHost(t)
	larry, gary := h.open(40, "--sname", "larry"), h.open(24, "--sname", "gary")
	larry.expectPrompt("larry")
	gary.expectPrompt("gary")
	for _, back := range []string{"quit\r", "\x04", "larry>\r", "kill-node\r"} {
		larry.send("gary>\r")
		larry.expect(`^this prompt is on gary now; "quit" returns to larry$`)
		larry.expectPrompt("gary")
		larry.send("status\r")
		larry.expect("^ node +gary$")
		larry.expectPrompt("gary")
		larry.send(back)
		larry.expectPrompt("larry")
	}
	gary.expectExit(137)
	larry.send("gary> read\r")
	larry.expect("^error: gary does not run on this computer; ")
	larry.expect(strings.ReplaceAll("or if it is down, start it here", " ", `\s+`)) // larry can't tell if gary is down or remote
	larry.expectPrompt("larry")
	larry.send("quit\r")
	larry.expectExit(0)
}

// A lesson ends with a shell command, which learners may type at the prompt by mistake. The error must point them to a shell.
func TestShellCommandAtPrompt(t *testing.T) {
	larry := newHost(t).open(24, "--sname", "larry")
	larry.expectPrompt("larry")

	larry.send("./parking learn 2\r")

	larry.expect(`^error: unknown command \./parking; it belongs in a shell, so type "quit" first or use another$`)
	larry.expect(`^  terminal$`)
	larry.expectPrompt("larry")
	larry.send("quit\r")
	larry.expectExit(0)
}
