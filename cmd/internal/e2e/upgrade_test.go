//go:build long

package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"parking/cmd/internal/process"
	"parking/lot"
	"parking/node"
	"parking/node/testkit"
	"parking/node/wait"
	"parking/repl"
)

// lastRelease is the commit of 0.8.0.
const lastRelease = "72bb586a"

// A rolling upgrade from the last release must not lose a confirmed entry or a fault injected with --keep. Three nodes
// are upgraded one at a time under load, keeping their data directories. While the versions are mixed, the cluster must
// keep working, and recover from a partition between old and new nodes.
func TestRollingUpgrade(t *testing.T) {
	t.Parallel()
	old := buildRelease(t, lastRelease)
	for _, ledger := range []string{node.Ledger, node.RaftLedger} {
		t.Run(ledger, func(t *testing.T) {
			playInParallel(t)
			u := startUpgrade(t, old, ledger)
			const delay = "link larry<>harry delay 5ms --keep"
			u.must("gary", delay)
			u.install(parking)
			for _, step := range []struct{ upgraded, isolated, cutter, healer string }{
				{"larry", "larry", "gary", "larry"}, // an old node isolates the only new one
				{"gary", "harry", "larry", "harry"}, // a new node isolates the only old one
			} {
				u.duringEntries(func() { u.restart(step.upgraded) })
				if faults := u.must(step.upgraded, "faults").Get("faults.#.what").Raw; !strings.Contains(faults, "delay 5ms") {
					t.Errorf("after its upgrade, %s lists the faults %s", step.upgraded, faults)
				}
				u.wantTeamwork()
				u.duringEntries(func() {
					u.must(step.cutter, "isolate "+step.isolated)
					u.must(step.isolated, "await members 1 1m")
					u.must(step.cutter, "await members 2 1m")
					u.awaitEntry(step.cutter)
					u.must(step.healer, "heal")
				})
				u.wantLot()
				u.must(step.cutter, delay)
			}
			u.duringEntries(func() { u.restart("harry") })
			u.wantLot()

			// Kill every node, to force recovery from data directories that both versions have written to.
			for _, n := range u.group.Running() {
				u.check(n.End(u.ctx, syscall.SIGKILL))
			}
			u.startAll()
			u.wantLot()
		})
	}
	t.Run("newcomer", func(t *testing.T) { testNewcomerAtRelease(t, old) })
}

// When a node without --sname joins a cluster that runs the last release, it must pick an unused name on its first try.
func testNewcomerAtRelease(t *testing.T, old string) {
	command := func(program, dir string, args ...string) *exec.Cmd {
		c := exec.Command(program, args...)
		c.Env = testkit.Env(t, "PARKING_RUNTIME_DIR="+dir, "PARKING_COOKIE=limozeen")
		return c
	}
	theirs, ours := testkit.ShortDir(t), testkit.ShortDir(t)
	for _, name := range []string{"larry", "gary"} {
		p := testkit.Start(t, command(old, theirs, "serve", "--sname", name, "--metrics", "off"))
		testkit.Await(t, name+" to be ready", func() bool { return strings.Contains(p.Log.String(), " msg=ready ") })
	}
	status, err := command(old, theirs, "attach", "gary", "--format", "json", "-c", "status").Output()
	if err != nil {
		t.Fatal(err)
	}
	lots, addr := t.TempDir(), gjson.GetBytes(status, "addr").String()
	out, err := command(parking, ours, "--join", addr, "--data", lots, "-c", "await members 3").CombinedOutput()
	if made, _ := os.ReadDir(lots); err != nil || len(made) != 1 || made[0].Name() != "harry" {
		t.Errorf("the newcomer has made %v, and ends with %v:\n%s", made, err, out)
	}
}

func buildRelease(t *testing.T, commit string) string {
	t.Helper()
	dir := t.TempDir()
	source, program := filepath.Join(dir, "source.tar"), filepath.Join(dir, "parking")
	testkit.NeedsCommand(t, "git, and a clone with its history", exec.Command("git", "archive", "-o", source, commit))
	testkit.NeedsProgram(t, "tar", "-xf", source, "-C", dir)
	if err := runQuietly(exec.Command("go", "build", "-C", dir, "-trimpath", "-buildvcs=false", "-o", program, "./cmd/parking")); err != nil {
		t.Fatal(err)
	}
	return program
}

var upgradeNames = []string{"larry", "gary", "harry"}

// An upgrade is a cluster of real processes undergoing a rolling upgrade. It records the result of each attempt to
// admit a vehicle.
type upgrade struct {
	t       *testing.T
	ctx     context.Context
	ledger  string
	program string // symlink to the installed version
	group   *process.Group

	mu      sync.Mutex
	answers map[string]error // keyed by plate; nil if the vehicle was admitted
}

func startUpgrade(t *testing.T, old, ledger string) *upgrade {
	ctx, cancel := context.WithTimeout(t.Context(), 5*testkit.Patience)
	t.Cleanup(cancel)
	u := &upgrade{t: t, ctx: ctx, ledger: ledger, program: filepath.Join(t.TempDir(), "parking"), answers: make(map[string]error)}
	u.install(old)
	u.group = openGroup(t, u.program, ledger)
	u.startAll()
	return u
}

func (u *upgrade) check(err error) {
	u.t.Helper()
	if err != nil {
		u.t.Fatal(err)
	}
}

// install switches the binary that nodes will run the next time they start.
func (u *upgrade) install(program string) {
	u.check(errors.Join(os.RemoveAll(u.program), os.Symlink(program, u.program)))
}

func (u *upgrade) startAll() {
	_, err := u.group.Start(u.ctx, upgradeNames, []string{"--data", "lots", "--spaces", "100000"})
	u.check(err)
	u.settle()
}

func (u *upgrade) restart(name string) {
	before := u.group.Find(name)
	u.check(syscall.Kill(before.PID(), syscall.SIGTERM)) // u.group.Restart would disconnect the users first
	u.check(before.AwaitEnd(u.ctx))
	u.check(before.CheckExit(128 + int(syscall.SIGTERM)))
	u.check(u.group.Restart(u.ctx, name))
}

func (u *upgrade) exec(name, line string, out io.Writer) error {
	return u.group.Find(name).Client.Exec(u.ctx, repl.Parse(line), repl.Options{Format: repl.JSON}, out, io.Discard)
}

func (u *upgrade) must(name, line string) gjson.Result {
	u.t.Helper()
	var answer strings.Builder
	if err := u.exec(name, line, &answer); err != nil {
		u.t.Fatalf("running %q on %s: got %v, want success; output:\n%s", line, name, err, &answer)
	}
	return gjson.Parse(answer.String())
}

// enter runs command with PLATE replaced by a fresh plate, and records the result.
func (u *upgrade) enter(name, command string) (plate string, err error) {
	u.mu.Lock()
	plate = fmt.Sprint(name, len(u.answers))
	u.answers[plate] = nil
	u.mu.Unlock()
	if err = u.exec(name, strings.Replace(command, "PLATE", plate, 1), io.Discard); err != nil {
		u.mu.Lock()
		defer u.mu.Unlock()
		u.answers[plate] = err
	}
	return plate, err
}

func (u *upgrade) awaitEntry(name string) {
	u.t.Helper()
	testkit.Await(u.t, name+" accepts an entry", func() bool {
		_, err := u.enter(name, "track_entry PLATE 1")
		return err == nil
	})
}

// duringEntries calls f while a user at each node records entries, and then waits until the nodes agree.
func (u *upgrade) duringEntries(f func()) {
	busy, stop := context.WithCancel(u.ctx)
	var users sync.WaitGroup
	defer users.Wait()
	defer stop()
	for _, name := range upgradeNames {
		users.Go(func() {
			for i := 0; wait.For(busy, 20*time.Millisecond); i++ {
				u.enter(name, "track_entry PLATE 1")
				u.enter(name, fmt.Sprintf("gate %d enter PLATE", 1+i%4))
			}
		})
	}
	f()
	stop()
	users.Wait()
	u.settle()
}

func (u *upgrade) settle() {
	for _, name := range upgradeNames {
		u.must(name, "await members 3 1m")
		u.awaitEntry(name)
		if u.ledger == node.RaftLedger {
			testkit.Await(u.t, name+" knows three voters", func() bool { return u.must(name, "status").Get("voters.#").Int() == 3 })
		}
	}
	u.must("larry", "await converged 1m")
}

// wantTeamwork checks that every node can use every gate and, under the CRDT, that each node's entries spread by gossip. The
// rest of the test would miss both problems, since it tolerates failed calls, and anti-entropy makes up for lost gossip.
func (u *upgrade) wantTeamwork() {
	u.must("gary", "rebalance")
	for _, name := range upgradeNames {
		u.must(name, "await gates 3 nodes 1m")
	}
	u.must("gary", "await converged 1m")
	for _, name := range upgradeNames {
		for gate := 1; gate <= 4; gate++ {
			u.must(name, fmt.Sprintf("gate %d enter VISITOR", gate))
			u.must(name, fmt.Sprintf("gate %d exit VISITOR", gate))
			u.must(name, "await converged 1m")
		}
		if u.ledger == node.RaftLedger {
			continue
		}
		// Anti-entropy may deliver an entry before gossip does, so retry with new entries until gossip wins.
		testkit.Await(u.t, "gossip brings an entry of "+name+" to both other nodes", func() bool {
			plate, err := u.enter(name, "track_entry PLATE 1")
			u.check(err)
			for _, other := range upgradeNames {
				u.must(other, "await vehicle "+plate+" 1m")
			}
			return u.must(name, "spread "+plate).Get(`nodes.#(way=="event")#|#`).Int() == 2
		})
	}
}

// wantLot checks that each node holds every confirmed vehicle and no refused one, and that its verdict is "kept".
func (u *upgrade) wantLot() {
	for _, name := range upgradeNames {
		isInside := make(map[string]bool)
		for _, plate := range u.must(name, "read").Get("vehicles.#.plate").Array() {
			isInside[plate.Str] = true
		}
		for plate, answer := range u.answers {
			isCertain := answer == nil || lot.CodeOf(answer) != lot.Unknown
			if isCertain && isInside[plate] != (answer == nil) {
				u.t.Errorf("%s has %s: %t, but its entry has ended with the error %v", name, plate, isInside[plate], answer)
			}
			delete(isInside, plate)
		}
		if len(isInside) > 0 {
			u.t.Errorf("%s also has %v", name, isInside)
		}
		// Poll, because just after a restart a gate may still be moving, which makes the verdict inconclusive.
		var verdict gjson.Result
		testkit.Poll(testkit.Patience, func() bool {
			verdict = u.must(name, "verdict")
			return verdict.Get("outcome").Str != "inconclusive"
		})
		if verdict.Get("outcome").Str != "kept" {
			u.t.Errorf("asking %s for a verdict: got %s, want the outcome \"kept\"", name, verdict)
		}
	}
	u.t.Logf("the lot fits %d answers", len(u.answers))
}
