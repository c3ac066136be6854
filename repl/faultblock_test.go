package repl

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/jedib0t/go-pretty/v6/text"

	"parking/node/lab/fault"
)

func TestFaultsListsSidesOfClass(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		alice := l.startAll(strings.Fields("alice bob carol dave erin frank grace heidi ivan judy mallory niaj"))[0]
		waitForMinute()
		alice.mustExec("partition alice carol erin grace ivan | bob dave frank heidi judy --keep")

		checkEqual(t, "faults in 80 columns", execOnScreen(*alice, 80, "faults"), ` FAULT   partition --keep
 SIDE    mallory niaj
 SIDE    alice carol erin grace ivan
 SIDE    bob dave frank heidi judy
 ON      alice bob carol dave erin frank grace heidi ivan judy mallory niaj
 SINCE   00:01:00  0s
 BY      alice
`)
		piped := alice.mustExec("faults")
		if want := " partition alice and 4 more | bob and 4 more | mallory niaj --keep   alice bob "; !strings.Contains(piped, want) {
			t.Errorf("faults in a pipe: got\n%s\nwant a row with %q", piped, want)
		}
		checkEqual(t, "faults on a screen that just fits", execOnScreen(*alice, text.LongestLineLen(piped), "faults"), piped)
	})
}

func TestFaultsWithLongestNames(t *testing.T) {
	const prefix = "parking-staging-eu-central-one-" // abbreviated to "#" in the test cases
	details := regexp.MustCompile(` ON .*? BY #0`)
	for _, c := range []struct {
		name     string
		nodes    int
		commands string
		want     string
	}{
		{"truncated description", 10, "partition #0 #1 | #2 #3 | #4 #5 | #6 #7 --keep",
			"FAULT partition --keep SIDE #0 #1 SIDE #2 #3 SIDE #4 #5 SIDE #6 #7 SIDE #8 #9"},
		{"several faults", 4, "isolate #3; partition #0 #2; link #0<>#2 cut",
			"FAULT isolate SIDE #3 SIDE #0 #1 #2 FAULT partition SIDE #0 #2 SIDE #1 #3 FAULT link #0<>#2 cut"},
		{"one direction healed", 3, "isolate #2; heal #2>#0",
			"FAULT isolate, partly healed CUT from #2 to #1 CUT from #0 #1 to #2"},
		{"a healed node connects the sides", 4, "partition #0 #1; heal #1",
			"FAULT partition, partly healed CUT from #0 to #2 #3 CUT from #2 #3 to #0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			withCluster(t, func(t *testing.T, l *testCluster) {
				first := l.startAll(podNames(c.nodes, 32))[0]
				for line := range strings.SplitSeq(c.commands, "; ") {
					first.mustExec(strings.ReplaceAll(line, "#", prefix))
				}

				words := strings.Fields(execOnScreen(*first, 80, "faults"))

				got := strings.ReplaceAll(strings.Join(words, " "), prefix, "#")
				checkEqual(t, "faults after "+c.commands, details.ReplaceAllString(got, ""), c.want)
			})
		})
	}
}

// Through the Go API, any set of cuts can be labelled a partition. If they don't split the nodes into sides, "faults"
// must list the individual cuts.
func TestOneWayCutHasNoSides(t *testing.T) {
	var f fault.ActiveFault
	f.Links = map[fault.Link]fault.Effect{{From: "a", To: "b"}: {Cut: true}}

	got := slices.Concat(new(call).partitionRows("partition", f)...)

	if want := []string{"FAULT", "partition", "CUT", "from a", "", "to b"}; !slices.Equal(got, want) {
		t.Errorf("describing the cut a>b: got %q, want %q", got, want)
	}
}

func TestFaultsListsSidesOfProgramsPartition(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry")
		l.start("gary")
		larry.mustExec("await members 2")
		if _, err := larry.node.Partition(t.Context(), [][]string{{"gary"}}, "rack failure"); err != nil {
			t.Fatalf("partitioning: %v", err)
		}
		larry.opt.Width = 40

		got := larry.mustExec("faults")

		if want := " FAULT   rack failure\n SIDE    gary\n SIDE    larry\n"; !strings.HasPrefix(got, want) {
			t.Errorf("faults in 40 columns: got\n%s\nwant it to start with\n%s", got, want)
		}
	})
}

func TestFaultsListsSidesOnceBridgeIsGone(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry")
		l.start("gary")
		harry := l.start("harry")
		larry.mustExec("await members 3")
		larry.mustExec("partition larry")
		larry.mustExec("heal harry")
		harry.crash()
		larry.mustExec("await members 1")
		larry.opt.Width = 40

		got := larry.mustExec("faults")

		if want := " SIDE    gary\n SIDE    larry\n"; !strings.Contains(got, want) {
			t.Errorf("faults after the only healed node is gone: got\n%s\nwant it to contain\n%s", got, want)
		}
	})
}
