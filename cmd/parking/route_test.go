package main

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"testing"

	"parking/node/testkit"
)

// Kinds of entrance (ways to give a node commands; see entrance_test.go). They index the outcomes in routes.
const (
	terminal    = iota // prompts, scripts and sessions
	clusterPage        // pages for a whole cluster: the demo's and the in-browser simulation
	nodePage           // the live page that a single node serves
)

var entrances = []struct {
	name     string
	kind     int
	open     func(*testHost) seat
	quit     string // the outcome.fate to expect when larry is told to quit
	restarts bool   // whether "restart" can start a node from this entrance
}{
	{"own prompt", terminal, openOwnPrompt, "-larry", false},
	{"attach", terminal, openAttach, "", false},
	{"stay", terminal, openStay, "-larry -gary", true},
	{"-c", terminal, openScript("-c"), "", false},
	{"-f", terminal, openScript("-f"), "", false},
	{"stdin", terminal, openScript(""), "", false},
	{"source", terminal, openSource, "", false},
	{"session", terminal, openSession, "-larry", false},
	{"larry's page", nodePage, openPageOf("larry"), "", false},
	{"gary's page", nodePage, openPageOf("gary"), "", false},
	{"demo's page", clusterPage, openDemoPage, "-larry", true},
	{"tab", clusterPage, openTab, "-larry", true},
}

// An outcome is the expected result of a command line. The seen field is a pattern for its output, and fate lists the
// affected nodes: "-gary" if gary exits, "+gary" if it starts or restarts.
type outcome struct{ seen, fate string }

const asEntrance = "?" // a placeholder fate, replaced by each entrance's quit field

func everywhere(o outcome) [3]outcome { return [3]outcome{o, o, o} }

var (
	readByLarry = outcome{"crdt on larry", ""}
	readByGary  = outcome{"crdt on gary", ""}
	larryDies   = outcome{"larry dies", "-larry"}
	garyDies    = outcome{"gary dies", "-gary"}
	noSuchNode  = outcome{"moe does not run|moe is not running|no node named moe|unknown node moe", ""}
	deadNode    = outcome{"harry does not run|harry is not running|harry is down", ""}
	noAnswer    = outcome{"harry does not answer", ""}
	noQuit      = outcome{`"quit" works only at gary's own prompt`, ""}
	noTerminal  = outcome{"works only at a prompt", ""}
	startsAgain = "starts again|starts it|starts the node"
)

// routes lists lines to type at larry, with the expected outcome for each kind of entrance. FILE stands for a script
// containing "quit".
var routes = []struct {
	line     string
	outcomes [3]outcome
}{
	{"read", everywhere(readByLarry)},
	{"larry> read", everywhere(readByLarry)},
	{"gary> read", everywhere(readByGary)},
	{"moe> read", everywhere(noSuchNode)},
	{"harry> read", [3]outcome{deadNode, deadNode, noAnswer}},
	{"larry> gary> read", everywhere(readByGary)},
	{"gary> larry> read", everywhere(readByLarry)},

	{"moe> kill-node", everywhere(noSuchNode)},
	{"harry> kill-node", [3]outcome{deadNode, deadNode, noAnswer}},
	{"gary> kill-node", everywhere(garyDies)},
	{`gary> kill-node ""`, everywhere(garyDies)},
	{"larry> gary> kill-node", everywhere(garyDies)},
	{"gary> watch 50ms kill-node", [3]outcome{garyDies, noTerminal, noTerminal}},
	{"watch 50ms gary> kill-node", [3]outcome{garyDies, noTerminal, noTerminal}},
	{"gary> kill-node larry", everywhere(outcome{"", "-larry"})},
	{"larry> kill-node", everywhere(larryDies)},

	{"quit gary", everywhere(outcome{`"quit" takes none`, ""})},
	{"moe> quit", everywhere(noSuchNode)},
	{"harry> quit", [3]outcome{{deadNode.seen + "|works only at harry's", ""}, deadNode, noAnswer}},
	{"gary> watch quit", [3]outcome{noQuit, noTerminal, noTerminal}},
	{"gary> source FILE", [3]outcome{noQuit, noTerminal, noTerminal}},
	{"gary> quit", [3]outcome{noQuit, {"gary has left", "-gary"}, noTerminal}},
	{"larry> quit", everywhere(outcome{"", asEntrance})},

	{"moe> restart gary", everywhere(noSuchNode)},
	{"larry> restart gary", everywhere(outcome{startsAgain, "+gary"})},
	{"gary> restart harry", everywhere(outcome{startsAgain, "+harry"})},

	{"larry>", everywhere(outcome{})},
	{"moe>", everywhere(noSuchNode)},
	{"gary>", [3]outcome{{"this prompt is on gary now", ""}}},
}

// Whether a line comes from a prompt, a script or a web page, it must run on the node that the manual specifies, and
// never stop a node that the user didn't mean to stop.
func TestEveryEntrance(t *testing.T) {
	for _, e := range entrances {
		t.Run(e.name, func(t *testing.T) {
			shared, open := newHost(t), (*seat)(nil)
			for _, r := range routes {
				want := r.outcomes[e.kind]
				usesUp := want.fate != "" || e.name == "session"
				switch {
				case want.fate == asEntrance:
					want.fate = e.quit
				case strings.HasPrefix(want.fate, "+") && !e.restarts:
					want.fate, usesUp = "", e.name == "session"
				}
				if !usesUp && open == nil {
					open = new(e.open(hostWithin(t, shared)))
				}
				t.Run(r.line, func(t *testing.T) {
					s := open
					if usesUp {
						s = new(e.open(hostWithin(t, shared)))
					}
					s.check(t, strings.Replace(r.line, "FILE", shared.write("ending", "quit"), 1), want)
				})
			}
		})
	}
}

// A command prefixed with "gary>" on larry's live page must reach gary across a partition, and its change must stay on
// gary's side.
func TestPagePrefixCrossesPartition(t *testing.T) {
	s := openPageOf("larry")(newHost(t))
	s.check(t, "isolate larry", outcome{"^ok", ""})
	s.check(t, "gary> track_entry WON 1", outcome{"^ok", ""})
	s.check(t, "gary> read", outcome{"crdt on gary.*WON", ""})
	s.check(t, "read", outcome{"crdt on larry.* 0 of ", ""})
}

// hostWithin returns a copy of h for t, with its own runtime and temporary directories.
func hostWithin(t *testing.T, h *testHost) *testHost {
	dir := testkit.ShortDir(t)
	return &testHost{t, dir, append(slices.Clone(h.env), "TMPDIR="+dir, "PARKING_RUNTIME_DIR="+dir+"/run")}
}

func (s *seat) check(t *testing.T, line string, want outcome) {
	before, pattern := s.running(), regexp.MustCompile(want.seen)
	seen, fate := s.enter(line), ""
	if !testkit.Poll(testkit.Patience, func() bool {
		var changes []string
		after := s.running()
		for _, name := range []string{"larry", "gary", "harry"} {
			if after[name] != before[name] {
				changes = append(changes, map[bool]string{true: "-", false: "+"}[after[name] == nil]+name)
			}
		}
		fate = strings.Join(changes, " ")
		return fate == want.fate && pattern.MatchString(strings.Join(strings.Fields(seen()), " "))
	}) {
		t.Errorf("the fate of the nodes is %s, want %s, and %q in\n%s", cmp.Or(fate, "none"), cmp.Or(want.fate, "none"), want.seen, seen())
	}
}
