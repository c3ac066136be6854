package main

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/kballard/go-shellquote"
	"github.com/spf13/pflag"

	"parking/node/testkit"
	"parking/repl"
	"parking/repl/attach"
	"parking/repl/rundir"
)

// An interrupted benchmark must print its partial results, stop its nodes and delete their files.
func TestInterruptedBench(t *testing.T) {
	testkit.NeedsLong(t, "runs a benchmark")
	temp := testkit.ShortDir(t)
	var stdout, stderr bytes.Buffer
	bench := exec.Command("parking", "bench", "convergence", "idle", "--duration", "1m")
	bench.Env = testkit.Env(t, "TMPDIR="+temp, "HOME="+temp)
	bench.Stdout, bench.Stderr = &stdout, &stderr
	if err := bench.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = bench.Process.Kill() })
	nodes := awaitNodes(t, filepath.Join(temp, "*"), 3)
	for _, n := range nodes { // wait on every node, since bench counts only vehicles that reached them all
		awaitVehicles(t, n.Socket)
	}
	if err := bench.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	_ = bench.Wait()
	if code := bench.ProcessState.ExitCode(); code != 130 {
		t.Errorf("exit code %d", code)
	}
	if out := stdout.String(); !strings.Contains(out, "visible on every replica") || !strings.Contains(out, "did not finish") {
		t.Errorf("bench reports\n%s", out)
	}
	if got := stderr.String(); got != "interrupted; the results above include only completed measurements\n" {
		t.Errorf("standard error has %q", got)
	}
	for _, n := range nodes {
		if err := syscall.Kill(n.PID, 0); err == nil {
			t.Errorf("%s still runs", n.Name)
		}
	}
	if left, err := os.ReadDir(temp); err != nil || len(left) > 0 {
		t.Errorf("files left: %v, %v", left, err)
	}
}

func awaitVehicles(t *testing.T, socket string) {
	t.Helper()
	client, err := attach.Dial(t.Context(), socket)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	testkit.Await(t, "bench has recorded 300 vehicles", func() bool {
		var out strings.Builder
		taken := 0
		if client.Exec(t.Context(), repl.Parse("spaces"), repl.Options{Format: repl.Table}, &out, io.Discard) == nil {
			_, _ = fmt.Sscanf(out.String(), "100000000 spaces: %d taken", &taken)
		}
		return taken >= 300
	})
}

// awaitNodes waits until a runtime directory lists count nodes. The glob pattern must match only that directory.
func awaitNodes(t *testing.T, pattern string, count int) (found []rundir.LiveNode) {
	t.Helper()
	testkit.Await(t, fmt.Sprint(count, " nodes run"), func() bool {
		if dirs, _ := filepath.Glob(pattern); len(dirs) == 1 {
			found, _ = rundir.List(dirs[0])
		}
		return len(found) == count
	})
	return found
}

// Every "parking bench" command in the docs must have valid flags.
func TestBenchCommandsInDocs(t *testing.T) {
	pages, err := filepath.Glob("../../docs/*.md")
	if err != nil {
		t.Fatal(err)
	}
	nested, _ := filepath.Glob("../../docs/*/*.md")
	pages = append(pages, nested...)
	command := regexp.MustCompile("(?m)(?:^    |`)(parking bench [^`#\n]+)")
	workloadCell := regexp.MustCompile("(?m)\\| `([^`]+)` \\|$")
	seen := 0
	for _, page := range pages {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		if filepath.Base(page) == "benchmarks.md" { // this page's tables omit "parking bench" from each command
			text = workloadCell.ReplaceAll(text, []byte("`parking bench $1`"))
		}
		for _, m := range command.FindAllStringSubmatch(string(text), -1) {
			words, err := shellquote.Split(m[1])
			if err != nil {
				t.Fatalf("%s: splitting %q into shell words: %v", page, m[1], err)
			}
			b, flags := new(benchmark), pflag.NewFlagSet("bench", pflag.ContinueOnError)
			b.addFlags(flags)
			if err := flags.Parse(words[2:]); err != nil {
				t.Errorf("%s: parsing the flags of %q: %v", page, m[1], err)
				continue
			}
			err = b.configure(flags, flags.Args())
			if b.attachTo == "" && err == nil {
				err = b.Validate()
			}
			if err != nil {
				t.Errorf("%s: validating %q: got %v, want a valid benchmark", page, m[1], err)
			}
			seen++
		}
	}
	if seen < 10 {
		t.Errorf("the documentation has only %d commands", seen)
	}
}

// bench must see the ledger that its nodes will use, however it is selected.
func TestBenchFindsRaft(t *testing.T) {
	t.Setenv("PARKING_LEDGER", "raft") // the nodes don't inherit it
	config := filepath.Join(t.TempDir(), "lot.yaml")
	if err := os.WriteFile(config, []byte("ledger: raft\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		args []string
		want bool
	}{
		{nil, false},
		{[]string{"--node-flag", "--spaces 5 --ledger=raft"}, true},
		{[]string{"--node-flag", "--ledger raft", "--node-flag", "--ledger crdt"}, false},
		{[]string{"--versus", "--ledger raft"}, true},
		{[]string{"--node-flag", "--ledger raft", "--versus", "--ledger crdt"}, true},
		{[]string{"--node-flag", shellquote.Join("--config", config)}, true},
		{[]string{"--node-flag", shellquote.Join("--ledger", "crdt", "--config", config)}, false},
	} {
		b := new(benchmark)
		flags := pflag.NewFlagSet("bench", pflag.ContinueOnError)
		b.addFlags(flags)
		if err := flags.Parse(test.args); err != nil {
			t.Fatal(err)
		}

		if err := b.configure(flags, nil); err != nil {
			t.Fatalf("configuring %q: unexpected error: %v", test.args, err)
		}

		if b.HasRaft != test.want {
			t.Errorf("configuring %q: HasRaft = %v, want %v", test.args, b.HasRaft, test.want)
		}
	}
}
