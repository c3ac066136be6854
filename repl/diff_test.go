package repl

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"
	"time"

	"parking/lot"
)

var (
	digests      = regexp.MustCompile(`[0-9a-f]{4} [0-9a-f]{4}\b`)
	incarnations = regexp.MustCompile(`/[0-9a-f]{4}\b`)
	viaPull      = regexp.MustCompile(`\bpull\b`) // masked, since a change may arrive by pull or push after a heal
	gaps         = regexp.MustCompile(` {2,}`)
)

// startPartitioned starts two nodes, parks ABC 123 and cuts the nodes off from each other. It waits until each has
// marked the other as failed, and then until the next whole minute.
func startPartitioned(l *testCluster) (larry, gary *terminal) {
	larry, gary = l.start("larry"), l.start("gary")
	larry.mustExec(`track_entry "ABC 123" 1`)
	larry.mustExec("await converged")
	gary.mustExec("await converged")
	larry.mustExec("partition larry | gary")
	larry.mustExec("await members 1 30s")
	gary.mustExec("await members 1 30s")
	gary.mustExec("await gates 1 nodes")
	time.Sleep(2 * time.Second)
	waitForMinute()
	return larry, gary
}

func TestDiff(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry, gary := startPartitioned(l)
		larry.mustExec("track_entry LARRYS 2")
		time.Sleep(time.Second)
		gary.mustExec(`track_exit "ABC 123"`)
		gary.mustExec("set spaces 7")
		checkEqual(t, "diff", digests.ReplaceAllString(larry.mustExec("diff gary"), "X"), strings.Join([]string{
			"digest X here   X on gary",
			" +   LARRYS     entered by gate 2 on larry 00:01:00  only here",
			" -   ABC 123    left on gary 00:01:01  only on gary",
			" -   spaces 7   set on gary 00:01:01  only on gary",
			" and 4 changes to the owners and counters of gates, only on gary",
			"",
		}, "\n"))
		got := regexp.MustCompile(`[0-9a-f]{32}`).ReplaceAllString(gary.json().mustExec("diff larry"), "X")
		checkEqual(t, "as JSON", got, `{"node":"larry","same":false,"digest":"X","digest_there":"X","here":[`+
			`{"plate":"ABC 123","kind":"exit","gate":0,"node":"gary","at":"2000-01-01T00:01:01.000000000Z","setting":""},`+
			`{"plate":"","kind":"set","gate":0,"node":"gary","at":"2000-01-01T00:01:01.000000000Z","setting":"spaces 7"}],"there":[`+
			`{"plate":"LARRYS","kind":"entry","gate":2,"node":"larry","at":"2000-01-01T00:01:00.000000000Z","setting":""}],`+
			`"more_here":0,"more_there":0,"gates_here":4,"gates_there":0,"complete":true}`+"\n")
		for range 25 {
			time.Sleep(time.Second)
			larry.mustExec("track_exit LARRYS")
			larry.mustExec("track_entry LARRYS 1")
		}
		if got := larry.mustExec("diff gary"); strings.Count(got, "only here") != 21 || !strings.Contains(got, "\n and 31 more only here\n") {
			t.Errorf("many:\n%s", got)
		}
		larry.mustExec("heal")
		larry.mustExec("await converged")
		gary.mustExec("await converged")
		checkEqual(t, "healed", digests.ReplaceAllString(larry.mustExec("diff gary"), "X"), "same: digest X on both\n")
		var same struct{ Same bool }
		if got := larry.json().mustExec("diff gary"); json.Unmarshal([]byte(got), &same) != nil || !same.Same || !strings.Contains(got, `"here":[],"there":[]`) {
			t.Errorf("healed: %s", got)
		}
		larry.mustFail("diff moe", lot.Unreachable, `unknown node moe; type "members" to list nodes`)
		larry.mustFail("diff larry", lot.Usage, `larry is this node; choose another ("members" lists them)`)
		larry.mustFail("diff", lot.Usage, "missing argument: diff NODE; for example: diff gary")
	})
}

func TestDiffAtNodeThatIsAhead(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry, _ := l.start("larry"), l.start("gary")
		larry.mustExec("await converged 2 nodes")
		larry.mustExec("isolate gary")
		larry.mustExec("track_entry A 1")
		larry.mustExec("track_exit A")
		if got := larry.mustExec("diff gary"); strings.Count(got, "only here") != 2 || strings.Contains(got, "reach back") {
			t.Errorf("got:\n%s", got)
		}
	})
}
