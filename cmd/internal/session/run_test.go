package session

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"parking/cmd/internal/process"
	"parking/node/testkit"
)

// testConfig returns a Config that runs this test binary as fake nodes.
func testConfig(t *testing.T, out io.Writer) Config {
	t.Helper()
	if testing.Short() {
		t.Skip("starts processes")
	}
	cfg := DefaultConfig()
	cfg.Exe, cfg.Show = os.Args[0], (&Screen{Out: out}).Show
	cfg.Env = testkit.Env(t)
	cfg.Temp = testkit.ShortDir(t)
	return cfg
}

// playScript plays a script, and fails the test if it leaves files or processes behind.
func playScript(ctx context.Context, t *testing.T, cfg Config, text string) Report {
	t.Helper()
	s, err := Parse("test.park", strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	r := Run(ctx, cfg, s)
	if took := time.Since(began); took > 15*time.Second {
		t.Errorf("the run took %v", took)
	}
	if left, err := os.ReadDir(cfg.Temp); err != nil || len(left) > 0 {
		t.Errorf("the run left %v, %v", left, err)
	}
	if pid, err := syscall.Wait4(-1, nil, syscall.WNOHANG, nil); !errors.Is(err, syscall.ECHILD) {
		t.Errorf("the run left processes: wait4 = %d, %v", pid, err)
	}
	return r
}

// Consecutive commands at different nodes must run in different milliseconds. Otherwise their changes could get the
// same timestamp, and the earlier one might win.
func TestCommandsKeepTheirOrder(t *testing.T) {
	var answers []time.Time
	cfg := testConfig(t, io.Discard)
	cfg.Show = func(_ context.Context, s Scene) error {
		if s.Answer != "" {
			answers = append(answers, time.Now())
		}
		return nil
	}
	const rounds = 20
	r := playScript(t.Context(), t, cfg, "start larry gary\n"+strings.Repeat("larry> gates\ngary> gates\n", rounds))
	if r.Err != nil || len(answers) != 2*rounds {
		t.Fatalf("%d answers, %v", len(answers), r.Err)
	}
	for i, at := range answers[1:] {
		if at.UnixMilli() == answers[i].UnixMilli() {
			t.Fatalf("commands %d and %d were answered in the same millisecond", i+1, i+2)
		}
	}
}

// A prefix inside a step must reach its node, if that is running. A bare one must not affect the next step.
func TestPrefixesInsideSteps(t *testing.T) {
	file := filepath.Join(t.TempDir(), "commands")
	if err := os.WriteFile(file, []byte("gary> status\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	r := playScript(t.Context(), t, testConfig(t, io.Discard), `start larry gary
larry> source `+file+`
   --sname gary
larry> gary>
larry> status
   --sname larry
larry> gary> kill-node
! larry> source `+file+`
   gary is not running at this point of the session
`)

	if r.Err != nil {
		t.Errorf("playing a session with prefixes inside its steps: got %v, want success", r.Err)
	}
}

func TestTranscript(t *testing.T) {
	var out bytes.Buffer
	r := playScript(t.Context(), t, testConfig(t, &out), `# One lot.

start larry gary --be good
larry>   track_entry ABC 1   # over
   warning: the lot is over
   0 of 3 spaces free
# Prose between.
gary> gates
   1-4 larry running
! larry> track_exit XYZ
   XYZ is not in the lot
stop gary
larry> quit
`)
	if r.Err != nil {
		t.Fatal(r.Err)
	}
	want := `One lot.

start larry gary --be good
larry> track_entry ABC 1   # over
warning: the lot is over
ok   0 of 3 spaces free
Prose between.
gary> gates
 1   larry   running
 2   larry   running
 3   larry   running
 4   larry   running
larry> track_exit XYZ
error: XYZ is not in the lot
stop gary
larry> quit
`
	if out.String() != want {
		t.Errorf("the transcript is\n%s\nwant\n%s", out.String(), want)
	}
	r.Took = 2060 * time.Millisecond
	if got, want := r.String(), "test: 6 steps, 8 checks, 2.1 s, ok"; got != want {
		t.Errorf("the report is %q, want %q", got, want)
	}
}

func TestChecksIgnoreColours(t *testing.T) {
	var out bytes.Buffer
	cfg := testConfig(t, &out)
	cfg.Show = (&Screen{Out: &out, Color: true}).Show
	r := playScript(t.Context(), t, cfg, "start larry\nlarry> gates\n 1-4 larry running\n! larry> track_exit X\n error: X is not")
	if r.Err != nil {
		t.Fatal(r.Err)
	}
	if prompt := paintNode("larry", "larry> ") + "gates\n"; !strings.Contains(out.String(), prompt) {
		t.Errorf("no coloured prompt in %q", out.String())
	}
}

func TestFieldExpectations(t *testing.T) {
	var out bytes.Buffer
	r := playScript(t.Context(), t, testConfig(t, &out), `start larry
larry> gates # all
   .gates.#.gate = [1.0, 2]
   .gates.#(owners.0=="larry").gate = 1   # so
   .gates.1 = {"owners": [], "gate": 2}
! larry> track_exit XYZ
   .code = "absent"
   .ok = false
`)
	if r.Err != nil || r.Checks != 6 {
		t.Error(r, r.Err)
	}
	if want := "larry> gates # all\n 1   larry   running\n"; !strings.Contains(out.String(), want) {
		t.Errorf("no %q in\n%s", want, out.String())
	}
	if want := "larry> track_exit XYZ\nerror: XYZ is not in the lot\n"; !strings.HasSuffix(out.String(), want) {
		t.Errorf("no %q at the end of\n%s", want, out.String())
	}
}

// Under Raft, a command's "raft:" expectations must override its other ones, including whether it may fail. Under the
// CRDT ledger, they must be ignored.
func TestExpectationsUnderRaft(t *testing.T) {
	testkit.NeedsLong(t, "waits a second for each node to end")
	const script = `start larry
larry> track_entry X
   ok
   raft: warning
! larry> track_exit X
   .code = "absent"
   raft: X is not in the lot
larry> gates
   1-4 larry
`
	for _, ledger := range []string{"crdt", "raft"} {
		cfg := testConfig(t, io.Discard)
		cfg.Ledger = ledger
		if r := playScript(t.Context(), t, cfg, script); r.Err != nil {
			t.Errorf("with the ledger %q: %v", ledger, r.Err)
		}
	}
	cfg := testConfig(t, io.Discard)
	cfg.Ledger = "raft"
	const wrong = "start larry\nlarry> track_exit X\n   ok\n   raft: the lot is full\n"
	if r := playScript(t.Context(), t, cfg, wrong); r.Err == nil || !strings.Contains(r.Err.Error(), "test.park:4: unexpected answer") {
		t.Errorf("a wrong expectation gives %v", r.Err)
	}
	cfg.Ledger = "crdt"
	if r := playScript(t.Context(), t, cfg, wrong); r.Err == nil || !strings.Contains(r.Err.Error(), "the command failed") {
		t.Errorf("with the ledger crdt, a refusal gives %v", r.Err)
	}
}

// A paragraph may end with alternative text marked "raft:". The player must show that text under Raft, and the lines
// above it otherwise.
func TestProseUnderRaft(t *testing.T) {
	testkit.NeedsLong(t, "waits a second for each node to end")
	const script = "# Title\n\n# Each side\n# goes on.\n# raft: One side\n# stops.\nstart larry\n# The end.\n"
	for ledger, want := range map[string]string{
		"":     "Title\n\nEach side\ngoes on.\nstart larry\nThe end.\n",
		"crdt": "Title\n\nEach side\ngoes on.\nstart larry\nThe end.\n",
		"raft": "Title\n\nOne side\nstops.\nstart larry\nThe end.\n",
	} {
		var out bytes.Buffer
		cfg := testConfig(t, &out)
		cfg.Ledger = ledger
		if r := playScript(t.Context(), t, cfg, script); r.Err != nil || out.String() != want {
			t.Errorf("with the ledger %q, the transcript is\n%s%v", ledger, out.String(), r.Err)
		}
	}
}

// A --ledger flag on any start line must apply to all nodes, overriding Config.Ledger.
func TestLedgerOfSession(t *testing.T) {
	testkit.NeedsLong(t, "waits a second for each node to end")
	const script = `start larry
start gary --ledger=raft --be good
larry> status
   env PARKING_LEDGER=raft
larry> track_exit X
   raft: X is not in the lot
`
	cfg := testConfig(t, io.Discard)
	cfg.Ledger = "crdt"
	if r := playScript(t.Context(), t, cfg, script); r.Err != nil || r.Checks != 2 {
		t.Error(r, r.Err)
	}
}

func TestFieldExpectationsRunCommandOnce(t *testing.T) {
	var out bytes.Buffer
	r := playScript(t.Context(), t, testConfig(t, &out), `start larry gary
gary> track_entry ABC 1
   .ok = true
gary> kill-node larry
   .ok = true
gary> quit
   .ok = true
`)
	if r.Err != nil || r.Checks != 3 {
		t.Error(r, r.Err)
	}
	if want := "gary> track_entry ABC 1\nwarning: the lot is over\nok   0 of 3 spaces free\ngary> kill-node larry\nok   dies\ngary> quit\n"; !strings.HasSuffix(out.String(), want) {
		t.Errorf("no %q at the end of\n%s", want, out.String())
	}
}

func TestExpectationsOfLastAnswer(t *testing.T) {
	for script, want := range map[string]string{
		"start larry\nlarry> kill-node\n  ok lives\n":             "test.park:3: unexpected answer\n  expected   ok lives\n  seen       ok   dies",
		"start larry\nlarry> kill-node\n  .ok = false\n":          "test.park:3: unexpected answer\n  expected   .ok = false\n  seen       .ok = true",
		"start larry gary\ngary> kill-node larry\n  ok lives\n":   "test.park:3: unexpected answer\n  expected   ok lives\n  seen       ok   dies",
		"start larry gary\ngary> kill-node larry\n  .ok = 1\n":    "test.park:3: unexpected answer\n  expected   .ok = 1\n  seen       .ok = true",
		"start larry\nlarry> quit\n  goodbye\n":                   "test.park:3: unexpected answer\n  expected   goodbye\n  seen       nothing",
		"start larry\nlarry> quit\n  .ok = false\n":               "test.park:3: unexpected answer\n  expected   .ok = false\n  seen       .ok = true",
		"start larry gary\ngary> kill-node larry\n  dies\n  so\n": "test.park:4: unexpected answer\n  expected   so\n  seen       ok   dies",
	} {
		if r := playScript(t.Context(), t, testConfig(t, io.Discard), script); r.Err == nil || !strings.HasPrefix(r.Err.Error(), want) {
			t.Errorf("%q gives\n%v\nwant\n%s", script, r.Err, want)
		}
	}
}

func TestFailures(t *testing.T) {
	testkit.NeedsLong(t, "waits a second for each node to end")
	const short = 300 * time.Millisecond // for steps that are meant to time out
	for _, c := range []struct {
		name, script, want string
		step               time.Duration // step timeout; 0 for the default
	}{
		{"another answer", "start larry\nlarry> gates\n  2 larry\n  1 larry\n",
			"test.park:4: unexpected answer\n  expected   1 larry\n  seen        1   larry   running\n              2   larry", 0},
		{"a range that ends too early", "start larry\nlarry> gates\n  3-5 larry\n",
			"test.park:3: unexpected answer\n  expected   5 larry\n", 0},
		{"another value", "start larry\nlarry> gates\n  .gates.0.gate = 1\n  .gates.1.gate = 3 # not so\n",
			"test.park:4: unexpected answer\n  expected   .gates.1.gate = 3 # not so\n  seen       .gates.1.gate = 2\n             {\"gates\":[{", 0},
		{"no such field", "start larry\nlarry> gates\n  .gats = 1\n",
			"test.park:3: unexpected answer\n  expected   .gats = 1\n  seen       no field .gats\n             {\"gates\":[{", 0},
		{"another code", "start larry\n! larry> track_exit X\n  .code = \"full\"\n",
			"test.park:3: unexpected answer\n  expected   .code = \"full\"\n  seen       .code = \"absent\"\n             {\"ok\":false,", 0},
		{"a group of which one does not start", "start larry+gary --be stillborn\n",
			"test.park:1: larry did not start: exit status 1", 0},
		{"a refusal", "start larry\nlarry> track_exit X\n",
			"test.park:2: the command failed\n  expected   no error\n  seen       error: X is not in the lot", 0},
		{"an unknown command", "start larry\nlarry> trak_exit X\n",
			"test.park:2: the command failed\n  expected   no error\n  seen       error: unknown command trak_exit; did you mean \"track_exit\"?", 0},
		{"no refusal", "start larry\n! larry> gates\n",
			"test.park:2: the command did not fail\n  expected   an error\n  seen        1   larry", 0},
		{"no answer", "start larry\nlarry> await converged\n",
			"test.park:2: larry did not respond: the step timed out after 300ms", short},
		{"no answer is no refusal", "start larry\n! larry> await converged\n",
			"test.park:2: larry did not respond: the step timed out after 300ms", short},
		{"a death is no refusal", "start larry\n! larry> members\n",
			"test.park:2: larry exited unexpectedly: exit status 2; its last output:\n  panic: boom", 0},
		{"a death elsewhere", "start larry gary\ngary> rebalance\n",
			"test.park:2: larry exited unexpectedly: signal: killed; it printed nothing", short},
		{"no start", "start larry gary --be stillborn\n",
			"test.park:1: larry did not start: exit status 1; its last output:\n  there is no room for me", 0},
		{"no readiness", "start larry --be mute\n",
			"test.park:1: larry is not ready: startup timed out after 2s; it printed nothing", 0},
		{"a rude leave", "start larry --be rude\nstop larry\n",
			"test.park:2: larry did not leave cleanly: exit status 3; it printed nothing", 0},
		{"no leave", "start larry --be deaf\nstop larry\n",
			"test.park:2: larry still runs: the step timed out after 300ms", short},
		{"no leave at the end", "start larry gary --be deaf\n",
			"killed nodes that were still running 100ms after SIGTERM: larry gary", 0},
		{"a frozen node", "start larry gary\nlarry> spaces\n",
			"test.park:2: larry did not respond: the step timed out after 300ms", short},
	} {
		t.Run(c.name, func(t *testing.T) {
			cfg := testConfig(t, io.Discard)
			cfg.Grace = 100 * time.Millisecond
			if strings.Contains(c.script, "mute") {
				cfg.Start = 2 * time.Second
			}
			if c.step > 0 {
				cfg.Step = c.step
			}
			r := playScript(t.Context(), t, cfg, c.script)
			if r.Err == nil || !strings.HasPrefix(r.Err.Error(), c.want) {
				t.Errorf("the error is\n%v\nwant\n%s", r.Err, c.want)
			}
			if !strings.HasSuffix(r.String(), ", failed") {
				t.Errorf("the report is %q", r)
			}
		})
	}
}

// On a busy machine, "read" may print "no answer from gary" when gary is merely slow. The player must retry if the
// session expects "same on gary", but not after other mismatches.
func TestReadWithLateDigest(t *testing.T) {
	testkit.NeedsLong(t, "waits a second for each node to end")
	for _, c := range []struct {
		expected, shown string
		passes          bool
	}{
		{"same on gary", "same on gary", true},
		{"no answer from gary", "no answer from gary", true},
		{"same on harry", "same on gary", false},
		{"gary ABC", "no answer from gary", false},
	} {
		var out bytes.Buffer
		r := playScript(t.Context(), t, testConfig(t, &out), "start larry\nlarry> read\n   "+c.expected+"\n")
		if (r.Err == nil) != c.passes || out.String() != "start larry\nlarry> read\n"+c.shown+"\n" {
			t.Errorf("the session expects %q. Its error is %v, and its transcript is\n%s", c.expected, r.Err, &out)
		}
	}
}

// Once CleanupContext is done, cleanup must kill a node that ignores SIGTERM without reporting an error.
func TestHurriedCleanup(t *testing.T) {
	cfg := testConfig(t, io.Discard)
	hurry, cancel := context.WithCancel(t.Context())
	cancel()
	cfg.CleanupContext = hurry
	if r := playScript(t.Context(), t, cfg, "start larry --be deaf\n"); r.Err != nil {
		t.Error(r.Err)
	}
}

func TestExpectedEndsOfNodes(t *testing.T) {
	testkit.NeedsLong(t, "waits a second for each node to end")
	for name, script := range map[string]string{
		"by their own command": "start larry\nlarry> kill-node\n  dies\nstart larry\nlarry> kill-node\n",
		"by another's command": "start larry gary\ngary> kill-node larry\nstart larry\nlarry> gates\n",
		"by SIGKILL":           "start larry\nkill larry\nstart larry\nlarry> gates\n",
		"to start again":       "start larry gary --be good\nrestart gary\nkill larry\nrestart larry\nrestart larry --be better\nlarry> gates\n",
		"in good order":        "start larry gary\nstop larry\nstart larry\nlarry> quit\n",
	} {
		t.Run(name, func(t *testing.T) {
			if r := playScript(t.Context(), t, testConfig(t, io.Discard), script); r.Err != nil {
				t.Error(r.Err)
			}
		})
	}
}

func TestGroupStartsTogether(t *testing.T) {
	if r := playScript(t.Context(), t, testConfig(t, io.Discard), "start larry+gary --be paired\n"); r.Err != nil {
		t.Error(r.Err)
	}
}

func TestRestartKeepsFlags(t *testing.T) {
	testkit.NeedsLong(t, "waits a second for each node to end")
	var out bytes.Buffer
	r := playScript(t.Context(), t, testConfig(t, &out), `start larry+gary --be good
restart larry
larry> status
   args ... --be good]
kill gary
restart gary --be better
stop gary
restart gary
gary> status
   args ... --be better]
`)
	if r.Err != nil {
		t.Error(r.Err)
	}
	if want := "kill gary\nrestart gary --be better\nstop gary\nrestart gary\n"; !strings.Contains(out.String(), want) {
		t.Errorf("no %q in\n%s", want, out.String())
	}
}

func TestNodesAreIsolated(t *testing.T) {
	testkit.NeedsLong(t, "waits a second for each node to end")
	var out bytes.Buffer
	cfg := testConfig(t, &out)
	cfg.Env = append(cfg.Env, "PARKING_JOIN=elsewhere:1", "PARKING_RUNTIME_DIR=/elsewhere", "OTHER=1")
	r := playScript(t.Context(), t, cfg, "start larry\nlarry> status\n mode -rw------- \n env OTHER=1\n env PARKING_RUNTIME_DIR="+cfg.Temp+" ...")
	if r.Err == nil { // the script must fail, since cfg.Temp is only a prefix of the printed path
		t.Error("an expectation matched part of a word")
	}
	if got := out.String(); strings.Contains(got, "elsewhere") || !strings.Contains(got, "env PARKING_RUNTIME_DIR="+filepath.Join(cfg.Temp, "parking-")) {
		t.Errorf("the node's environment is\n%s", got)
	}
	if r.Checks != 2 {
		t.Errorf("%d checks held, want those of mode and environment", r.Checks)
	}
}

type triggerWriter struct {
	bytes.Buffer
	text    string
	trigger func()
}

func (s *triggerWriter) Write(b []byte) (int, error) {
	n, err := s.Buffer.Write(b)
	if strings.Contains(s.String(), s.text) {
		s.trigger()
	}
	return n, err
}

func TestInterrupt(t *testing.T) {
	for name, script := range map[string]string{
		"during a start":   "# now\nstart larry gary harry\n",
		"during an await":  "start larry gary\ngary> await vehicle now\n",
		"of a frozen node": "start larry gary\ngary> spaces # now\n",
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			cfg := testConfig(t, &triggerWriter{text: "now\n", trigger: cancel})
			r := playScript(ctx, t, cfg, script)
			if !r.Interrupted() {
				t.Errorf("after cancelling the script, Interrupted() = false, want true; error: %v", r.Err)
			}
			if got, want := r.String(), ", interrupted"; !strings.HasSuffix(got, want) {
				t.Errorf("after cancelling the script, the summary is %q, want suffix %q", got, want)
			}
		})
	}
}

var errBroken = errors.New("the reader is gone")

type brokenPipe struct{}

func (brokenPipe) Write([]byte) (int, error) { return 0, errBroken }

func TestBrokenOutputEndsRun(t *testing.T) {
	if r := playScript(t.Context(), t, testConfig(t, brokenPipe{}), "start larry\nlarry> await converged\n"); !errors.Is(r.Err, errBroken) {
		t.Error(r.Err)
	}
}

func TestInvalidConfig(t *testing.T) {
	for _, cfg := range []Config{DefaultConfig(), {Config: process.Config{Exe: "parking", Temp: "/tmp"}, Options: Options{Show: (&Screen{Out: io.Discard}).Show}}} {
		if r := Run(t.Context(), cfg, new(Script)); r.Err == nil {
			t.Errorf("%+v is accepted", cfg)
		}
	}
	cfg := testConfig(t, io.Discard)
	cfg.Exe = filepath.Join(cfg.Temp, "missing")
	r := playScript(t.Context(), t, cfg, "start larry\n")
	if !errors.Is(r.Err, os.ErrNotExist) || !strings.HasPrefix(r.Err.Error(), "test.park:1: cannot start larry: ") {
		t.Errorf("a missing program gives %v", r.Err)
	}
}

// If a step's node is paused, the player must resume it, or the step would time out.
func TestCommandResumesPausedNode(t *testing.T) {
	testkit.NeedsLong(t, "waits a second for each node to end")
	cfg := testConfig(t, io.Discard)
	cfg.Step = 5 * time.Second
	r := playScript(t.Context(), t, cfg, "start larry gary\ngary> pause larry\nlarry> gates\n   4 larry\nlarry> gates")
	if r.Err != nil {
		t.Error(r.Err)
	}
}
