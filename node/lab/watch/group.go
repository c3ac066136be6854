package watch

import (
	"parking/lot"
	"parking/node/event/news"
)

// A GroupState is the state of one node in the Raft group, which keeps the replicated log.
type GroupState struct {
	news.Group
	Log      []GroupEntry `json:"log"`      // the entries that the node has stored, but does not know to be committed
	Replaced []GroupEntry `json:"replaced"` // the entries that a new leader last replaced by others
	// Tail has the last entries of the log, whether committed or not. A hub passes it on whenever it does so with KindCopy.
	Tail []TailEntry `json:"tail,omitempty"`
}

// A TailEntry is one of the last entries of the replicated log.
type TailEntry struct {
	news.TailEntry
	Wants []LotChange `json:"wants"` // the first two changes that the entry requests
}

// A GroupEntry is an entry of the replicated log, with the changes that it requests.
type GroupEntry struct {
	news.LogEntry
	Wants []LotChange `json:"wants"` // at most maxRequestedChanges changes
	Count int         `json:"count"` // the number of changes that the entry requests, including those that Wants omits
}

const (
	maxEntries          = 20 // the largest number of entries in Log, and in Replaced; they omit later entries
	maxRequestedChanges = 10
)

// groupEvent returns an event that lacks the state of the Raft group. The tracer adds the state later, because the node
// must not wait until the entries of the log are described.
func groupEvent(g news.GroupChanged) *Event {
	return &Event{Kind: KindGroup, complete: func(e *Event) { e.Group = describeGroup(g) }}
}

func groupEventWithoutTail(g news.GroupChanged) *Event {
	g.Tail = func() []news.TailEntry { return nil }
	return groupEvent(g)
}

func describeGroup(g news.GroupChanged) *GroupState {
	state := &GroupState{
		Group:    g.Group,
		Log:      describeEntries(g.Uncommitted()),
		Replaced: describeEntries(g.Replaced()),
	}
	for _, e := range g.Tail() {
		wants := describeRequests(e.Requests)
		state.Tail = append(state.Tail, TailEntry{TailEntry: e, Wants: wants[:min(len(wants), 2)]})
	}
	return state
}

func describeEntries(entries []news.LogEntry) []GroupEntry {
	all := []GroupEntry{}
	for _, e := range entries[:min(len(entries), maxEntries)] {
		wants := describeRequests(e.Requests)
		all = append(all, GroupEntry{
			LogEntry: e,
			Wants:    wants[:min(len(wants), maxRequestedChanges)],
			Count:    len(wants),
		})
	}
	return all
}

func describeRequests(requests []lot.Request) []LotChange {
	wants := []LotChange{}
	for _, r := range requests {
		wants = append(wants, describeRequest(r)...)
	}
	return wants
}

func describeRequest(r lot.Request) (wants []LotChange) {
	for _, m := range r.Movements {
		kind := lot.Entered
		if m.Out {
			kind = lot.Exited
		}
		wants = append(wants, LotChange{What: changeNames[kind], Plate: m.Plate, Gate: m.Gate})
	}
	for _, s := range r.Settings {
		wants = append(wants, LotChange{What: changeNames[lot.SettingChanged], Key: s.Name, Value: s.Value})
	}
	for _, c := range r.Claims {
		wants = append(wants, LotChange{What: changeNames[lot.Claimed], Gate: c.Gate})
	}
	return wants
}
