package repl

import (
	"encoding/json"
	"errors"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/jedib0t/go-pretty/v6/text"

	"parking/lot"
	"parking/node"
	records "parking/node/lab/history"
	"parking/node/lab/verdict"
	"parking/repl/spelling"
)

// lasted matches durations, which vary from run to run.
var lasted = regexp.MustCompile(`\b[\d.]+ s\b`)

func maskTimes(s string) string { return lasted.ReplaceAllString(s, "N s") }

func withHistory(t *testing.T) func(*node.Config) {
	archive := records.NewDir(t.TempDir(), "test")
	return func(c *node.Config) { c.History = archive }
}

type verdictJSON struct {
	OK            bool
	Code, Outcome string
	Dead          []string
	Checks        []any
}

func TestVerdict(t *testing.T) {
	const pointer = `"verdict --details" shows the events behind this answer`
	withCluster(t, func(t *testing.T, l *testCluster) {
		keep := withHistory(t)
		larry, gary, harry := l.start("larry", keep), l.start("gary", keep), l.start("harry", keep)
		larry.mustExec("await members 3")
		larry.mustExec("set spaces 2")
		larry.mustExec(`track_entry "ABC 123" 1`)
		gary.mustExec("await converged")
		checkEqual(t, "in peace", harry.mustExec("verdict"), strings.Join([]string{
			"kept: none of crdt's promises were broken",
			" converged    yes       3 of 3 nodes in the same state",
			" lost         none      the nodes have all 2 acknowledged changes",
			" resurrected  none      no vehicle has left the lot",
			" capacity     kept      at most 1 of 2 spaces taken",
			" gates        one each  each gate always ran on one node",
			" refusals     none      no vehicle was refused as present, absent or full, and no gate was used",
			" This covers the current lot, which began at 00:00:00.",
			"",
		}, "\n"))
		gary.mustExec("partition larry | gary harry")
		time.Sleep(10 * time.Second)
		larry.mustExec("track_entry L 1")
		gary.mustExec("track_entry G 1")
		time.Sleep(5 * time.Second)
		gary.mustExec("heal")
		gary.mustExec("await converged")
		larry.mustExec(`track_exit "ABC 123"`)
		gary.mustExec("await converged")
		gary.mustExec("await gates 2 nodes")
		short := maskTimes(harry.mustExec("verdict"))
		checkEqual(t, "after a partition", short, strings.Join([]string{
			"kept: none of crdt's promises were broken",
			" converged    yes    3 of 3 nodes in the same state",
			" lost         none   the nodes have all 5 acknowledged changes",
			" resurrected  none   1 exit, and no vehicle came back without a new entry",
			" capacity     over   up to 3 vehicles in 2 spaces for N s, during partition larry | gary harry",
			" gates        split  gates 1-4 ran on two nodes for N s, during partition larry | gary harry",
			" refusals     none   no vehicle was refused as present, absent or full, and no gate was used",
			" " + allowedFindings["crdt"]["over"],
			" " + allowedFindings["crdt"]["split"],
			" This covers the current lot, which began at 00:00:00.",
			" " + pointer,
			"",
		}, "\n"))
		details := maskTimes(harry.mustExec("verdict --details"))
		if !strings.HasPrefix(details, strings.TrimSuffix(short, " "+pointer+"\n")) || !strings.Contains(details, "gary  G came in\n") {
			t.Errorf("the details are not the short answer with the events below it:\n%s", details)
		}
		for _, width := range []int{40, 50, 60, 80} {
			narrow := *harry
			narrow.opt.Width, narrow.opt.Color = width, true
			for _, line := range []string{"verdict", "verdict --details"} {
				for row := range strings.Lines(text.StripEscape(narrow.mustExec(line))) {
					if n := text.StringWidth(strings.TrimRight(row, "\n")); n > width {
						t.Errorf("%s: a row of %d columns on %d: %s", line, n, width, row)
					}
				}
			}
		}
		var doc verdictJSON
		out := harry.json().mustExec("verdict")
		if err := json.Unmarshal([]byte(out), &doc); err != nil {
			t.Fatalf("cannot decode the verdict as JSON: %v\n%s", err, out)
		}
		if strings.Contains(out, "null") {
			t.Fatalf("JSON verdict contains null, want every field to have a value:\n%s", out)
		}
		if !doc.OK {
			t.Errorf("JSON verdict after a healed partition has ok = false, want true:\n%s", out)
		}
		if doc.Code != "" {
			t.Errorf("JSON verdict after a healed partition has code %q, want none", doc.Code)
		}
		if doc.Outcome != "kept" {
			t.Errorf(`JSON verdict after a healed partition has outcome %q, want "kept"`, doc.Outcome)
		}
		if len(doc.Checks) != 6 {
			t.Errorf("JSON verdict after a healed partition has %d checks, want 6:\n%s", len(doc.Checks), out)
		}
		if len(doc.Dead) != 0 {
			t.Errorf("JSON verdict after a healed partition lists dead nodes %q, want none", doc.Dead)
		}
		if strings.Count(out, " came in") != strings.Count(details, " came in") {
			t.Errorf("the document lacks events:\n%s\n%s", out, details)
		}
	})
}

// If nodes keep no history, "verdict" must check only the current state, and mark the checks that need a history as "open".
func TestVerdictWithoutHistories(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry")
		larry.mustExec("track_entry A 1")
		const missing = "the history of larry is incomplete"
		checkEqual(t, "the verdict", larry.mustExec("verdict --details"), strings.Join([]string{
			"inconclusive: not everything could be checked; see these checks: lost resurrected capacity gates refusals",
			" converged    yes   1 of 1 node in the same state",
			" lost         open  " + missing + "; 1 entry cannot be checked",
			" resurrected  open  " + missing,
			" capacity     open  1 of 100 spaces taken now; " + missing,
			" gates        open  " + missing,
			" refusals     open  " + missing,
			" This covers the current lot, which began at or before 00:00:00.",
			" judged by the histories of no live node; no history from larry",
			promises["crdt"],
			"",
		}, "\n"))
	})
}

func TestVerdictOverSeveralLots(t *testing.T) {
	r := verdict.Report{Began: time.Date(2026, 1, 2, 12, 3, 1, 0, time.Local), MayBeOlder: true, HasSeveralLots: true}
	checkEqual(t, "the scope", describeScope(r), "This covers several lots, the first of which began at or before 2026-01-02 12:03:01.")
}

func TestVerdictExplainsWhatIsAllowed(t *testing.T) {
	allowed, broken := []verdict.Finding{{Level: verdict.Allowed}}, []verdict.Finding{{Level: verdict.Broken}}
	r := verdict.Report{Ledger: "crdt", Checks: []verdict.Check{
		{Name: "lost", Word: "1", Findings: allowed},
		{Name: "capacity", Word: "kept"},
		{Name: "gates", Word: "split", Findings: broken},
	}}
	if got := explainFindings(r); len(got) != 1 || got[0] != allowedFindings["crdt"]["lost"] {
		t.Errorf("the explanations are %q", got)
	}
}

// The verdict must show the evidence for a broken promise, but skip a finding that breaks none and has no events. JSON
// output must be a single document, even though the command fails.
func TestAnswersForABrokenPromise(t *testing.T) {
	at := time.Date(2026, 1, 2, 12, 3, 1, 0, time.UTC)
	r := verdict.Report{Ledger: "crdt", Outcome: verdict.Broken, Reached: []string{"gary"}, Began: at, Checks: []verdict.Check{
		{Name: "converged", Word: "yes", Text: "1 of 1"},
		{Name: "lost", Word: "1", Text: "A\x1b[31m is gone", Findings: []verdict.Finding{
			{Level: verdict.Broken, Text: "A is gone", Events: []verdict.HistoryEvent{{At: at, Node: "gary", Text: "A came in"}}},
			{Level: verdict.Allowed, Text: "not told twice"},
		}},
	}}
	checkEqual(t, "the table", (&call{}).verdictSummary(r)+(&call{}).verdictEvidence(r), strings.Join([]string{
		"broken: crdt broke a promise; see these checks: lost",
		" converged    yes  1 of 1",
		" lost         1    " + spelling.Printable("A\x1b[31m is gone"),
		" This covers the current lot, which began at 2026-01-02 12:03:01.",
		"   lost, broken: A is gone",
		"     12:03:01.000  gary  A came in",
		"",
	}, "\n"))
	doc := encode(t, verdictDocument(r))
	if !strings.HasPrefix(doc, `{"ok":false,"code":"broken",`) || !strings.Contains(doc, `"text":"1 of 1","findings":[]}`) || strings.Contains(doc, "null") {
		t.Errorf("as JSON %s", doc)
	}
	r.Figures.Lost = 1
	for _, want := range []string{`"began":"2026-01-02T12:03:01.000000000Z"`, `"lost":1`} {
		if doc := encode(t, verdictDocument(r)); !strings.Contains(doc, want) {
			t.Errorf("the verdict as JSON is %s, want it to contain %s", doc, want)
		}
	}
	if doc := encode(t, verdictDocument(verdict.Report{})); !strings.Contains(doc, `"checks":[],`) {
		t.Errorf("without checks: %s", doc)
	}
	var out strings.Builder
	WriteFailure(lot.Refuse(lot.Broken, "x"), Options{Format: JSON}, &out, &out)
	if out.Len() > 0 {
		t.Errorf("a second document: %s", out.String())
	}
}

func TestVerdictFailsAfterALostChange(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		archive := forged{records.NewDir(t.TempDir(), "test"), t}
		larry := l.start("larry", func(c *node.Config) { c.History = archive })
		larry.mustExec("track_entry A 1")
		out, remarks, err := larry.json().exec("verdict")
		var doc verdictJSON
		if d := json.NewDecoder(strings.NewReader(out)); d.Decode(&doc) != nil || d.More() {
			t.Fatalf("not one document: %s", out)
		}
		if doc.OK {
			t.Errorf("JSON verdict after a lost change has ok = true, want false:\n%s", out)
		}
		if doc.Code != "broken" {
			t.Errorf(`JSON verdict after a lost change has code %q, want "broken"`, doc.Code)
		}
		if doc.Outcome != "broken" {
			t.Errorf(`JSON verdict after a lost change has outcome %q, want "broken"`, doc.Outcome)
		}
		if !errors.Is(err, lot.Broken) {
			t.Errorf("verdict after a lost change: got error %v, want it to match lot.Broken", err)
		}
		if code := lot.CodeOf(err); code != lot.Broken {
			t.Errorf("verdict after a lost change: CodeOf(%v) = %q, want %q", err, code, lot.Broken)
		}
		if remarks != "" {
			t.Errorf("verdict after a lost change: got remarks %q, want none", remarks)
		}

		out, _, err = larry.exec("verdict --details")
		if err == nil {
			t.Errorf("verdict --details after a lost change succeeded, want an error; output:\n%s", out)
		}
		const want = "   lost, broken: zed acknowledged track_entry GONE when 2 other nodes had the change, but no node has it now\n"
		if !strings.Contains(out, want) {
			t.Errorf("output of verdict --details does not contain %q; error: %v; output:\n%s", want, err, out)
		}
	})
}

// forged is an archive with a made-up history in which a dead node, zed, acknowledged an entry that two other nodes
// supposedly had. No live node has that entry.
type forged struct {
	*records.Dir
	t *testing.T
}

func (f forged) Stored() ([]records.Stored, error) {
	zed := lot.Host{Node: "zed", Incarnation: 1}
	own, err := f.Dir.Stored()
	if err != nil {
		return nil, err
	}
	l, err := records.NewLog(records.NewDir(f.t.TempDir(), "forged"), zed, "crdt")
	if err != nil {
		return nil, err
	}
	l.Add(records.Record{Kind: records.Member, Host: own[0].Host, Text: "alive"})
	l.Add(records.Record{Kind: records.Entered, Plate: "GONE", Gate: 1, First: 1, Last: 1, Stamp: 1})
	l.Add(records.Record{Kind: records.Answered, Text: "track_entry", Plate: "GONE", Gate: 1, Host: zed, First: 1, Last: 1, Need: 2, Real: time.Now().Add(-time.Second)})
	return []records.Stored{{Host: zed, Segments: l.Segments}}, nil
}

// Under Raft, a partitioned node keeps running its gates until it notices that it has lost the majority. The verdict
// must therefore explain that a partition, like a pause, can give a gate two owners.
func TestRaftSplitReasonCoversPartitions(t *testing.T) {
	split := verdict.Check{Name: "gates", Word: "split", Findings: []verdict.Finding{{Level: verdict.Allowed}}}

	got := explainFindings(verdict.Report{Ledger: "raft", Checks: []verdict.Check{split}})

	if want := "because a node that is cut off or paused cannot know"; len(got) != 1 || !strings.Contains(got[0], want) {
		t.Errorf("explaining a gate that ran on two Raft nodes: got %q, want one reason containing %q", got, want)
	}
}
