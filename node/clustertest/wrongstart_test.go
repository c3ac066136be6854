package clustertest

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"parking/node"
	"parking/node/disk"
	"parking/node/nodetest/machine"
	"parking/node/testkit"
)

// mistakes holds ways to start a node with a wrong flag. It omits --cluster and --ledger, where a mistake prevents
// startup (see TestDirectoryRefusesWrongStart).
var mistakes = map[string]func(l *lab, name string) *testNode{
	"no data": func(l *lab, name string) *testNode { return l.start(name, func(c *node.Config) { c.Data = nil }) },
	"other data": func(l *lab, name string) *testNode {
		return l.start(name, func(c *node.Config) { c.Data = new(disk.Memory) })
	},
	"other name": func(l *lab, name string) *testNode { return l.start(name + "-2") },
}

// Restarting some or all nodes with a wrong flag, and then with the right one, must not lose the lot. The seed decides
// whether they restart together or one at a time, and whether the others are down meanwhile.
func TestCorrectedStartBringsLotBack(t *testing.T) {
	counts := []int{1, 2, 3}
	if testkit.Race || !testkit.Long {
		counts = []int{2}
	}
	for _, ledger := range []string{node.Ledger, node.RaftLedger} {
		for what, startWrong := range mistakes {
			for _, count := range counts {
				t.Run(fmt.Sprint(ledger, " ", what, " ", count), func(t *testing.T) {
					inLabs(t, 5, func(t *testing.T, l *lab) { playWrongStart(l.addDisks(ledger, 0), startWrong, count) })
				})
			}
		}
	}
}

func playWrongStart(d *disks, startWrong func(*lab, string) *testNode, count int) {
	names := []string{"larry", "gary", "harry"}
	mustEnter(d.t, d.startAll(names...)[0], "ABC 123")
	d.settled(time.Second)
	d.rand.Shuffle(len(names), func(i, k int) { names[i], names[k] = names[k], names[i] })
	running := []string{names[0], names[1], names[2]}
	restart := func(start func(name string) *testNode) {
		stopped := [][]string{nil, running[:count], running}[d.rand.IntN(3)]
		d.t.Logf("the user restarts %v, after stopping %v", running[:count], stopped)
		for _, name := range stopped {
			d.leave(name)
		}
		for i, name := range names[:max(count, len(stopped))] {
			if i >= len(stopped) {
				d.leave(running[i])
			}
			if i < count {
				running[i] = start(name).Name()
			} else {
				d.start(name)
			}
			time.Sleep(time.Duration(d.rand.Int64N(int64(2 * time.Second))))
		}
		time.Sleep(3 * time.Second)
	}
	restart(func(name string) *testNode { return startWrong(d.lab, name) })
	for _, n := range d.living() {
		if len(n.Result) > 0 {
			d.t.Fatalf("%s has ended: %v", n.Name(), n.Err())
		}
	}
	restart(func(name string) *testNode { return d.start(name) })
	d.settled(10 * time.Second)
	for _, n := range d.living() {
		wantVehicles(d.t, n, 1)
	}
}

// newNodeError returns the error from node.New for the given data directory, and fails the test if there is none.
func (l *lab) newNodeError(name string, data disk.FS, change func(*node.Config)) error {
	l.t.Helper()
	host, err := l.Net.Host("10.0.0.9", 7000)
	if err != nil {
		l.t.Fatal(err)
	}
	cfg := node.DefaultConfig()
	cfg.Name, cfg.Keys, cfg.Network, cfg.Data, cfg.Rand = name, machine.Keys(), host, data, rand.New(rand.NewPCG(l.seed, 9))
	change(&cfg)
	if _, err = node.New(cfg); err == nil {
		l.t.Fatalf("%s accepts its directory", name)
	}
	return err
}

// A node must refuse a data directory written with a different --cluster or --ledger, unless no user has ever changed
// the stored lot.
func TestDirectoryRefusesWrongStart(t *testing.T) {
	for flag, change := range map[string]func(*node.Config){
		"--cluster parking": func(c *node.Config) { c.Cluster = "garage" },
		"--ledger crdt":     func(c *node.Config) { c.Ledger = node.RaftLedger },
	} {
		t.Run(flag, func(t *testing.T) {
			inLab(t, func(t *testing.T, l *lab) {
				d := l.addDisks(node.Ledger, 0)
				for _, isWrong := range []bool{true, false, true} {
					if isWrong {
						d.start("larry", change)
					} else {
						d.start("larry")
					}
					d.leave("larry")
				}
				d.must(d.start("larry").SetSpaces(t.Context(), 7))
				d.leave("larry")
				wantError(t, d.newNodeError("larry", d.byName["larry"], change), "; pass "+flag)
				if total := d.start("larry").Spaces().Total; total != 7 {
					t.Errorf("the lot has %d spaces", total)
				}
			})
		})
	}
}

// A node must refuse to start from a copy of another voter's data directory, even if the user edits the name in the
// "format" file.
func TestCopyOfVoterIsRefused(t *testing.T) {
	for _, segmentSize := range []int{0, 100} { // without and with a snapshot
		t.Run(fmt.Sprint(segmentSize), func(t *testing.T) {
			inLab(t, func(t *testing.T, l *lab) {
				d := l.addDisks(node.RaftLedger, segmentSize)
				mustEnter(t, d.startAll("larry", "gary", "harry")[0], "ABC 123")
				d.settled(time.Second)
				for _, name := range []string{"mary", "harry"} { // an unused name, then another voter's name
					copied := d.byName["gary"].AfterKill()
					text, _ := copied.Read("format")
					f, _ := copied.Open("format")
					_, _ = f.WriteAt([]byte(strings.Replace(string(text), "gary", name, 1)), 0)
					wantError(t, d.newNodeError(name, copied, func(c *node.Config) { c.Ledger = node.RaftLedger }), "has the log of gary")
				}
			})
		})
	}
}

// Only larry still has the original lot, because the others lost their data directories and bootstrapped a new one. If
// nobody has changed the new lot, they must abandon it. Otherwise larry must exit and explain how to keep the original.
func TestOnlyCopyMeetsAnotherLot(t *testing.T) {
	for _, isChanged := range []bool{false, true} {
		t.Run(fmt.Sprint("changed=", isChanged), func(t *testing.T) {
			inLabs(t, 10, func(t *testing.T, l *lab) {
				d := l.addDisks(node.RaftLedger, 0)
				mustEnter(t, d.startAll("larry", "gary", "harry")[0], "ABC 123")
				d.endAll(d.cutPower, "larry", "gary", "harry")
				delete(d.byName, "gary")
				delete(d.byName, "harry")
				gary := d.startAll("gary", "harry")[0]
				if isChanged {
					mustEnter(t, gary, "OTHER")
					wantError(t, d.awaitEnd(d.launch("larry"), 10*time.Second), "both have been changed; to keep larry's lot")
					wantVehicles(t, gary, 1)
					return
				}
				larry := d.start("larry")
				d.eventually(10*time.Second, "the end of the empty lot", func() bool {
					return strings.HasPrefix(gary.Status().Group.Problem, "larry keeps the lot")
				})
				wantError(t, larry.CatchUp(t.Context()), `restart gary and harry with this lot's --data. If that data is lost, type "save`)
			})
		})
	}
}
