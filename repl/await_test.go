package repl

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"parking/lot"
	"parking/node"
)

func TestAwaitSeparatesConditionAndDuration(t *testing.T) {
	for line, want := range map[string]struct {
		condition string
		within    time.Duration
	}{
		`await converged`:                {"converged", 10 * time.Second},
		`await converged 5s`:             {"converged", 5 * time.Second},
		`await converged 1d12h`:          {"converged", 36 * time.Hour},
		`await vehicle 3d`:               {"vehicle 3d", 10 * time.Second},
		`await no vehicle A 3d`:          {"no vehicle A", 72 * time.Hour},
		`await members 3`:                {"members 3", 10 * time.Second},
		`await members 3 1m30s`:          {"members 3", 90 * time.Second},
		`await gates 2 nodes 2s`:         {"gates 2 nodes", 2 * time.Second},
		`await gates`:                    {"gates", 10 * time.Second},
		`await gates 5s`:                 {"gates", 5 * time.Second},
		`await vehicle "2s"`:             {"vehicle 2s", 10 * time.Second},
		`await vehicle '2s' 3s`:          {"vehicle 2s", 3 * time.Second},
		`await no vehicle "1h"`:          {"no vehicle 1h", 10 * time.Second},
		`await no vehicle "ABC 1" 100ms`: {"no vehicle ABC 1", 100 * time.Millisecond},
	} {
		w, err := parse(line)
		if err != nil {
			t.Fatal(err)
		}
		args, within, err := w.splitTimeout()
		if got := strings.Join(args, " "); err != nil || got != want.condition || within != want.within {
			t.Errorf("%s: %s within %v, %v", line, got, within, err)
		}
	}
}

func TestAwaitRefusesUnknownConditions(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry")
		const known = "converged, converged N nodes, members N, gates N nodes, vehicle PLATE, no vehicle PLATE"
		for line, want := range map[string]string{
			`await`:                  `missing argument: await CONDITION [DURATION]; for example: await members 3 5s`,
			`await sunshine`:         `unknown condition "sunshine"; expected one of: ` + known,
			`await sunshine 2s`:      `unknown condition "sunshine"; expected one of: ` + known,
			`await convergd 5s`:      `unknown condition "convergd"; did you mean "converged"?`,
			`await converged 5`:      `"await converged" takes a duration such as 5s or 2m after it, not "5"; to count nodes, type "await converged 5 nodes"`,
			`await members 2 1y`:     `"await members 2" takes a duration such as 5s or 2m after it, not "1y"`,
			`await gates 2 nodes 1y`: `"await gates 2 nodes" takes a duration such as 5s or 2m after it, not "1y"`,
			`await gates 2`:          `"await gates" takes a duration such as 5s or 2m after it, not "2"; to count nodes, type "await gates 2 nodes"`,
			`await members 0`:        `the number of members must be 1 or more, not 0`,
			`await members 5s`:       `the number of members must be a number, not "5s"`,
			`await members`:          `missing argument: await members N`,
			`await no vehicle`:       `missing argument: await no vehicle PLATE`,
			`await members many`:     `the number of members must be a number, not "many"`,
			`await gates 2 cars`:     `unknown condition "gates 2 cars"; expected one of: ` + known,
			`await vehicle 2s`:       `2s alone is a duration; quote a plate that looks like one: "2s"`,
			`await no vehicle 2s`:    `2s alone is a duration; quote a plate that looks like one: "2s"`,
			`await 2s`:               `2s is a duration; write a condition before it, as in "await converged 2s"`,
			`await vehicle ABC 123`:  `unknown condition "vehicle ABC 123"; it takes one plate, in quotes if it has spaces, and a duration: await vehicle "ABC 123" 5s`,
			`await vehicle "A B" 1y`: `unknown condition "vehicle A B 1y"; it takes one plate, in quotes if it has spaces, and a duration: await vehicle "ABC 123" 5s`,
			`await vehicle ""`:       "the plate is empty; use 1 to 16 printable characters",
			`await no vehicle A B 1`: "too many arguments: await CONDITION [DURATION]; " +
				`quote a plate that contains spaces, as in "ABC 123"`,
		} {
			larry.mustFail(line, lot.Usage, want)
		}
	})
}

func TestAwaitTimesOut(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry")
		larry.mustExec("track_entry X 1")
		for line, want := range map[string]string{
			`await members 2 100ms`:           "timed out after 100ms waiting for members 2; alive: 1 (larry)",
			`await gates 2 nodes 100ms`:       "timed out after 100ms waiting for gates 2 nodes; larry runs 4",
			`await vehicle "ABC 123" 1s`:      "timed out after 1s waiting for vehicle ABC 123; ABC 123 is not in the lot on larry",
			`await no vehicle X 1s`:           "timed out after 1s waiting for no vehicle X; X is in the lot on larry",
			`await no vehicle X 0s`:           "timed out after 0s waiting for no vehicle X; X is in the lot on larry",
			`await members 2`:                 "timed out after 10s waiting for members 2; alive: 1 (larry)",
			`await members 2 0s`:              "timed out after 0s waiting for members 2; alive: 1 (larry)",
			`await vehicle "2s" 10ms`:         "timed out after 10ms waiting for vehicle 2s; 2s is not in the lot on larry",
			`await gates 1 node 1s # is so`:   "",
			`await gates`:                     "",
			`await vehicle X 1s`:              "",
			`await no vehicle "not there" 1s`: "",
			`await converged`:                 "",
		} {
			if want != "" {
				larry.mustFail(line, lot.Timeout, want)
			} else if got := larry.mustExec(line); !strings.HasPrefix(got, "ok   after 0s") {
				t.Errorf(`running %q when the condition already holds: got %q, want prefix "ok   after 0s"`, line, got)
			}
		}
	})
}

func TestAwaitReturnsSoonAfterTheConditionHolds(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry, gary := l.start("larry"), l.start("gary")
		larry.mustExec("await members 2")
		go func() {
			time.Sleep(3 * time.Second)
			_, _, _ = gary.exec("track_entry X 1")
			time.Sleep(3 * time.Second)
			gary.crash()
		}()
		begin := time.Now()
		larry.mustExec("await vehicle X")
		if took := time.Since(begin); took < 3*time.Second || took > 3500*time.Millisecond {
			t.Errorf("the vehicle was seen after %v", took)
		}
		larry.mustExec("await members 1")
		if took := time.Since(begin); took < 6*time.Second || took > 9*time.Second {
			t.Errorf("the crash was seen after %v", took)
		}
		larry.mustExec("await gates 1 node 2s")
	})
}

func TestAwaitConvergedTimesOutIfANodeDoesNotAnswer(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry, gary := l.start("larry"), l.start("gary")
		larry.mustExec("await members 2")
		l.Net.Cut(larry.host, gary.host)
		larry.mustExec("track_entry X 1")
		begin := time.Now()
		larry.mustFail("await converged 300ms", lot.Timeout, "timed out after 300ms waiting for converged; no answer from gary")
		if took := time.Since(begin); took > 400*time.Millisecond {
			t.Errorf("it took %v", took)
		}
	})
}

// While it waits, "await" must tell a user at a terminal why the condition doesn't hold yet. Piped or JSON output must
// not include that note.
func TestAwaitShowsTheStateOnAScreen(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry")
		for _, opt := range []Options{{Format: Table}, {Format: Table, Width: 60}, {Format: JSON, Width: 60}} {
			var out, remarks strings.Builder
			err := larry.Exec(t.Context(), Parse("await members 2 5s"), opt, &out, &remarks)
			if err == nil || lot.CodeOf(err) != lot.Timeout {
				t.Errorf("awaiting 2 members on a lone node with options %+v: got error %v, want code %q", opt, err, lot.Timeout)
			}
			want := ""
			if opt.Width > 0 && opt.Format == Table {
				want = "not yet: alive: 1 (larry); waiting up to 5s (Ctrl-C\n  cancels)\n"
			}
			checkEqual(t, fmt.Sprintf("%+v", opt), remarks.String(), want)
			checkEqual(t, "answer", out.String(), "")
			remarks.Reset()
			if err := larry.Exec(t.Context(), Parse("await members 1"), opt, &out, &remarks); err != nil {
				t.Error(err)
			}
			checkEqual(t, "held at once", remarks.String(), "")
		}
	})
}

func TestAwaitConvergedNamesNodes(t *testing.T) {
	times := regexp.MustCompile(`[0-9.]+m?s\b`)
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry")
		checkEqual(t, "alone", times.ReplaceAllString(larry.mustExec("await converged"), "T"), "ok   after T; no other node is alive\n")
		l.start("gary")
		l.start("harry")
		larry.mustExec("await members 3")
		checkEqual(t, "together", times.ReplaceAllString(larry.mustExec("await converged"), "T"), "ok   after T; same on gary harry\n")
		larry.mustExec("isolate gary")
		larry.mustExec("await members 2 30s")
		const state = "same on harry; not compared, because they failed: gary"
		checkEqual(t, "after a cut", times.ReplaceAllString(larry.mustExec("await converged"), "T"), "ok   after T; "+state+"\n")
		checkEqual(t, "as JSON", larry.json().mustExec("await converged"), `{"ok":true,"state":"`+state+`"}`+"\n")
	})
}

func TestAwaitConvergedCountsNodes(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry, gary := startPartitioned(l)
		larry.mustExec("await converged")
		larry.mustExec("await converged 1 node")
		larry.mustFail("await converged 2 nodes 1s", lot.Timeout, "timed out after 1s waiting for converged 2 nodes; alive: 1 (larry)")
		larry.mustFail("await converged 0 nodes", lot.Usage, "the number of nodes must be 1 or more, not 0")

		gary.mustExec("track_entry LATE 1")
		larry.mustExec("heal")
		larry.mustExec("await converged 2 nodes")
		larry.mustExec("await vehicle LATE 0s")
		larry.mustFail("await converged 1 node", lot.Timeout, "timed out after 10s waiting for converged 1 node; alive: 2 (gary larry)")

		larry.mustExec("isolate gary") // gary stops answering, but briefly still counts as alive
		larry.mustFail("await converged 2 nodes 50ms", lot.Timeout,
			"timed out after 50ms waiting for converged 2 nodes; no answer from gary")
	})
}

// Right after an owner is lost, the others still list it. Plain "await gates" must wait for the takeover all the same.
func TestAwaitGatesOutlastsAStaleView(t *testing.T) {
	faults := map[string]func(larry, gary *terminal){
		"crash":       func(larry, _ *terminal) { larry.crash() },
		"isolation":   func(_, gary *terminal) { gary.mustExec("isolate larry") },
		"one-way cut": func(_, gary *terminal) { gary.mustExec("link larry>gary cut"); gary.mustExec("link larry>harry cut") },
	}
	for _, ledger := range []string{node.Ledger, node.RaftLedger} {
		for name, lose := range faults {
			t.Run(ledger+"/"+name, func(t *testing.T) {
				withCluster(t, func(t *testing.T, l *testCluster) {
					useLedger := func(c *node.Config) { c.Ledger = ledger }
					larry, gary, harry := l.start("larry", useLedger), l.start("gary", useLedger), l.start("harry", useLedger)
					AwaitVotes(t.Context(), larry, gary, harry)
					gary.mustExec("await converged 3 nodes")
					gary.mustExec("await gates")
					gary.mustExec("rebalance")
					gary.mustExec("await gates 3 nodes")

					lose(larry, gary)
					gary.mustExec("await gates 30s")

					for _, g := range gary.node.GateStates() {
						if len(g.Owners) != 1 || g.Owners[0] == "larry" {
							t.Errorf(`after "await gates": gate %d has the owners %q, want gary or harry`, g.Gate, g.Owners)
						}
					}
				})
			})
		}
	}
}

func TestAwaitGatesAsksOwnersConcurrently(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		a, _, _ := l.startABC()
		a.mustExec("await gates")
		a.mustExec("rebalance")
		a.mustExec("await gates 3 nodes")
		a.mustExec("await gates")

		a.mustExec("link * delay 200ms")

		a.mustExec("await gates 600ms") // enough for one round trip, but not for two
	})
}

func TestAwaitGatesReportsASilentOwner(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		l.start("larry")
		gary := l.start("gary")
		gary.mustExec("await gates")

		gary.mustExec("isolate larry")

		gary.mustFail("await gates 100ms", lot.Timeout,
			"timed out after 100ms waiting for gates; larry owns gates 1 2 3 4, but has not answered")
	})
}

// An owner that answers may have stopped a gate, as it does during a handover.
func TestAwaitGatesAsksWhatTheOwnerRuns(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry, gary := l.start("larry"), l.start("gary")
		gary.mustExec("await gates")

		larry.node.Controller.Hold()
		defer larry.node.Controller.Release()
		larry.node.Controller.Stop(2)

		gary.mustFail("await gates 1s", lot.Timeout,
			"timed out after 1s waiting for gates; gary and larry disagree on which gates larry runs")
		larry.mustFail("await gates 1s", lot.Timeout, "timed out after 1s waiting for gates; gate 2 is orphaned")
	})
}
