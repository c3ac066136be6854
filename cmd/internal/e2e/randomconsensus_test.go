//go:build long

package e2e

import (
	"context"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"parking/cmd/internal/process"
	"parking/node/testkit"
	"parking/repl"
)

var consensusRounds = flag.Int("rounds", 1, "let TestRandomConsensus, TestRandomCrashes and TestBootstrap run this many clusters")

// The Raft ledger must be linearizable. In each round, 16 users move vehicles in and out on three nodes while nodes are
// paused, isolated, slowed or killed. "verdict" then checks the recorded history.
func TestRandomConsensus(t *testing.T) {
	runClusters(t, []string{"larry", "gary", "harry"}, nil, useAndDisturb)
}

// Five Raft nodes that start simultaneously must bootstrap a single group.
func TestBootstrap(t *testing.T) {
	runClusters(t, []string{"larry", "gary", "harry", "moe", "curly"}, nil, func(t *testing.T, ctx context.Context, _ *rand.Rand, _ *process.Group, nodes []*process.Node) {
		for _, n := range nodes {
			mustExec(t, ctx, n, "await members 5")
			mustExec(t, ctx, n, "track_entry "+n.Name+" 1")
		}
		for _, n := range nodes {
			if text := mustExec(t, ctx, n, "spaces"); !strings.Contains(text, "5 taken") {
				t.Errorf("%s> spaces: %s", n.Name, text)
			}
		}
	})
}

// With --data, both ledgers must keep their guarantees across crashes. While 16 users move vehicles in and out, some or
// all of the three nodes are killed simultaneously and restarted. "verdict" then checks the whole history, including
// what happened before the crashes.
func TestRandomCrashes(t *testing.T) {
	t.Parallel()
	for _, ledger := range []string{"crdt", "raft"} {
		t.Run(ledger, func(t *testing.T) {
			runClusters(t, []string{"larry", "gary", "harry"}, []string{"--data", "lots", "--ledger", ledger}, useAndCrash)
		})
	}
}

func useAndCrash(t *testing.T, ctx context.Context, r *rand.Rand, group *process.Group, nodes []*process.Node) {
	for crash := range 3 {
		busy, stop := context.WithCancel(ctx)
		var users sync.WaitGroup
		for i := range 16 {
			n := group.Find(nodes[i%len(nodes)].Name)
			seed := r.Uint64()
			users.Go(func() { useNode(busy, seed, n) })
		}
		time.Sleep(time.Duration(r.Int64N(int64(1500 * time.Millisecond))))
		killed := group.Running()
		r.Shuffle(len(killed), func(i, j int) { killed[i], killed[j] = killed[j], killed[i] })
		if crash > 0 {
			killed = killed[:1+r.IntN(len(killed))]
		}
		for _, n := range killed {
			_ = syscall.Kill(n.PID(), syscall.SIGKILL) // n.Signal would close the users' connections first
		}
		stop()
		for _, n := range killed {
			if err := group.Restart(ctx, n.Name); err != nil {
				t.Fatal(err)
			}
		}
		users.Wait()
	}
	wantKept(t, ctx, group.Find(nodes[0].Name))
}

// wantKept heals the cluster, waits for its three nodes to converge, and fails the test unless the verdict is "kept".
func wantKept(t *testing.T, ctx context.Context, judge *process.Node) {
	for _, line := range []string{"heal", "await members 3", "await converged", "read"} {
		mustExec(t, ctx, judge, line)
	}
	if text := mustExec(t, ctx, judge, "verdict"); !strings.HasPrefix(text, "kept: ") {
		t.Errorf("the verdict is\n%s", text)
	} else {
		t.Log(text)
	}
}

// A round runs a workload on one freshly started cluster.
type round func(t *testing.T, ctx context.Context, r *rand.Rand, group *process.Group, nodes []*process.Node)

// runClusters calls play once per round (see -rounds), each time on a new cluster, a few in parallel. The ledger is
// Raft unless flags override it.
func runClusters(t *testing.T, names, flags []string, play round) {
	t.Parallel()
	first := testkit.Seed(t)
	for i := range uint64(*consensusRounds) {
		t.Run(fmt.Sprint("PARKING_TEST_SEED=", first+i), func(t *testing.T) {
			playInParallel(t)
			group := openGroup(t, parking, "raft")
			ctx, cancel := context.WithTimeout(t.Context(), 2*testkit.Patience)
			defer cancel()
			nodes, err := group.Start(ctx, names, append([]string{"--spaces", "6"}, flags...))
			if err != nil {
				t.Fatal(err)
			}
			play(t, ctx, rand.New(rand.NewPCG(first+i, 0)), group, nodes)
		})
	}
}

func openGroup(t *testing.T, program, ledger string) *process.Group {
	t.Helper()
	group, err := process.Open(process.Config{Exe: program, Env: testkit.Env(t), Temp: testkit.ShortDir(t), Ledger: ledger})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { group.Close(context.Background(), 10*time.Second) })
	return group
}

func useAndDisturb(t *testing.T, ctx context.Context, r *rand.Rand, group *process.Group, nodes []*process.Node) {
	busy, stop := context.WithCancel(ctx)
	var users sync.WaitGroup
	for i := range 16 {
		seed := r.Uint64()
		users.Go(func() { useNode(busy, seed, nodes[i%len(nodes)]) })
	}
	killed := disturbNodes(t, ctx, r, nodes)
	stop()
	users.Wait()

	if err := group.Restart(ctx, killed.Name); err != nil {
		t.Fatal(err)
	}
	wantKept(t, ctx, group.Find(nodes[0].Name))
}

func useNode(ctx context.Context, seed uint64, n *process.Node) {
	r := rand.New(rand.NewPCG(seed, 0))
	for ctx.Err() == nil {
		plate, gate := 1+r.IntN(10), 1+r.IntN(4)
		line := []string{
			fmt.Sprintf("track_entry CAR%d %d", plate, gate),
			fmt.Sprintf("track_exit CAR%d", plate),
			fmt.Sprintf("gate %d enter CAR%d", gate, plate),
			fmt.Sprintf("gate %d exit CAR%d", gate, plate),
		}[r.IntN(4)]
		// Don't cancel a command in flight: let it run until it is answered or the node dies.
		_ = n.Client.Exec(context.WithoutCancel(ctx), repl.Parse(line), repl.Options{Format: repl.Table}, io.Discard, io.Discard)
		time.Sleep(time.Duration(r.IntN(40)) * time.Millisecond)
	}
}

// disturbNodes injects two temporary faults, then kills one node. Killing two nodes would lose quorum.
func disturbNodes(t *testing.T, ctx context.Context, r *rand.Rand, nodes []*process.Node) (killed *process.Node) {
	pause := func(most time.Duration) { time.Sleep(time.Duration(r.Int64N(int64(most)))) }
	for range 2 {
		pause(time.Second)
		n, other := nodes[r.IntN(3)], nodes[r.IntN(3)]
		switch r.IntN(3) {
		case 0: // freeze the node, possibly for so long that others take over its gates
			_ = n.Signal(syscall.SIGSTOP)
			pause(4 * time.Second)
			_ = n.Signal(syscall.SIGCONT)
		case 1:
			mustExec(t, ctx, n, "isolate "+other.Name)
			pause(3 * time.Second)
			mustExec(t, ctx, n, "heal")
		case 2:
			mustExec(t, ctx, n, "link "+nodes[0].Name+">"+nodes[1].Name+" delay 300ms")
			pause(3 * time.Second)
			mustExec(t, ctx, n, "heal")
		}
	}
	pause(time.Second)
	killed = nodes[r.IntN(3)]
	if err := killed.Signal(syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	pause(time.Second)
	return killed
}

func mustExec(t *testing.T, ctx context.Context, n *process.Node, line string) string {
	t.Helper()
	var answer strings.Builder
	if err := n.Client.Exec(ctx, repl.Parse(line), repl.Options{Format: repl.Table}, &answer, io.Discard); err != nil {
		t.Fatalf("running %q on %s: got %v, want success; output:\n%s", line, n.Name, err, answer.String())
	}
	return answer.String()
}
