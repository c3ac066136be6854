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

	"parking/cmd/internal/tab"
	"parking/node/testkit"
	"parking/repl/rundir"
)

// An entrance is a way for a user to give a node commands, such as its prompt, a script or the live page. This file
// sets each one up for TestEveryEntrance, always with the same cluster: larry and gary are running, harry is dead, and
// commands go to larry.

// A seat is an entrance that has been set up and is ready for input.
type seat struct {
	// enter submits a line. The output may arrive later, so poll the returned function, which gives the output so far.
	enter func(line string) (seen func() string)
	// running maps each running node's name to its incarnation, which changes on restart.
	running func() map[string]any
}

func answered(text string) func() string { return func() string { return text } }

// runningIn returns a function for seat.running. It looks for nodes in the runtime directories that match pattern, a
// glob relative to h.dir.
func (h *testHost) runningIn(pattern string) func() map[string]any {
	return func() map[string]any {
		all := make(map[string]any)
		dirs, _ := filepath.Glob(filepath.Join(h.dir, pattern))
		for _, dir := range dirs {
			nodes, _ := rundir.List(dir)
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

// services starts the named nodes and harry, then kills harry. The caller must set the returned seat's enter field.
func (h *testHost) services(names ...string) seat {
	for _, name := range append(names, "harry") {
		h.serve(name, "--ui", "127.0.0.1:0").awaitReady()
	}
	h.run("attach", "harry", "-c", "await members 3", "-c", "kill-node")
	s := seat{running: h.runningIn("run")}
	testkit.Await(h.t, "the end of harry", func() bool { return s.running()["harry"] == nil })
	return s
}

// atPrompt waits for larry's prompt in w, and returns a copy of s whose enter function types at that prompt.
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

// openScript sets up an entrance that runs "parking attach" once per line. If flag is -c or -f, the line is passed
// through that flag. Otherwise it is piped to stdin.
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

// demo runs "parking demo" on a session that starts three nodes, kills harry and then runs the given step. The
// surviving nodes stay up afterwards.
func (h *testHost) demo(step string, flags ...string) (*window, seat) {
	file := h.write("entrance.park", "start larry+gary+harry\nkill harry\n"+step)
	w := h.open(24, append([]string{"demo", file, "--stay", "--pace", "1ms"}, flags...)...)
	s := seat{running: h.runningIn("parking-*")}
	h.t.Cleanup(func() { // the window's own cleanup would miss the nodes, which aren't in its process group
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
	events, err := v.http.Get(v.base + "/events") // the demo doesn't start until a browser connects
	if err != nil {
		h.t.Fatal(err)
	}
	defer events.Body.Close()
	w.expect("You are now at larry's prompt")
	return s.atPage(v)
}

// openSession returns a single-use seat, which runs its line as the last step of a demo session. The step is marked "?"
// (may fail), because some lines would otherwise be rejected before reaching a node.
func openSession(h *testHost) seat {
	running := func() map[string]any { return map[string]any{"larry": true, "gary": true} }
	enter := func(line string) func() string {
		w, s := h.demo("larry> await members 2\n? larry> "+line, "--verbose")
		w.expect(`You are now at \S+'s prompt`)
		running = func() map[string]any {
			all := s.running()
			for name := range all {
				all[name] = true // the nodes started after the caller's first snapshot, so compare names only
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
