// Package story retells what has happened in a cluster as a scripted session, which parking demo can play. It reads the
// histories that a verdict judges.
//
// The histories contain what each user typed, but a script that only repeated these lines would fail. People at several
// nodes type at the same time, but a script types one line after the other. So some of its commands get other answers
// than the people got. Therefore Write creates a ledger for each process, and repeats the commands on these ledgers.
// The script expects the answers of these ledgers.
//
// First, [readProcesses] connects each change with the command that has caused it. Then a [teller] goes through the
// records of all processes in the order of their times. A script types faster than a person. So if a node needs changes
// of other nodes for its next command, the teller first writes a command that waits for them.
package story

import (
	"slices"
	"strings"

	"parking/lot"
	"parking/node/lab/history"
)

const (
	// maxCommands is the maximum number of commands in a story. Nobody reads a longer one.
	maxCommands = 500
	// maxRecords limits the memory for the records.
	maxRecords = 100_000
)

var errTooLong = lot.Refuse(lot.Refused,
	"the session is too long for a story, which has at most %d commands; restart the nodes to begin a new one", maxCommands)

func errMissing(node string) error {
	return lot.Refuse(lot.Refused, "a part of %s's history is missing, and a story needs all of it; restart the nodes to begin a new one",
		node)
}

// Write returns a scripted session with the commands and faults of the histories, and with the answers to expect.
// running has the processes that still run.
func Write(histories []history.History, running map[lot.Host]bool) (string, error) {
	count := 0
	for _, h := range histories {
		if h.Missing > 0 || h.Damaged {
			return "", errMissing(h.Host.Node)
		}
		count += h.Records.Len()
	}
	switch {
	case count == 0:
		return "", lot.Refuse(lot.Refused, "the nodes have no history, so there is no story")
	case count > maxRecords:
		return "", errTooLong
	}
	processes, err := readProcesses(histories, running)
	if err != nil {
		return "", err
	}
	var timeline []*record
	for _, p := range processes {
		timeline = append(timeline, p.records...)
	}
	slices.SortStableFunc(timeline, func(a, b *record) int { return a.Real.Compare(b.Real) })
	t := &teller{processes: processes, gates: make(map[lot.GateID]*process)}
	t.WriteString("# A session of " + timeline[0].Real.UTC().Format("2 January 2006, 15:04 UTC") + "\n\n")
	for _, r := range timeline {
		if err := t.tell(r); err != nil {
			return "", err
		}
	}
	t.writeEnding()
	return strings.TrimSpace(t.String()) + "\n", nil
}
