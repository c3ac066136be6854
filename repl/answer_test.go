package repl

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jedib0t/go-pretty/v6/text"

	"parking/lot"
	"parking/node"
	"parking/node/member"
	"parking/repl/lotfile"
)

var digest = regexp.MustCompile(`digest [0-9a-f]{4} [0-9a-f]{4}`)

func TestTextAnswers(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry")
		checkEqual(t, "an empty lot", digest.ReplaceAllString(larry.mustExec("read"), "digest X"), "crdt on larry   digest X   0 of 100 taken\n")
		gary := l.start("gary")
		waitForMinute()
		checkEqual(t, "track_entry", larry.mustExec(`track_entry "ABC 123" 1`), "ok   99 of 100 spaces free\n")
		time.Sleep(30 * time.Second)
		checkEqual(t, "gate enter", gary.mustExec(`gate 3 enter ÄÖÜ東京`), "ok   98 of 100 spaces free\n")
		gary.mustExec("await converged")
		time.Sleep(37 * time.Second)
		checkEqual(t, "read", digest.ReplaceAllString(gary.mustExec("read"), "digest X"), strings.Join([]string{
			"crdt on gary   digest X   same on larry   2 of 100 taken",
			" PLATE     GATE   NODE    SINCE",
			" ABC 123   1      larry   00:01:00  1m07s",
			" ÄÖÜ東京   3      larry   00:01:30  37s",
			"",
		}, "\n"))
		checkEqual(t, "read --limit", digest.ReplaceAllString(gary.mustExec("read --limit 1"), "digest X"), strings.Join([]string{
			"crdt on gary   digest X   same on larry   2 of 100 taken",
			" PLATE     GATE   NODE    SINCE",
			" ABC 123   1      larry   00:01:00  1m07s",
			" and 1 more",
			"",
		}, "\n"))
		for line, want := range map[string]string{
			`read "ABC 123"`: "ABC 123", "read ABC*": "ABC 123", "read *": "ABC 123", "read Ä* --limit 9": "ÄÖÜ東京", "read --limit 9 Ä*": "ÄÖÜ東京",
			"read ABC": "\nABC is not in the lot\n", "read abc*": "\nno plate in the lot begins with abc\n", "read ABC* --limit 0": " and 1 more",
		} {
			if got := gary.mustExec(line); !strings.Contains(got, want) {
				t.Errorf("output of %q does not contain %q:\n%s", line, want, got)
			}
		}
		checkEqual(t, "gates", gary.mustExec("gates"), strings.Join([]string{
			" GATE   NODE    STATE     EPOCH   IN   OUT",
			" 1      larry   running   1       0    0",
			" 2      larry   running   1       0    0",
			" 3      larry   running   1       1    0",
			" 4      larry   running   1       0    0",
			"",
		}, "\n"))
		checkEqual(t, "members", gary.mustExec("members"), strings.Join([]string{
			" NODE    ADDRESS         STATUS",
			" gary    10.0.0.1:7002   alive    this node",
			" larry   10.0.0.1:7001   alive",
			"",
		}, "\n"))
		checkEqual(t, "gate move", gary.mustExec("gate 1 move gary"), "ok   gate 1 runs on gary\n")
		checkEqual(t, "rebalance", larry.mustExec("rebalance"), "ok   1 gate moved\n")
		checkEqual(t, "rebalance", larry.mustExec("rebalance"), "ok   the gates are already balanced\n")
		checkEqual(t, "set", larry.mustExec("set spaces 120"), "ok   spaces 120, for all nodes\n")
		checkEqual(t, "set", larry.mustExec("set gates 2"), "ok   gates 2, for all nodes\n")
		checkEqual(t, "track_exit", larry.mustExec(`track_exit "ABC 123"`), "ok   119 of 120 spaces free\n")
		checkEqual(t, "gate crash", larry.mustExec("gate 2 crash"), "ok   gate 2 crashed; its supervisor starts it again\n")
		status := larry.mustExec("status")
		for _, want := range []string{" node          larry\n", " cluster       parking\n", " address       10.0.0.1:7001\n", " ledger        crdt\n", " lag           0 changes\n"} {
			if !strings.Contains(status, want) {
				t.Errorf("status lacks %q:\n%s", want, status)
			}
		}
		help := larry.mustExec("help")
		if !strings.Contains(help, " track_entry  record an entry here                     track_entry \"ABC 123\" 1\n") {
			t.Errorf("help:\n%s", help)
		}
		for line := range strings.Lines(help) {
			if len(line) > 80 {
				t.Errorf("a line of help is wider than a window: %s", line)
			}
		}
		checkEqual(t, "help gates", larry.mustExec("help gates"), "gates\n  which node runs which gate\n  EPOCH grows by one each time another node takes the gate over. IN and OUT count the vehicles that went through the gate, on all nodes. \"track_entry\" does not count, because it only names a gate.\n  for example: gates\n")
		checkEqual(t, "an empty line", larry.mustExec("  # nothing"), "")
	})
}

func TestJSONAnswers(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry").json()
		if got := larry.mustExec("read"); !strings.HasSuffix(got, `"spaces":{"total":100,"taken":0,"free":100},"vehicles":[]}`+"\n") {
			t.Errorf("read of an empty lot: %s", got)
		}
		waitForMinute()
		time.Sleep(123 * time.Millisecond)
		for _, line := range []string{`track_entry "B <&> 2" 2`, "gate 1 enter A1", "set spaces 120"} {
			checkEqual(t, line, larry.mustExec(line), `{"ok":true}`+"\n")
		}
		const helpStart = `{"ok":true,"commands":[{"name":"gate","usage":"gate N enter PLATE | `
		if got := larry.mustExec("help gate"); !json.Valid([]byte(got)) || !strings.HasPrefix(got, helpStart) {
			t.Errorf("help gate: got %s, want JSON that starts with %s", got, helpStart)
		}
		status := larry.node.Status()
		checkEqual(t, "read", larry.mustExec("read"), `{"node":"larry","ledger":"crdt","digest":"`+digestHex(status.Digest)+
			`","spaces":{"total":120,"taken":2,"free":118},"vehicles":[`+
			`{"plate":"A1","gate":1,"node":"larry","since":"2000-01-01T00:01:00.123000000Z","conflicts":[]},`+
			`{"plate":"B <&> 2","gate":2,"node":"larry","since":"2000-01-01T00:01:00.123000000Z","conflicts":[]}]}`+"\n")
		if got := larry.mustExec("read --limit 1"); strings.Contains(got, "B <&>") || !strings.Contains(got, `"taken":2`) {
			t.Errorf("read --limit: %s", got)
		}
		checkEqual(t, "spaces", larry.mustExec("spaces"), `{"total":120,"taken":2,"free":118,"over":0}`+"\n")
		larry.mustExec("set gates 2")
		checkEqual(t, "gates", larry.mustExec("gates"), `{"gates":[{"gate":1,"owners":["larry"],"state":"running","epoch":1,"in":1,"out":0},`+
			`{"gate":2,"owners":["larry"],"state":"running","epoch":1,"in":0,"out":0}]}`+"\n")
		checkEqual(t, "members", larry.mustExec("members"), `{"members":[{"name":"larry","addr":"10.0.0.1:7001","status":"alive","self":true}]}`+"\n")
		var s map[string]any
		if err := json.Unmarshal([]byte(larry.mustExec("status")), &s); err != nil {
			t.Fatal(err)
		}
		for field, kind := range map[string]any{
			"node": "", "cluster": "", "addr": "", "pid": 0.0, "ledger": "", "incarnation": "", "version": map[string]any{},
			"digest": "", "lag": 0.0, "queue_depth": 0.0, "uptime_seconds": 0.0,
		} {
			if reflect.TypeOf(s[field]) != reflect.TypeOf(kind) {
				t.Errorf("status: %s is %v", field, s[field])
			}
			delete(s, field)
		}
		if len(s) > 0 {
			t.Errorf("status has more: %v", s)
		}
	})
}

// stub is a Node with canned results, mostly for states that a healthy cluster never reaches.
type stub struct {
	Node
	gates   []node.GateState
	members []node.Member
	status  node.Status
}

func (s stub) Name() string                  { return "a" }
func (s stub) CatchUp(context.Context) error { return nil }
func (s stub) GateStates() []node.GateState  { return s.gates }
func (s stub) Members() []node.Member        { return s.members }
func (s stub) Status() node.Status           { return s.status }

func TestDocumentsHaveNoNull(t *testing.T) {
	for _, c := range []struct {
		run  func(*call) (answer, error)
		node stub
		want string
	}{
		{showGates, stub{}, `{"gates":[]}`},
		{showGates, stub{gates: []node.GateState{{Gate: 1, Epoch: 3}, {Gate: 2, Owners: []string{"a", "b"}, In: 1, Out: 2}}},
			`{"gates":[{"gate":1,"owners":[],"state":"orphaned","epoch":3,"in":0,"out":0},{"gate":2,"owners":["a","b"],"state":"split","epoch":0,"in":1,"out":2}]}`},
		{showMembers, stub{}, `{"members":[]}`},
		{showMembers, stub{members: []node.Member{{Member: member.Member{Name: "a", Addr: "h:1", Status: member.Failed}, Reason: "silence"}}},
			`{"members":[{"name":"a","addr":"h:1","status":"failed","self":false}]}`},
		{showStatus, stub{status: node.Status{Ledger: node.Ledger}}, fmt.Sprintf(`{"node":"","cluster":"","addr":"","pid":%d,"ledger":"crdt","incarnation":"0000000000000000","version":{},`+
			`"digest":"00000000000000000000000000000000","lag":0,"queue_depth":0,"uptime_seconds":0}`, os.Getpid())},
	} {
		a, err := c.run(&call{node: c.node, engine: new(Engine)})
		if err != nil {
			t.Error(err)
		}
		checkEqual(t, "a document", encode(t, a.document), c.want)
	}
	at := time.Date(2026, 1, 2, 3, 4, 5, 678e6, time.FixedZone("elsewhere", 7200))
	conflict := lot.Vehicle{Plate: "P", Entry: lot.Entry{Gate: 1, Node: "a", Since: at}, Conflicts: []lot.Entry{{Gate: 2, Node: "b", Since: at}}}
	var list strings.Builder
	lotfile.WriteList(&list, object{{"all", []int{}}}, "", timestampLayout, slices.Values([]lot.Vehicle{conflict}))
	checkEqual(t, "a vehicle", list.String(), `{"all":[{"plate":"P","gate":1,"node":"a","since":"2026-01-02T01:04:05.678000000Z",`+
		`"conflicts":[{"gate":2,"node":"b","since":"2026-01-02T01:04:05.678000000Z"}]}]`)
	checkEqual(t, "a whole second", formatTimestamp(at.Truncate(time.Second)), "2026-01-02T01:04:05.000000000Z")
	checkEqual(t, "help without commands", encode(t, helpDocument()), `{"ok":true,"commands":[]}`)
	checkEqual(t, "an empty object", encode(t, object{}), `{}`)
}

func encode(t *testing.T, document any) string {
	t.Helper()
	var b strings.Builder
	if err := writeJSON(&b, document); err != nil {
		t.Error(err)
	}
	return strings.TrimSuffix(b.String(), "\n")
}

func TestWriteFailure(t *testing.T) {
	err := lot.Refuse(lot.Full, `no "space" <here>`)
	for _, c := range []struct {
		opt          Options
		out, remarks string
	}{
		{Options{Format: Table}, "", "error: no \"space\" <here>\n"},
		{Options{Format: Table, Color: true}, "", red.Paint("error:") + " no \"space\" <here>\n"},
		{Options{Format: JSON}, `{"ok":false,"code":"full","error":"no \"space\" <here>"}` + "\n", ""},
	} {
		var out, remarks strings.Builder
		WriteFailure(err, c.opt, &out, &remarks)
		checkEqual(t, "answer", out.String(), c.out)
		checkEqual(t, "remark", remarks.String(), c.remarks)
	}
	for _, code := range []lot.Code{lot.Full, lot.Present, lot.Absent, lot.Range, lot.Unreachable, lot.Unknown, lot.Timeout, lot.Usage, lot.Refused} {
		var out strings.Builder
		WriteFailure(lot.Refuse(code, "x"), Options{Format: JSON}, &out, nil)
		checkEqual(t, "code", out.String(), `{"ok":false,"code":"`+string(code)+`","error":"x"}`+"\n")
	}
	var out strings.Builder
	WriteFailure(errors.New("odd"), Options{Format: JSON}, &out, nil)
	checkEqual(t, "no refusal", out.String(), `{"ok":false,"code":"refused","error":"odd"}`+"\n")
}

// If two nodes record the same plate during a partition, "read" must count it once and show the losing entry as a conflict.
func TestReadShowsConflicts(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry, gary := l.start("larry"), l.start("gary")
		larry.mustExec("await members 2")
		larry.mustExec("await converged")
		waitForMinute()
		l.Net.Cut(larry.host, gary.host)
		gary.mustExec(`track_entry "ABC 123" 2`)
		time.Sleep(time.Second)
		larry.mustExec(`track_entry "ABC 123" 1`)
		for _, a := range []*terminal{larry, gary} {
			a.mustExec("await members 1 1m") // allow a minute, since the time to detect a failure varies
		}
		l.Net.Heal(larry.host, gary.host)
		for _, a := range []*terminal{larry, gary} {
			a.mustExec("await members 2 1m")
			a.mustExec("await converged 1m")
		}
		read := larry.mustExec("read")
		_, rows, _ := strings.Cut(read, "SINCE\n")
		rows = regexp.MustCompile(`\d+m?\d*s  also`).ReplaceAllString(rows, "T  also")
		checkEqual(t, "read", rows, " ABC 123   1      larry   00:01:01  T  also gate 2 on gary, 00:01:00\n")
		if !strings.Contains(read, "1 of 100 taken") {
			t.Errorf("a plate counts twice: %s", read)
		}
		_, vehicles, _ := strings.Cut(gary.json().mustExec("read"), `"vehicles":`)
		checkEqual(t, "vehicles", vehicles, `[{"plate":"ABC 123","gate":1,"node":"larry","since":"2000-01-01T00:01:01.000000000Z",`+
			`"conflicts":[{"gate":2,"node":"gary","since":"2000-01-01T00:01:00.000000000Z"}]}]}`+"\n")
	})
}

func TestGatesLine(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry")
		checkEqual(t, "the first node", GatesLine(larry.node), "gates 1 2 3 4 run here (first node)")
		gary := l.start("gary")
		checkEqual(t, "the second", GatesLine(gary.node), "gates 1 2 3 4 run on larry")
		larry.mustExec("gate 2 move gary")
		checkEqual(t, "of both", GatesLine(gary.node), "gates 1 3 4 run on larry, gate 2 runs here")
	})
}

// Answers must wrap to the screen's width without losing or changing words.
func TestAnswersFitTheScreen(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry")
		for _, name := range []string{"gary", "harry", "moe-of-the-long-name"} {
			l.start(name)
		}
		larry.mustExec("await members 4")
		larry.mustExec("rebalance")
		for i := range 3 {
			larry.mustExec(fmt.Sprintf(`track_entry "ABCDEFGH %d IJKLM" 1`, i))
		}
		larry.mustExec("await converged")
		squeeze := func(s string) string { return strings.Join(strings.Fields(s), " ") }
		for _, width := range []int{60, 80, 200} {
			for _, c := range commands {
				lines := []string{"help " + c.Name}
				// Also run most of the commands that need no arguments. Skip "kill-node" because it's fatal, and
				// "story" because its output isn't wrapped.
				if c.run != nil && c.minArgs == 0 && c.maxArgs <= 1 && c.Name != "kill-node" && c.Name != "story" {
					lines = append(lines, c.Name)
				}
				for _, line := range append(lines, "read --limit 1", `why "ABCDEFGH 0 IJKLM"`, "diff gary") {
					wide := larry.mustExec(line)
					at := *larry
					at.opt.Width, at.opt.Color = width, true
					narrow := text.StripEscape(at.mustExec(line))
					// Don't compare the words of "status", or of "help", which lists examples only when piped.
					if squeeze(narrow) != squeeze(wide) && line != "help" && line != "status" {
						t.Errorf("%s on %d columns:\n%s\non any:\n%s", line, width, narrow, wide)
					}
					for row := range strings.Lines(narrow) {
						if n := text.StringWidth(strings.TrimRight(row, "\n")); n > width {
							t.Errorf("%s has a row of %d columns on %d: %s", line, n, width, row)
						}
					}
				}
			}
		}
	})
}

func TestColoursDoNotChangeText(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry")
		l.start("gary")
		larry.mustExec("await members 2")
		larry.mustExec("track_entry 東京 1")
		larry.mustExec("await converged")
		painted := *larry
		painted.opt.Color = true
		escapes := regexp.MustCompile("\x1b\\[[0-9;]*m")
		for _, line := range []string{"read", "gates", "members", "help", "spaces"} {
			plain, colored := larry.mustExec(line), painted.mustExec(line)
			checkEqual(t, line, escapes.ReplaceAllString(colored, ""), plain)
			if strings.Contains(plain, "\x1b") {
				t.Errorf("%s has escapes without colours", line)
			}
			if line != "spaces" && colored == plain {
				t.Errorf("%s has no colours", line)
			}
		}
	})
}

func TestFormatAge(t *testing.T) {
	for d, want := range map[time.Duration]string{
		-time.Second: "0s", 0: "0s", 9 * time.Second: "9s", 67 * time.Second: "1m07s", 3725 * time.Second: "1h02m", 50 * time.Hour: "2d02h",
		time.Minute - 1: "59s", time.Minute: "1m00s", time.Hour - 1: "59m59s", time.Hour: "1h00m", 24*time.Hour - 1: "23h59m", 24 * time.Hour: "1d00h",
	} {
		if got := formatAge(d); got != want {
			t.Errorf("%v: %s, want %s", d, got, want)
		}
	}
	now := time.Date(2026, 5, 6, 12, 0, 0, 0, time.UTC)
	for at, want := range map[time.Time]string{
		now.Add(-time.Hour):      "11:00:00",
		now.Add(-24 * time.Hour): "2026-05-05 12:00:00",
		now.AddDate(-1, 0, 0):    "2025-05-06 12:00:00",
	} {
		if got := formatClockTime(at, now); got != want {
			t.Errorf("%v: %s, want %s", at, got, want)
		}
	}
}

// With Options.Document set, a single run of a command must produce both its usual text and its usual JSON.
func TestDocumentBesideText(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry")
		for _, line := range []string{"track_entry A 1", "gate 1 enter B", "rebalance", "read", "read --limit 1", "gates", "members", "spaces", "faults", "why A", "ui"} {
			text, document := larry.mustExec, new(bytes.Buffer)
			both := *larry
			both.opt.Document = document
			changes := strings.HasPrefix(line, "track") || strings.HasPrefix(line, "gate ")
			got := both.mustExec(line)
			if changes { // a second run would fail, since the vehicle is now parked
				checkEqual(t, line, document.String(), `{"ok":true}`+"\n")
				continue
			}
			checkEqual(t, line, got, text(line))
			checkEqual(t, line, document.String(), larry.json().mustExec(line))
		}
	})
}
