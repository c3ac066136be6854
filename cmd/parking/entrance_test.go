package main

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"

	"parking/node/discover"
	"parking/node/lab/testkit"
	"parking/repl/lab/tab"
)

// This file opens the entrances for TestEveryEntrance. Behind each, larry and gary run, harry is dead, and the user is at
// larry's prompt.

// A seat is an open entrance.
type seat struct {
	// enter types a line. Its result returns what the user has seen since.
	enter func(line string) (seen func() string)
	// running returns the incarnation of each node that runs.
	running func() map[string]any
}

func answered(text string) func() string { return func() string { return text } }

// runningIn returns a seat.running for the runtime directories that match a pattern.
func (h *testHost) runningIn(pattern string) func() map[string]any {
	return func() map[string]any {
		all := make(map[string]any)
		dirs, _ := filepath.Glob(filepath.Join(h.dir, pattern))
		for _, dir := range dirs {
			nodes, _ := discover.List(dir)
			for _, n := range nodes {
				all[n.Name] = n.Incarnation
			}
		}
		return all
	}
}

func (h *testHost) write(name, text string) (path string) {
	path = filepath.Join(h.dir, name)
	if err := os.WriteFile(path, []byte(text+"\n"), 0o600); err != nil {
		h.t.Fatal(err)
	}
	return path
}

// services starts nodes beside harry, who dies. It returns a seat that lacks enter.
func (h *testHost) services(names ...string) seat {
	for _, name := range append(names, "harry") {
		h.serve(name, "--ui", "127.0.0.1:0").awaitReady()
	}
	h.run("attach", "harry", "-c", "await members 3", "-c", "kill-node")
	s := seat{running: h.runningIn("run")}
	testkit.Await(h.t, "the end of harry", func() bool { return s.running()["harry"] == nil })
	return s
}

// atPrompt returns a seat at the prompt in a window.
func (s seat) atPrompt(w *window) seat {
	w.expectPrompt("larry")
	s.enter = func(line string) func() string {
		before := len(w.text())
		w.send(line + "\r")
		return func() string { return w.text()[before:] }
	}
	return s
}

func (s seat) atPage(v *visitor) seat {
	s.enter = func(line string) func() string {
		answer, _ := v.exec("larry", line)
		return answered(answer)
	}
	return s
}

func openOwnPrompt(h *testHost) seat {
	w := h.open(24, "--sname", "larry", "--cookie", secret, "--ui", "off")
	return h.services("gary").atPrompt(w)
}

func openAttach(h *testHost) seat {
	s := h.services("larry", "gary").atPrompt(h.open(24, "attach", "larry"))
	s.enter("time on")
	return s
}

func openSource(h *testHost) seat {
	s := openAttach(h)
	return seat{func(line string) func() string { return s.enter("source " + h.write("sourced", line)) }, s.running}
}

// openScript returns the entrance of attach with the flag -c or -f, or with a pipe.
func openScript(flag string) func(h *testHost) seat {
	return func(h *testHost) seat {
		s := h.services("larry", "gary")
		s.enter = func(line string) func() string {
			args := map[string][]string{"-c": {"-c", line}, "-f": {"-f", h.write("script", line)}}[flag]
			c := exec.Command("parking", append([]string{"attach", "larry"}, args...)...)
			c.Env, c.Stdin = h.env, strings.NewReader(line)
			out, _ := c.CombinedOutput()
			return answered(string(out))
		}
		return s
	}
}

func openPageOf(node string) func(h *testHost) seat {
	return func(h *testHost) seat { return h.services("larry", "gary").atPage(h.visit(node)) }
}

// demo plays a session whose last step is step, and keeps its nodes.
func (h *testHost) demo(step string, flags ...string) (*window, seat) {
	file := h.write("entrance.park", "start larry+gary+harry\nkill harry\n"+step)
	w := h.open(24, append([]string{"demo", file, "--stay", "--pace", "1ms"}, flags...)...)
	s := seat{running: h.runningIn("parking-*")}
	h.t.Cleanup(func() { // the nodes are not in the window's process group
		_ = syscall.Kill(-w.shell.Process.Pid, syscall.SIGTERM)
		testkit.Await(h.t, "the end of the demo", func() bool { return len(s.running()) == 0 })
	})
	return w, s
}

func openStay(h *testHost) seat {
	w, s := h.demo("larry> await members 2")
	w.expect("You are now at larry's prompt")
	return s.atPrompt(w)
}

func openDemoPage(h *testHost) seat {
	w, s := h.demo("larry> await members 2", "--ui")
	v := openPage(h.t, w.expect(`live page (\S+)\n`)[1])
	events, err := v.http.Get(v.base + "/events") // the session waits for a browser
	if err != nil {
		h.t.Fatal(err)
	}
	defer events.Body.Close()
	w.expect("You are now at larry's prompt")
	return s.atPage(v)
}

// openSession returns a seat for one line, which is the last step of a session. The step may fail, because otherwise
// some lines would be rejected before they reach a node.
func openSession(h *testHost) seat {
	running := func() map[string]any { return map[string]any{"larry": true, "gary": true} }
	enter := func(line string) func() string {
		w, s := h.demo("larry> await members 2\n? larry> "+line, "--verbose")
		w.expect(`You are now at \S+'s prompt`)
		running = func() map[string]any {
			all := s.running()
			for name := range all {
				all[name] = true // no incarnation was known before the line
			}
			return all
		}
		return w.text
	}
	return seat{enter, func() map[string]any { return running() }}
}

func openTab(h *testHost) seat {
	type reply struct {
		Kind, Answer string
		OK           bool
	}
	inputs, replies := make(chan tab.Input), make(chan reply, 1)
	t, err := tab.New(tab.Setup{}, func(event []byte) {
		if r := (reply{}); json.Unmarshal(event, &r) == nil && r.Kind == "reply" {
			replies <- r
		}
	})
	if err != nil {
		h.t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { t.Run(ctx, inputs) })
	h.t.Cleanup(func() { stop(); running.Wait() })
	<-replies
	ask := func(node, line string) reply {
		inputs <- tab.Input{Kind: "command", Node: node, Line: line}
		return <-replies
	}
	ask("harry", "kill-node")
	testkit.Await(h.t, "the end of harry", func() bool { return !ask("harry", "status").OK })
	return seat{
		enter: func(line string) func() string { return answered(ask("larry", line).Answer) },
		running: func() map[string]any {
			all := make(map[string]any)
			for _, name := range []string{"larry", "gary", "harry"} {
				if r := ask(name, "status"); r.OK {
					_, rest, _ := strings.Cut(r.Answer, "incarnation")
					all[name] = strings.Fields(rest)[0]
				}
			}
			return all
		},
	}
}
