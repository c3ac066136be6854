// Package story turns a cluster's recorded histories into a story: a scripted session that "parking demo" can replay.
//
// The script runs all users' commands in sequence and asserts only what every replay will reproduce. A command's result
// depends on which changes have reached its node. The histories give that set for the original session. For a replay,
// the [teller] tracks a lower bound (changes that the script has awaited) and an upper bound (changes that no partition
// has blocked). If all three agree on the changes relevant to a command, its result is reproducible. Otherwise the
// script gets a "Timing" comment.
//
// The analysis is conservative. It doesn't model gossip, probes or elections, and relies only on healthy links, so it
// may flag a result that would in fact be reproduced.
//
// Start with [Write], then read teller.go. timeline.go puts the records in order, changes.go models the replicas, and
// side.go models the network.
package story

import (
	"strings"

	"parking/lot"
	"parking/lot/phrase"
	"parking/node/lab/history"
)

const (
	// maxCommands keeps a story short enough to read.
	maxCommands = 500
	// maxRecords bounds memory use. It applies to all histories together.
	maxRecords = 100_000
)

var errTooLong = lot.Refuse(lot.Refused,
	"the session is too long for a story, which has at most %d commands; restart the nodes to begin a new one", maxCommands)

func errMissing(node string) error {
	return lot.Refuse(lot.Refused, "a part of %s's history is missing, and a story needs all of it; restart the nodes to begin a new one",
		node)
}

// Write returns a script that reproduces the commands and faults in histories. Processes not in running are taken to
// have exited. It fails if the histories are empty, incomplete or too long.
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
	t := newTeller(processes, timeline)
	t.WriteString(phrase.StoryTitle + timeline[0].Real.UTC().Format("2 January 2006, 15:04 UTC") + "\n\n")
	for _, r := range timeline {
		if err := t.tell(r); err != nil {
			return "", err
		}
	}
	t.writeEnding()
	return strings.TrimSpace(t.String()) + "\n", nil
}
