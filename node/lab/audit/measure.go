package audit

import (
	"fmt"
	"slices"
	"time"

	"parking/lot"
	"parking/node/lab/history"
	"parking/node/lab/verdict"
)

// Measure returns the figures of a run, given the logs of all its processes. It asks no node, so it works after all
// have died, and covers every lot that they had. See [verdict.Measure] for from and to.
func Measure(stored []history.Stored, from, to time.Time) (verdict.Figures, error) {
	var lots []verdict.Evidence
	byHost := make(map[lot.Host]history.Stored)
	for _, s := range stored {
		byHost[s.Host] = s
	}
	for rest := slices.Clone(stored); len(rest) > 0; {
		first := rest[0].Host
		before := len(rest)
		histories := newHistorySet()
		histories.mentions[first] = true
		rest = histories.addRelated(rest)
		isPartial := func(h history.History) bool { return h.Missing > 0 || h.Damaged }
		if len(histories.all) < max(1, before-len(rest)) || slices.ContainsFunc(histories.all, isPartial) {
			return verdict.Figures{}, fmt.Errorf("the histories of %s's lot are incomplete; make the run shorter, or free some disk space",
				first.Node)
		}
		e := verdict.Evidence{Ledger: histories.all[0].Ledger, Now: time.Now(), Running: make(map[lot.Host]bool)}
		for i, h := range histories.all {
			s := byHost[h.Host]
			if s.Alive {
				e.Running[h.Host] = true
			}
			// A script takes many steps between two heartbeats, so the last one would date a kill before steps that preceded it.
			if gap := s.Killed.Sub(h.LastSeen); gap > 0 && gap < verdict.FrozenAfter {
				histories.all[i].LastSeen = s.Killed
			}
		}
		changesOf := func(author lot.Host) []lot.Change { return unnamedEntries(histories.all, author) }
		e.Histories = slices.Concat(histories.all, authorHistories(histories.all, nil, changesOf))
		lots = append(lots, e)
	}
	return verdict.Measure(lots, from, to), nil
}

// unnamedEntries returns a synthetic author's changes when there is no replica to ask. The histories show how
// many vehicles were loaded, but not their plates, so each gets a placeholder that no real plate can equal.
func unnamedEntries(all []history.History, author lot.Host) (entries []lot.Change) {
	var count uint64
	for _, h := range all {
		for _, r := range h.Records.All() {
			if r.Kind == history.Saw && r.Host == author {
				count = max(count, r.Last)
			}
		}
	}
	for seq := range count {
		id := lot.ChangeID{Host: author, Seq: seq + 1}
		entries = append(entries, lot.Change{ChangeID: id, Kind: lot.Entered, Plate: lot.Plate(fmt.Sprint("\x00", id))})
	}
	return entries
}
