package session

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"parking/repl"
)

// Figures holds one run's metrics, keyed by their JSON field names in the output of "verdict".
type Figures map[string]float64

// comparedFigures lists the rows of the ledger comparison table.
var comparedFigures = []struct {
	key, meaning string
	unit         time.Duration // 0 for a plain count
}{
	{"accepted", "vehicles let in or out", 0},
	{"refused", "requests refused", 0},
	{"unknown", "requests with an unknown outcome", 0},
	{"over", "vehicles over capacity, at the peak", 0},
	{"two_owners_seconds", "time a gate ran on two nodes at once", time.Second},
	{"no_owner_seconds", "time a gate was down", time.Second},
	{"p50_ms", "response time, median", time.Millisecond},
	{"p99_ms", "response time, 99th percentile", time.Millisecond},
}

// Measure runs "verdict" on a node and returns the cluster-wide figures so far.
func Measure(ctx context.Context, node repl.Session) (Figures, error) {
	var verdict struct{ Figures Figures }
	var document bytes.Buffer
	// Ask for the table format as well, because the live page displays this answer.
	err := node.Exec(ctx, repl.Parse("verdict"), repl.Options{Format: repl.Table, Document: &document}, io.Discard, io.Discard)
	if document.Len() > 0 { // a failing verdict returns an error but still has figures
		err = json.Unmarshal(document.Bytes(), &verdict)
	}
	return verdict.Figures, err
}

// Rows returns a label and a formatted value for each row of the comparison table.
func (f Figures) Rows() (rows [][2]string) {
	for _, row := range comparedFigures {
		value := fmt.Sprint(int(f[row.key]))
		if row.unit != 0 {
			d := time.Duration(f[row.key] * float64(row.unit))
			precision := time.Duration(1)
			for d >= 100*precision { // keep two significant digits
				precision *= 10
			}
			value = d.Round(precision).String()
		}
		rows = append(rows, [2]string{row.meaning, value})
	}
	return rows
}

// PrintComparison prints the two ledgers' figures side by side.
func PrintComparison(out io.Writer, crdt, raft Figures) {
	fmt.Fprintf(out, "%-46s %8s %8s\n", "", "crdt", "raft")
	ofRaft := raft.Rows()
	for i, row := range crdt.Rows() {
		fmt.Fprintf(out, "%-46s %8s %8s\n", row[0], row[1], ofRaft[i][1])
	}
}
