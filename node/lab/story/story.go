// Package story retells what has happened in a cluster as a scripted session, which parking demo can play. It reads the
// histories that a verdict judges.
//
// The script types the commands of all users one after the other, and expects only what must repeat. An answer depends on
// the changes that have reached a node. The histories say which these were in the session. For a play, a [teller] keeps
// two bounds: the changes that the script has awaited at a node, and those that no cut has kept from it. If the three sets
// agree in what concerns a command, its answer repeats. Otherwise a comment says that timing decides.
//
// The teller knows nothing about gossip, probes or elections. It relies on a part of the network only while the links there
// are flawless, so it may doubt an answer that would repeat.
package story

import (
	"strings"

	"parking/lot"
	"parking/lot/phrase"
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

// Write returns a scripted session with the commands and faults of the histories. running has the processes that still
// run.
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
	processes, timeline, err := readTimeline(histories, running)
	if err != nil {
		return "", err
	}
	t := newTeller(processes)
	t.WriteString(phrase.StoryTitle + timeline[0].Real.UTC().Format("2 January 2006, 15:04 UTC") + "\n\n")
	for _, r := range timeline {
		if err := t.tell(r); err != nil {
			return "", err
		}
	}
	t.writeEnding()
	return strings.TrimSpace(t.String()) + "\n", nil
}
