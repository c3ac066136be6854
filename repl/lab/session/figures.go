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

// Figures are the measurements of one run with one ledger. The keys are the names of the fields in the JSON answer of the
// command verdict.
type Figures map[string]float64

// comparedFigures has the rows of a comparison of two ledgers.
var comparedFigures = []struct {
	key, meaning string
	unit         time.Duration // 0: the figure is a number, and not a duration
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

// Measure asks a node for the figures that all nodes have recorded so far.
func Measure(ctx context.Context, node repl.Session) (Figures, error) {
	var verdict struct{ Figures Figures }
	var document bytes.Buffer
	// The live page shows the answer as a table.
	err := node.Exec(ctx, repl.Parse("verdict"), repl.Options{Format: repl.Table, Document: &document}, io.Discard, io.Discard)
	if document.Len() > 0 { // if the nodes have broken a promise, Exec returns an error besides the answer
		err = json.Unmarshal(document.Bytes(), &verdict)
	}
	return verdict.Figures, err
}

// Rows returns the meaning and the value of each figure that a comparison shows.
func (f Figures) Rows() (rows [][2]string) {
	for _, row := range comparedFigures {
		value := fmt.Sprint(int(f[row.key]))
		if row.unit != 0 {
			d := time.Duration(f[row.key] * float64(row.unit))
			precision := time.Duration(1)
			for d >= 100*precision { // two digits are enough for a comparison
				precision *= 10
			}
			value = d.Round(precision).String()
		}
		rows = append(rows, [2]string{row.meaning, value})
	}
	return rows
}

// PrintComparison prints the figures of both ledgers in a table.
func PrintComparison(out io.Writer, crdt, raft Figures) {
	fmt.Fprintf(out, "%-46s %8s %8s\n", "", "crdt", "raft")
	ofRaft := raft.Rows()
	for i, row := range crdt.Rows() {
		fmt.Fprintf(out, "%-46s %8s %8s\n", row[0], row[1], ofRaft[i][1])
	}
}
