package e2e

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"parking/node/testkit"
)

// A paused process must stay listed in "faults" and be resumable until it exits. That must hold even if other nodes
// can't discover it in the runtime directory, as after a cookie rotation.
func TestPauseOutlivesRegistration(t *testing.T) {
	t.Parallel()
	testkit.NeedsProgram(t, "ps", "-o", "stat=", "-p", strconv.Itoa(os.Getpid()))
	rotate := func(c *pauseCluster) {
		c.must("ann", "await members 1")
		c.must("ann", "cookie rotate")
	}
	unregister := func(c *pauseCluster) { c.removeFiles("ben-*") }
	for name, steps := range map[string]func(c *pauseCluster){
		"rotation": func(c *pauseCluster) {
			rotate(c)
			c.check()
			c.wantAnswer("ann", "resume ben", "ben is running again, but ann does not see ben")
			c.must("ben", "cookie accept")
			c.must("ann", "await members 2")
		},
		"rotation after Ctrl-Z": func(c *pauseCluster) {
			c.must("ann", "resume ben")
			c.nodes["ben"].Cmd.Process.Signal(syscall.SIGSTOP)
			rotate(c)
			c.wantAnswer("ann", "heal", "ben resumed, but ann does not see ben")
		},
		"rotation and crash": func(c *pauseCluster) {
			rotate(c)
			c.crash("ann")
			c.start("ann")
			c.check()
			c.wantAnswer("ann", "heal", "ben resumed, but ann does not see ben")
		},
		"rotation and leave": func(c *pauseCluster) {
			rotate(c)
			c.nodes["ann"].Cmd.Process.Signal(syscall.SIGTERM)
		},
		"rotation and kill-node": func(c *pauseCluster) {
			rotate(c)
			c.wantAnswer("ann", "kill-node ben", "was resumed, but does not answer, so it was not killed")
		},
		"newer node of the same name": func(c *pauseCluster) {
			rotate(c)
			c.start("ben")
			c.must("ann", "await members 2")
			c.wantAnswer("ann", "faults", "pause ben")
			c.must("ann", "pause ben")
			c.must("ann", "heal")
		},
		"deleted entry and note": func(c *pauseCluster) {
			unregister(c)
			c.removeFiles("notes/*")
			c.check()
			c.crash("ann")
			c.start("ann")
			// --keep writes a file in notes/, which makes ann prune the files of exited processes. That must not make
			// ann forget ben's pause.
			c.must("ann", "partition ann | ben --keep")
			c.check()
			c.must("ann", "heal")
		},
		"time limit": func(c *pauseCluster) {
			c.must("ann", "resume ben")
			c.must("ann", "pause ben 2s")
			unregister(c)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startWithPause(t)
			ben := c.nodes["ben"]
			steps(c)
			testkit.Await(t, "ben runs again", func() bool { return !ben.isStopped() })
		})
	}
}

// A node must not resume a stopped process that belongs to another cluster, or that merely reuses a paused node's PID.
func TestPauseOfStranger(t *testing.T) {
	t.Parallel()
	testkit.NeedsProgram(t, "ps", "-o", "stat=", "-p", strconv.Itoa(os.Getpid()))
	t.Run("another cookie", func(t *testing.T) {
		t.Parallel()
		c := startWithPause(t)
		c.crash("ann")
		c.env = append(c.env, "PARKING_COOKIE=another")
		c.start("cay")
		c.wantAnswer("cay", "faults", "there are no active faults")
		if c.must("cay", "heal"); !c.nodes["ben"].isStopped() {
			t.Error("a node of another cluster has resumed ben")
		}
	})
	t.Run("reused process ID", func(t *testing.T) {
		t.Parallel()
		c := startWithPause(t)
		c.crash("ann")
		c.crash("ben")
		other := &pauseNode{Process: testkit.Start(t, exec.Command("sleep", "600"))}
		other.Cmd.Process.Signal(syscall.SIGSTOP)
		testkit.Await(t, "the other process stops", other.isStopped)
		c.editNote(func(note map[string]any) { note["Process"].(map[string]any)["PID"] = other.Cmd.Process.Pid })
		c.start("ann")
		c.check()
		if c.must("ann", "heal"); !other.isStopped() {
			t.Error("heal has resumed another process")
		}
	})
}

func startWithPause(t *testing.T) *pauseCluster {
	c := &pauseCluster{t: t, env: testkit.Env(t), nodes: make(map[string]*pauseNode)}
	c.start("ann")
	c.start("ben")
	c.must("ann", "await members 2")
	c.must("ann", "pause ben")
	c.nodes["ben"].isPaused = true
	return c
}

func (c *pauseCluster) crash(name string) {
	n := c.nodes[name]
	n.Cmd.Process.Kill()
	testkit.Await(c.t, name+" exits", func() bool { return n.Cmd.Process.Signal(syscall.Signal(0)) != nil })
	delete(c.nodes, name)
}

func (c *pauseCluster) wantAnswer(at, line, want string) {
	c.t.Helper()
	cmd := exec.Command(parking, "attach", at, "-c", line)
	cmd.Env = c.env
	if out, _ := cmd.CombinedOutput(); !strings.Contains(string(out), want) {
		c.t.Errorf("%s> %s answers %q, want %q", at, line, out, want)
	}
}

func (c *pauseCluster) files(pattern string) (paths []string) {
	c.t.Helper()
	for _, v := range c.env {
		if dir, ok := strings.CutPrefix(v, "PARKING_RUNTIME_DIR="); ok {
			paths, _ = filepath.Glob(filepath.Join(dir, pattern))
		}
	}
	if len(paths) == 0 {
		c.t.Fatalf("the runtime directory has no %s", pattern)
	}
	return paths
}

func (c *pauseCluster) removeFiles(pattern string) {
	for _, path := range c.files(pattern) {
		os.Remove(path)
	}
}

// editNote applies edit to the JSON file in the runtime directory that records the pause.
func (c *pauseCluster) editNote(edit func(note map[string]any)) {
	path := c.files("notes/*-pause-*")[0]
	text, _ := os.ReadFile(path)
	decoder := json.NewDecoder(strings.NewReader(string(text)))
	decoder.UseNumber()
	var note map[string]any
	if err := decoder.Decode(&note); err != nil {
		c.t.Fatal(err)
	}
	edit(note)
	text, _ = json.Marshal(note)
	if err := os.WriteFile(path, text, 0o600); err != nil {
		c.t.Fatal(err)
	}
}
