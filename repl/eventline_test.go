package repl

import (
	"strings"
	"testing"
	"time"

	"parking/node"
	"parking/node/lab/testkit"
)

// A node renders a line for each change of another node, so the line must allocate only its own text.
func TestAllocationsOfPrintedLine(t *testing.T) {
	e := node.Event{At: time.Now(), Kind: node.VehicleCame, Plate: "ABC 123", Gate: 1, Node: "gary"}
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
