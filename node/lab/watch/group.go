package watch

import (
	"parking/lot"
	"parking/node/event/news"
)

// A GroupState is one node's Raft state.
type GroupState struct {
	news.Group
	Log      []GroupEntry `json:"log"`      // entries not yet known to be committed
	Replaced []GroupEntry `json:"replaced"` // the entries most recently overwritten by a new leader
	// Tail is the end of the log, committed or not. Group events carry it only on demand; see [Hub.WantDetails].
	Tail []TailEntry `json:"tail,omitempty"`
}

// A TailEntry is a Raft log entry in [GroupState.Tail].
type TailEntry struct {
	news.TailEntry
	Wants []LotChange `json:"wants"` // the first two proposed changes
}

// A GroupEntry is an uncommitted or overwritten Raft log entry.
type GroupEntry struct {
	news.LogEntry
	Wants []LotChange `json:"wants"` // proposed changes, truncated to maxRequestedChanges
	Count int         `json:"count"` // length of Wants before truncation
}

const (
	maxEntries          = 20 // Log and Replaced are each truncated to this length
	maxRequestedChanges = 10
)

// groupEvent leaves converting the log entries to the tracer's goroutine, so that it doesn't hold up the node.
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
