package audit

import (
	"maps"
	"slices"

	"parking/lot"
	"parking/node/core/replica"
	"parking/node/lab/history"
	"parking/node/lab/saved"
	"parking/node/lab/verdict"
)

// completeHistories adds changes that no process has recorded:
//   - Entries from a saved lot have a made-up author, which is no process and keeps no history. These entries count
//     from the moment at which the first process received them.
//   - With a replicated log, the other nodes carry out the last requests of a process that has died. These changes
//     count from the moment at which the process was last seen.
func (a *Auditor) completeHistories(all []history.History, states []verdict.NodeState, running map[lot.Host]bool) []history.History {
	for i := range all {
		h := &all[i]
		if a.Kind == replica.DefaultLedger || running[h.Host] || h.Missing > 0 || h.Damaged {
			continue
		}
		changes := saved.Changes(a.Ledger, h.Host, uint64(h.Records.Changes()))
		// If a snapshot has brought a change without its details, it may be the exit of any vehicle.
		h.Damaged = slices.ContainsFunc(changes, func(c lot.Change) bool { return c.Stamp == 0 })
		addChanges(h, changes)
	}
	all = append(all, a.authorHistories(all, states)...)
	slices.SortStableFunc(all, func(a, b history.History) int { return a.Host.Compare(b.Host) })
	return all
}

// addChanges appends changes to a history, with the time at which its process was last seen.
func addChanges(h *history.History, changes []lot.Change) {
	records := make([]history.Record, len(changes))
	for i := range changes {
		records[i] = history.Made(&changes[i])
		records[i].Real = h.LastSeen
	}
	h.Records.Add(records)
}

// authorHistories returns a history for each author of loaded entries.
//
// This node's replica may lack such an entry: the vehicle has left, or the entry has not arrived yet. Then the history
// of the exit or the state of another node supplies the plate, and the entry has no stamp. If nothing supplies the plate,
// the change has the kind history.Other, or is missing.
func (a *Auditor) authorHistories(all []history.History, states []verdict.NodeState) []history.History {
	authors := make(map[lot.Host]history.History)
	changes := make(map[lot.Host][]lot.Change)
	for _, h := range all {
		for _, r := range h.Records.All() {
			if r.Kind != history.Saw || !saved.IsAuthor(r.Host) {
				continue
			}
			if l, ok := authors[r.Host]; !ok || r.Real.Before(l.From) {
				authors[r.Host] = history.History{Host: r.Host, Ledger: a.Kind, From: r.Real, LastSeen: r.Real, LoadedBy: h.Host}
			}
		}
	}
	if len(authors) == 0 {
		return nil
	}
	for author := range authors {
		changes[author] = saved.Changes(a.Ledger, author, 0)
	}
	plates := make(map[lot.ChangeID]lot.Plate) // of the entries that the replica lacks
	findPlates := func(records history.Records) {
		for _, r := range records.All() {
			known, isAuthor := changes[r.Host]
			id, plate, isEntry := history.EntryIn(r)
			if !isAuthor || !isEntry {
				continue
			}
			i := id.Seq - 1
			if i >= uint64(len(known)) || known[i].Kind != lot.Entered {
				plates[id] = plate
			}
		}
	}
	for _, h := range all {
		findPlates(h.Records)
	}
	for _, st := range states {
		findPlates(st.Entries)
	}
	for author, h := range authors {
		known := changes[author]
		for i := 0; ; i++ {
			id := lot.ChangeID{Host: author, Seq: uint64(i + 1)}
			if plates[id] == "" {
				if i >= len(known) {
					break
				}
				continue
			}
			entry := lot.Change{ChangeID: id, Kind: lot.Entered, Plate: plates[id], Gate: 1} // a story needs some gate
			if i < len(known) {
				known[i] = entry
			} else {
				known = append(known, entry)
			}
		}
		addChanges(&h, known)
		authors[author] = h
	}
	return slices.Collect(maps.Values(authors))
}
