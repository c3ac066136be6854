package main

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"testing"

	"parking/node/lab/testkit"
)

// Kinds of entrance (ways to give a node commands; see entrance_test.go). They index the outcomes in routes.
const (
	terminalPrompt = iota
	oneNode        // scripts and sessions, where a "gary>" prefix doesn't switch nodes
	clusterPage    // pages for a whole cluster: the demo's and the in-browser simulation
	nodePage       // the live page that a single node serves
)

var entrances = []struct {
	name     string
	kind     int
	open     func(*testHost) seat
	quit     string // the outcome.fate to expect when larry is told to quit
	restarts bool   // whether "restart" can start a node from this entrance
}{
	{"own prompt", terminalPrompt, openOwnPrompt, "-larry", false},
	{"attach", terminalPrompt, openAttach, "", false},
	{"stay", terminalPrompt, openStay, "-larry -gary", true},
	{"-c", oneNode, openScript("-c"), "", false},
	{"-f", oneNode, openScript("-f"), "", false},
	{"stdin", oneNode, openScript(""), "", false},
	{"source", oneNode, openSource, "", false},
	{"session", oneNode, openSession, "-larry", false},
	{"larry's page", nodePage, openPageOf("larry"), "", false},
	{"gary's page", nodePage, openPageOf("gary"), "", false},
	{"demo's page", clusterPage, openDemoPage, "-larry", true},
	{"tab", clusterPage, openTab, "-larry", true},
}

// An outcome is the expected result of a command line. The seen field is a pattern for its output, and fate lists the
// affected nodes: "-gary" if gary exits, "+gary" if it starts or restarts.
type outcome struct{ seen, fate string }

const asEntrance = "?" // a placeholder fate, replaced by each entrance's quit field

func everywhere(o outcome) [4]outcome { return [4]outcome{o, o, o, o} }

var (
	readByLarry = outcome{"crdt on larry", ""}
	readByGary  = outcome{"crdt on gary", ""}
	readAnyway  = outcome{"another node; the command runs on larry.*crdt on larry", ""}
	larryDies   = outcome{"larry dies", "-larry"}
	garyDies    = outcome{"gary dies", "-gary"}
	spared      = outcome{"leave it out to end larry", ""}
	noSuchNode  = outcome{"moe does not run|no node named moe|unknown node moe", ""}
	deadNode    = outcome{"harry does not run|harry is down", ""}
	noAnswer    = outcome{"harry does not answer", ""}
	noQuit      = outcome{`"quit" works only at gary's own prompt`, ""}
	noTerminal  = outcome{"works only at a prompt", ""}
	wrapped     = outcome{spared.seen + "|" + noTerminal.seen, ""}
	startsAgain = "starts again|starts it|starts the node"
)

// routes lists lines to type at larry, with the expected outcome for each kind of entrance. FILE stands for a script
// containing "quit".
var routes = []struct {
	line     string
	outcomes [4]outcome
}{
	{"read", everywhere(readByLarry)},
	{"larry> read", everywhere(readByLarry)},
	{"gary> read", [4]outcome{readByGary, readAnyway, readByGary, readByGary}},
	{"moe> read", [4]outcome{noSuchNode, readAnyway, noSuchNode, noSuchNode}},
	{"harry> read", [4]outcome{deadNode, readAnyway, deadNode, noAnswer}},
	{"larry> gary> read", [4]outcome{readByGary, readAnyway, readByGary, readByGary}},
	{"gary> larry> read", everywhere(readByLarry)},

	{"moe> kill-node", [4]outcome{noSuchNode, spared, noSuchNode, noSuchNode}},
	{"harry> kill-node", [4]outcome{deadNode, spared, deadNode, noAnswer}},
	{"gary> kill-node", [4]outcome{garyDies, spared, garyDies, garyDies}},
	{`gary> kill-node ""`, [4]outcome{garyDies, spared, garyDies, garyDies}},
	{"larry> gary> kill-node", [4]outcome{garyDies, spared, garyDies, garyDies}},
	{"gary> watch 50ms kill-node", [4]outcome{garyDies, wrapped, noTerminal, noTerminal}},
	{"watch 50ms gary> kill-node", [4]outcome{garyDies, wrapped, noTerminal, noTerminal}},
	{"gary> kill-node larry", everywhere(outcome{"", "-larry"})},
	{"larry> kill-node", everywhere(larryDies)},

	{"quit gary", everywhere(outcome{`"quit" takes none`, ""})},
	{"moe> quit", [4]outcome{noSuchNode, spared, noSuchNode, noSuchNode}},
	{"harry> quit", [4]outcome{{deadNode.seen + "|works only at harry's", ""}, spared, deadNode, noAnswer}},
	{"gary> watch quit", [4]outcome{noQuit, wrapped, noTerminal, noTerminal}},
	{"gary> source FILE", [4]outcome{noQuit, wrapped, noTerminal, noTerminal}},
	{"gary> quit", [4]outcome{noQuit, spared, {"gary has left", "-gary"}, noTerminal}},
	{"larry> quit", everywhere(outcome{"", asEntrance})},

	{"moe> restart gary", [4]outcome{noSuchNode, {startsAgain, ""}, noSuchNode, noSuchNode}},
	{"larry> restart gary", everywhere(outcome{startsAgain, "+gary"})},
	{"gary> restart harry", everywhere(outcome{startsAgain, "+harry"})},

	{"larry>", everywhere(outcome{})},
	{"moe>", [4]outcome{noSuchNode, {}, noSuchNode, noSuchNode}},
	{"gary>", [4]outcome{{"this prompt is on gary now", ""}}},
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
