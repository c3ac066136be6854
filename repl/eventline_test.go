package repl

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"parking/lot"
	"parking/node"
	"parking/node/testkit"
)

// The log has no reader to address as "you".
func TestEventTextForLog(t *testing.T) {
	e := node.Event{Kind: node.GatesRun, Gates: []lot.GateID{1, 3}, Node: "larry", From: "gary", Yours: true}
	checkEqual(t, "logging a takeover of this node's gates", EventText(e), "larry took gates 1 3 while this node was cut off")
}

// renderEvent runs for every change from another node, so it must allocate only the string that it returns.
func TestAllocationsOfPrintedLine(t *testing.T) {
	e := node.Event{At: time.Now(), Kind: node.VehicleCame, Parked: true, Plate: "ABC 123", Gate: 1, Node: "gary"}
	var line string
	testkit.CheckAllocs(t, 1, 1, func() { line = renderEvent(e, Options{}) })
	if !strings.Contains(line, "ABC 123 came by gate 1") {
		t.Errorf("the line is %q", line)
	}
}

func TestTimeOfEvent(t *testing.T) {
	day := time.Date(2026, 1, 2, 0, 0, 0, 0, time.Local)
	for at := day; at.Day() == day.Day(); at = at.Add(7*time.Minute + 13*time.Second + 37_900*time.Microsecond) {
		if got, want := string(appendTime(nil, at.UTC(), Options{})), at.Format("15:04:05.000"); got != want {
			t.Errorf("%s is rendered as %s", want, got)
		}
	}
}

func TestRenderEvent(t *testing.T) {
	at := time.Date(2026, 1, 2, 12, 1, 7, 412e6, time.UTC)
	for _, c := range []struct {
		e    node.Event
		want string
	}{
		{node.Event{Kind: node.NodeJoined, Node: "gary", Count: 2}, "+ gary joined                     2 nodes"},
		{node.Event{Kind: node.NodeLeft, Node: "gary", Count: 1}, "- gary left                       1 node"},
		{node.Event{Kind: node.NodeFailed, Node: "larry", Reason: "connection refused", Count: 2}, "x larry failed (connection refused)  2 nodes"},
		{node.Event{Kind: node.VehicleCame, Parked: true, Plate: "2FAST4U", Gate: 3, Node: "gary"}, "> 2FAST4U came by gate 3          gary"},
		{node.Event{Kind: node.VehicleCame, Parked: true, Plate: "東京", Gate: 3, Node: "gary"}, "> 東京 came by gate 3             gary"},
		{node.Event{Kind: node.VehicleLeft, Plate: "ABC 123", Gate: 1, Node: "gary"}, "< ABC 123 left by gate 1          gary"},
		{node.Event{Kind: node.VehicleLeft, Plate: "ABC 123", Node: "gary"}, "< ABC 123 left                    gary"},
		{node.Event{Kind: node.VehicleLeft, Parked: true, Plate: "ABC 123", Node: "gary"}, "< ABC 123 left, but is still parked  gary"},
		{node.Event{Kind: node.VehicleCame, Plate: "A", Gate: 1, Node: "gary"}, "> A came by gate 1, but has already left  gary"},
		{node.Event{Kind: node.GatesRun, Gates: []lot.GateID{1, 3}, Here: true, Node: "harry", Reason: "larry failed"}, "# gates 1 3 run here (larry failed)"},
		{node.Event{Kind: node.GatesRun, Gates: []lot.GateID{2, 4}, Node: "gary"}, "# gates 2 4 run on gary"},
		{node.Event{Kind: node.GatesRun, Gates: []lot.GateID{2}, Node: "gary"}, "# gate 2 runs on gary"},
		{node.Event{Kind: node.GatesRun, Gates: []lot.GateID{1, 3, 4, 5, 6, 7, 9}, Node: "gary"}, "# gates 1 3-7 9 run on gary"},
		{node.Event{Kind: node.GatesRun, Gates: []lot.GateID{1, 3}, Node: "larry", From: "gary", Yours: true}, "# larry took gates 1 3 while you were cut off"},
		{node.Event{Kind: node.GatesRun, Gates: []lot.GateID{2}, Node: "larry", From: "gary"}, "# larry took gate 2 because it could not reach gary"},
		{node.Event{Kind: node.GatesClosed, Gates: []lot.GateID{3, 4}, Reason: "set gates 2"}, "# gates 3 4 closed (set gates 2)"},
		{node.Event{Kind: node.GatesSplit, Gates: []lot.GateID{1, 2}}, "! gates 1 2 ran on two nodes"},
		{node.Event{Kind: node.GateCrashed, Gate: 2, Reason: "told to"}, "x gate 2 crashed here (told to); started again"},
		{node.Event{Kind: node.SettingSet, Reason: "spaces", Count: 120, Node: "gary"}, "= spaces set to 120               gary"},
		{node.Event{Kind: node.StateJoined, Count: 12, Gone: 3}, "= caught up: 12 vehicles came, 3 left"},
		{node.Event{Kind: node.StateJoined, Count: 1}, "= caught up: 1 vehicle came, 0 left"},
		{node.Event{Kind: node.LotOver, Count: 3}, "! the lot is over by 3"},
		{node.Event{Kind: node.FaultInjected, Node: "gary", Reason: "partition larry | gary harry"}, "~ partition larry | gary harry    by gary"},
		{node.Event{Kind: node.FaultHealed, Node: "gary", Reason: "larry>gary of isolate gary"}, "~ larry>gary of isolate gary healed  by gary"},
		{node.Event{Kind: node.FaultHealed, Reason: "gary restarted: isolate gary"}, "~ gary restarted: isolate gary healed"},
		{node.Event{Kind: node.Notice, Reason: "a thing\x1b[2J"}, "! a thing?[2J"},
	} {
		c.e.At = at
		if got, want := renderEvent(c.e, Options{}), "12:01:07.412  "+c.want; got != want {
			t.Errorf("%+v:\n%q, want\n%q", c.e, got, want)
		}
		escapes := regexp.MustCompile("\x1b\\[[0-9;]*m")
		if got, want := escapes.ReplaceAllString(renderEvent(c.e, Options{Color: true}), ""), "12:01:07.412  "+c.want; got != want {
			t.Errorf("%+v in colour:\n%q, want\n%q", c.e, got, want)
		}
	}
}
