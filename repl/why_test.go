package repl

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"parking/lot"
)

func TestWhy(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry, gary := startPartitioned(l)
		gary.mustExec(`track_exit "ABC 123"`)
		larry.mustExec("track_entry TWICE 3")
		time.Sleep(1500 * time.Millisecond)
		gary.mustExec("track_entry TWICE 2")
		larry.mustExec("heal")
		larry.mustExec("await converged")
		gary.mustExec("await converged")
		show := func(a *terminal, line string) string {
			return gaps.ReplaceAllString(viaPull.ReplaceAllString(incarnations.ReplaceAllString(a.mustExec(line), "/X"), "event"), "  ")
		}
		checkEqual(t, "a conflict", show(gary, "why TWICE"), strings.Join([]string{
			"TWICE is in the lot on gary",
			" NODE  SEQ  CLOCK  WAY  WHAT",
			" larry/X  8  00:01:00.000  event  entry by gate 3, conflict: in the lot too",
			" gary/X  6  00:01:01.500  own  entry by gate 2, live: the winner",
			"",
		}, "\n"))
		got := show(larry, `why "ABC 123"`)
		lines := strings.Split(got, "\n")
		if len(lines) != 5 || lines[0] != "ABC 123 is not in the lot on larry" ||
			!strings.HasSuffix(lines[2], "  own  entry by gate 1, superseded by gary/X 5") ||
			lines[3] != " gary/X  5  00:01:00.000  event  exit, supersedes larry/X 7" {
			t.Errorf("an exit:\n%s", got)
		}
		gary.mustExec("track_exit TWICE")
		got = regexp.MustCompile(`[0-9a-f]{16}`).ReplaceAllString(gary.json().mustExec("why TWICE"), "X")
		got = viaPull.ReplaceAllString(got, "event")
		exit := `{"node":"gary","incarnation":"X","seq":7}`
		if !strings.HasPrefix(got, `{"plate":"TWICE","in":false,"dots":[{"node":"larry","incarnation":"X","seq":8,"at":"2000-01-01T00:01:00.000000000Z",`+
			`"clock":"2000-01-01T00:01:00.000000000Z+0","kind":"entry","gate":3,"way":"event","state":"superseded","overtaken":false,"supersedes":[],"superseded_by":[`+exit+`]},`) ||
			!strings.HasSuffix(got, `"superseded_by":[]}],"complete":true}`+"\n") {
			t.Errorf("as JSON: %s", got)
		}
		larry.mustFail("why NONE", lot.Absent, `this node has no record of NONE; "read" lists the vehicles`)
		larry.mustFail(`why ""`, lot.Usage, "the plate is empty; use 1 to 16 printable characters")
	})
}

// If a change comes from a node whose clock was wrong, "why" must show that clock's time as well as the hybrid timestamp.
func TestWhyShowsAWrongClock(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry, gary := l.start("larry"), l.start("gary")
		larry.mustExec("clock gary -5m")
		waitForMinute()
		larry.mustExec("track_entry ABC 1")
		gary.mustExec("await vehicle ABC")
		gary.mustExec("track_exit ABC")
		got := incarnations.ReplaceAllString(gary.mustExec("why ABC"), "/X")
		if !strings.Contains(got, "   00:01:00.000+1   own     exit, supersedes larry/X ") || !strings.Contains(got, "; its node's clock said 1999-12-31 23:56:00\n") {
			t.Errorf("a clock five minutes behind:\n%s", got)
		}
	})
}
