package repl

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"parking/lot"
	"parking/node/lab/fault"
)

// checkOnlyFault checks that a single fault is active, and that it has the given description and links.
func checkOnlyFault(t *testing.T, at *terminal, after, what, links string) {
	t.Helper()
	faults, err := at.node.Faults(t.Context())
	if err != nil || len(faults) != 1 {
		t.Fatalf("listing the faults after %q: got %+v and %v, want one fault", after, faults, err)
	}
	if got := faults[0].What; got != what {
		t.Errorf("the fault's description after %q: got %q, want %q", after, got, what)
	}
	if got := fmt.Sprint(slices.SortedFunc(maps.Keys(faults[0].Links), fault.Link.Compare)); got != "["+links+"]" {
		t.Errorf("the fault's links after %q: got %s, want [%s]", after, got, links)
	}
}

func (l *testCluster) startABC() (a, b, c *terminal) {
	a, b, c = l.start("a"), l.start("b"), l.start("c")
	a.mustExec("await members 3")
	return a, b, c
}

func TestLinkWithWildcardIsOneFault(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		a, _, _ := l.startABC()
		for _, test := range []struct{ line, links string }{
			{"link * delay 40ms", "a>b a>c b>a b>c c>a c>b"},
			{"link *>* dup 5%", "a>b a>c b>a b>c c>a c>b"},
			{"link b>* cut", "b>a b>c"},
			{"link *>b drop 10% --keep", "a>b c>b"},
			{"link b<>* drop pushes", "a>b b>a b>c c>b"},
			{"link *<>b cut", "a>b b>a b>c c>b"},
		} {
			a.mustExec(test.line)

			checkOnlyFault(t, a, test.line, test.line, test.links)
			a.mustExec("heal")
		}
	})
}

func TestWildcardMeansCurrentMembers(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		a := l.start("a")
		for _, line := range []string{"link * cut", "link a>* cut"} {
			a.mustFail(line, lot.Usage, "a is the only running node, so it has no links; start another node")
		}
		a.mustFail("link bob>* cut", lot.Unreachable, `unknown node bob; type "members" to list nodes`)

		l.start("b")
		a.mustExec("await members 2")
		a.mustExec("isolate b")
		a.mustExec("await members 1")
		a.mustExec("link *>a dup 5%") // b has failed in a's view, but is still running
		a.mustExec("heal a>b")
		l.start("c")

		faults, err := a.node.Faults(t.Context())
		if err != nil || len(faults) != 2 {
			t.Fatalf("listing the faults: got %+v and %v, want two faults", faults, err)
		}
		if got, want := fmt.Sprint(faults[1].Links), "map[b>a:dup 5%]"; got != want {
			t.Errorf("the links of *>a, typed while b was cut off and before c started: got %s, want %s", got, want)
		}
	})
}

func TestHealWithWildcard(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		a, b, _ := l.startABC()
		for _, test := range []struct{ line, what, links string }{
			{"heal b>*", "link * dup 5%, now only 4 links", "a>b a>c c>a c>b"},
			{"heal *>b", "link * dup 5%, now only 4 links", "a>c b>a b>c c>a"},
			{"heal b<>*", "link a<>c dup 5%", "a>c c>a"},
			{"heal a>b", "link * dup 5%, now only 5 links", "a>c b>a b>c c>a c>b"},
		} {
			a.mustExec("link * dup 5%")

			b.mustExec(test.line)

			checkOnlyFault(t, a, test.line, test.what, test.links)
			a.mustExec("heal")
		}

		a.mustExec("link * dup 5%")
		a.mustExec("clock b +5m")
		checkEqual(t, "heal *", b.mustExec("heal *"), "ok   6 links healed, and the nodes see each other\n")
		checkOnlyFault(t, a, "heal *", "clock b +5m", "")
	})
}

func TestCompletionOffersWildcard(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		a, _, _ := l.startABC()
		for before, want := range map[string]string{
			"link ":    "a>|a<>|b>|b<>|c>|c<>|*",
			"link a<>": "a<>b|a<>c|a<>*",
			"link *>":  "*>a|*>b|*>c",
			"heal b>":  "b>a|b>c|b>*",
		} {
			got := strings.Join(suggestionTexts(a.Complete(t.Context(), before)), "|")

			checkEqual(t, "completing "+before, got, want)
		}
	})
}
