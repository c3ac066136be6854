package audit

import (
	"maps"
	"slices"

	"parking/lot"
	"parking/node/core/replica"
	"parking/node/lab/history"
	"parking/node/lab/verdict"
	"parking/node/saved"
)

// completeHistories reconstructs the changes that no process recorded:
//   - Under Raft, a proposal can commit after its author has died. It is dated to when the author was last seen.
//   - Entries loaded from a saved lot have a synthetic author, which keeps no history. They are dated to when a process
//     first saw them.
func (a *Auditor) completeHistories(all []history.History, states []verdict.NodeState, running map[lot.Host]bool) []history.History {
	for i := range all {
		h := &all[i]
		if a.Kind == replica.DefaultLedger || running[h.Host] || h.Missing > 0 || h.Damaged {
			continue
		}
		changes := saved.Changes(a.Ledger, h.Host, uint64(h.Records.Changes()))
		// A change known only through a snapshot has no content, so it could be any vehicle's exit.
		h.Damaged = slices.ContainsFunc(changes, func(c lot.Change) bool { return c.Stamp == 0 })
		addChanges(h, changes)
	}
	changesOf := func(author lot.Host) []lot.Change { return saved.Changes(a.Ledger, author, 0) }
	all = append(all, authorHistories(all, states, changesOf)...)
	slices.SortStableFunc(all, func(a, b history.History) int { return a.Host.Compare(b.Host) })
	return all
}

func addChanges(h *history.History, changes []lot.Change) {
	records := make([]history.Record, len(changes))
	for i := range changes {
		records[i] = history.Made(&changes[i])
		records[i].Real = h.LastSeen
	}
	h.Records.Add(records)
}

// authorHistories builds a history for each synthetic author of loaded entries.
//
// changesOf may be missing an entry or return a placeholder without a stamp, for example if the vehicle has left. The
// plate then comes from a [history.LoadedEntry] record or a node's state, and the entry has no stamp. Failing that, the
// placeholder is recorded, or the change is omitted.
func authorHistories(all []history.History, states []verdict.NodeState, changesOf func(author lot.Host) []lot.Change) []history.History {
	authors := make(map[lot.Host]history.History)
	changes := make(map[lot.Host][]lot.Change)
	for _, h := range all {
		for _, r := range h.Records.All() {
			if r.Kind != history.Saw || !saved.IsAuthor(r.Host) {
				continue
			}
			if l, ok := authors[r.Host]; !ok || r.Real.Before(l.From) {
				authors[r.Host] = history.History{Host: r.Host, Ledger: h.Ledger, From: r.Real, LastSeen: r.Real, LoadedBy: h.Host}
			}
		}
	}
	if len(authors) == 0 {
		return nil
	}
	for author := range authors {
		changes[author] = changesOf(author)
	}
	plates := make(map[lot.ChangeID]lot.Plate) // for entries that changesOf doesn't know
	findPlates := func(records history.Records) {
		for _, r := range records.All() {
			known, isAuthor := changes[r.Host]
			id, plate, isEntry := history.EntryIn(r)
			if !isAuthor || !isEntry {
				continue
			}
			i := id.Seq - 1
			if i >= uint64(len(known)) || known[i].Stamp == 0 {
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
			entry := lot.Change{ChangeID: id, Kind: lot.Entered, Plate: plates[id], Gate: 1} // the gate is unknown, but a story needs one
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
