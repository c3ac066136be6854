package verdict

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"time"

	"parking/lot"
	"parking/lot/phrase"
	"parking/lot/spans"
	"parking/node/lab/history"
)

const (
	// The place of a record is its index in a history. neverSeen stands for the place of a change that a process has not
	// seen, and is higher than every real place.
	neverSeen = math.MaxInt32
	// maxProcesses limits the number of processes that histories may name.
	maxProcesses = 1 << 14
	// gateEnter and gateExit are the command names in the history records of vehicles at a gate.
	gateEnter, gateExit = "gate enter", "gate exit"
	// arrivalDelay is an upper bound of how long a process collects arrivals in one record before it writes them.
	arrivalDelay = time.Second
)

// A session combines the evidence: which process made which change, and when each process saw the changes by other
// processes.
type session struct {
	Evidence
	processes      []*process
	byHost         map[lot.Host]*process
	withHistory    []*process   // the processes with a history
	distinctStates []*NodeState // the states without duplicates
	unreached      []lot.Host   // the running processes that the verdict could not reach
	missing        string       // says which evidence the histories lack; empty if they are complete
	hasSeveralLogs bool         // the histories belong to several replicated logs, which no order connects
	completeSince  uint64       // changes with a lower stamp may be missing in the histories

	changes []changeRecord
	// groups has a slice for each vehicle and for each setting, with all changes of this vehicle or setting. The slices
	// are in the order of the plates, and the changes in each slice are in the order of their processes and places.
	groups [][]*changeRecord

	figures Figures

	faultByID       map[uint64]*period
	faults          []period // sorted by their beginning
	faultTimes      []period // the periods in which at least one fault was in force
	suspectedFaults []period // see findSuspectedFaults; sorted by their beginning
}

// A process is one run of a node, from its start to its end.
type process struct {
	lot.Host
	id                   int                    // the index in session.processes
	history              *history.History       // nil if the history was not found
	state                *NodeState             // nil if the verdict could not reach the process
	unreached            bool                   // the process runs, but the verdict could not reach it
	changes              []changeRecord         // the changes that this process made, in their order; a part of session.changes
	arrivals             map[*process][]arrival // for each other process, when its changes arrived here; sorted by First
	cutoff               int32                  // the place of the first record that may be newer than the states
	hasUnrecordedChanges bool                   // other processes have seen changes by this one that its history does not describe
	isMentioned          bool                   // some process has seen a change by this process
	data                 string                 // history.CreatedData or history.RecoveredData; empty if the process had the lot only in memory
	boot                 string                 // see history.Booted; empty if unknown
	wasUnreachable       bool                   // some process has listed it as failed, or has seen it leave during a fault that affected it
	leftGracefully       bool                   // some process has seen it leave in order: see readDepartures
	hasRunGates          bool
	hasLeft              bool // a user has stopped the process
	hasDecisions         bool // the history has a refusal, or an entry through a gate
}

// An arrival records at which place in its history a process saw some changes by another process.
type arrival struct {
	spans.Span
	index int32
}

// A changeRecord has the parts of a lot.Change that the checks need. A session can have hundreds of thousands of
// changes, so this type must stay small.
type changeRecord struct {
	seq, stamp uint64
	micros     int64 // since 1970
	process    *process
	setting    *lot.Setting // nil if this is not a change of a setting
	foundIn    *NodeState   // the latest state in which checkLost found this entry
	plate      lot.Plate    // for a setting, the result of settingPlate
	index      int32        // the place in the history of the process
	groupIndex int32        // the index in session.groups; -1 if this is neither a change of a vehicle nor of a setting
	gate       uint16
	kind       history.Kind
	byGate     bool // a gate let the vehicle in
}

func (c *changeRecord) at() time.Time { return time.UnixMicro(c.micros) }

func newSession(e Evidence) *session {
	s := &session{Evidence: e, byHost: make(map[lot.Host]*process)}
	changes := 0
	for _, h := range e.Histories {
		p := s.process(h.Host)
		if p.history == nil {
			p.history = &h
			s.withHistory = append(s.withHistory, p)
			changes += h.Records.Changes()
		}
	}
	for i := range e.States {
		st := &e.States[i]
		s.process(st.Host).state = st
		for host, seen := range st.Seen {
			p := s.process(host)
			if len(seen) > 0 {
				p.isMentioned = true
			}
		}
		// Most nodes have the same entries. To save memory, their states share one copy. The method equal does not trust the
		// digests, because a digest may be wrong.
		if same := slices.IndexFunc(s.distinctStates, st.equal); same >= 0 {
			st.Entries = s.distinctStates[same].Entries
		} else {
			s.distinctStates = append(s.distinctStates, st)
		}
	}
	for h := range e.Running {
		p := s.process(h)
		if p.state == nil {
			p.unreached = true
			s.unreached = append(s.unreached, h)
		}
	}
	slices.SortStableFunc(s.unreached, lot.Host.Compare)
	s.readFaults()
	s.changes = make([]changeRecord, 0, changes) // must not grow, because that would invalidate pointers to its elements
	for _, p := range s.withHistory {
		if !s.readHistory(p) {
			p.history.Damaged = true
		}
		s.readDepartures(p)
		for origin, arrivals := range p.arrivals {
			slices.SortStableFunc(arrivals, func(a, b arrival) int { return cmp.Compare(a.First, b.First) })
			origin.isMentioned = true
		}
	}
	if !s.isCRDT() {
		s.stampLoadedEntries()
		s.alignTimesWithLog()
	}
	s.groupChanges()
	s.markGateEntries()
	s.findMissing()
	s.findSuspectedFaults()
	return s
}

// process returns the process h of this session. If the session does not have h yet, process adds it.
func (s *session) process(h lot.Host) *process {
	p := s.byHost[h]
	if p == nil {
		p = &process{Host: h, id: len(s.processes), arrivals: make(map[*process][]arrival), cutoff: neverSeen}
		s.byHost[h] = p
		s.processes = append(s.processes, p)
	}
	return p
}

// readHistory adds the changes and arrivals that a history records. If the history contradicts itself, readHistory
// ignores the rest of it and returns false.
//
// Users may go on while the verdict fetches the histories one after the other, so one history can depend on changes that
// another one lacks. Therefore the session ends with the states: it leaves out later changes, answers and decisions.
func (s *session) readHistory(p *process) bool {
	requested := s.Requested
	if p.state != nil && !s.Local[p.Host] { // convert Requested to the clock of p, which showed LastSeen when our clock showed Now
		requested = p.history.LastSeen.Add(s.Requested.Sub(s.Now))
	}
	seen := make(map[*process]spans.Set)
	start := len(s.changes)
	lastInStates := s.lastInStates(p)
	recent := requested.Add(-arrivalDelay)
	isAhead := false // the process has a change that all states lack
	for i, r := range p.history.Records.All() {
		index := int32(i)
		if p.cutoff == neverSeen && !s.Requested.IsZero() && r.Real.After(recent) {
			switch {
			case isAhead:
			case r.Kind.IsChange():
				isAhead = r.First > lastInStates
			case r.Kind == history.Saw, r.Kind == history.Answered:
				isAhead = s.firstUnseen(r) > 0
			}
			if isAhead && r.Real.After(requested) {
				p.cutoff = index
			}
		}
		switch r.Kind {
		case history.Refused:
			p.hasDecisions = true
		case history.GateStarted:
			p.hasRunGates = true
		case history.Ended:
			p.hasLeft = r.Text == phrase.Left
		case history.Member:
			p.boot = cmp.Or(history.BootIn(r), p.boot)
			p.data = cmp.Or(r.Data(), p.data)
			if len(s.processes) < maxProcesses {
				s.process(r.Host)
			}
		case history.Saw:
			if len(s.processes) >= maxProcesses && s.byHost[r.Host] == nil {
				return false
			}
			isUnrecorded := r.Host == p.Host && r.Last > uint64(len(p.changes))
			if isUnrecorded && p.history.Missing == 0 && index < p.cutoff {
				return false // a snapshot of the log has brought changes of this process, so no history says what they were
			}
			origin := s.process(r.Host)
			set := seen[origin]
			for _, span := range set.Add(spans.Span{First: r.First, Last: r.Last}) {
				p.arrivals[origin] = append(p.arrivals[origin], arrival{span, index})
			}
			seen[origin] = set
		case history.Entered, history.Exited, history.Set, history.Other:
			// The entries of a load all have one time, so in a replicated log only the states show which of them are too new.
			isRaftLoad := p.isSavedAuthor() && !s.isCRDT()
			mayBeTooNew := index >= p.cutoff || isRaftLoad
			if mayBeTooNew && r.First > lastInStates {
				continue
			}
			if n := len(p.changes); n > 0 && r.First != p.changes[n-1].seq+1 {
				return false
			}
			s.changes = append(s.changes, changeRecord{
				seq:        r.First,
				stamp:      r.Stamp,
				micros:     r.Real.UnixMicro(),
				plate:      r.Plate,
				process:    p,
				index:      index,
				groupIndex: -1,
				gate:       uint16(min(uint(r.Gate), math.MaxUint16)),
				kind:       r.Kind,
			})
			p.changes = s.changes[start:]
			if r.Kind == history.Set {
				c := &s.changes[len(s.changes)-1]
				c.setting = new(r.Setting)
				c.plate = settingPlate(r.Setting.Name)
			}
		}
	}
	return true
}

// lastInStates returns the number of the latest change by p that any state has.
func (s *session) lastInStates(p *process) (last uint64) {
	for _, st := range s.distinctStates {
		last = max(last, st.Seen[p.Host].Last())
	}
	return last
}

// answers yields the answers to commands in all histories, up to the states.
func (s *session) answers() iter.Seq2[*process, *history.Record] {
	return func(yield func(*process, *history.Record) bool) {
		for _, p := range s.withHistory {
			for i, r := range p.history.Records.All() {
				if r.Kind != history.Answered || int32(i) >= p.cutoff {
					continue
				}
				if !yield(p, r) {
					return
				}
			}
		}
	}
}

// settingPlate returns the plate under which a session keeps the changes of a setting. No vehicle has such a plate.
func settingPlate(name string) lot.Plate { return lot.Plate("\x00" + name) }

// groupChanges fills session.groups, and sets the groupIndex of each change.
func (s *session) groupChanges() {
	all := make([]*changeRecord, 0, len(s.changes))
	for i := range s.changes {
		if c := &s.changes[i]; c.kind != history.Other {
			all = append(all, c)
		}
	}
	slices.SortFunc(all, func(a, b *changeRecord) int {
		return cmp.Or(cmp.Compare(a.plate, b.plate), cmp.Compare(a.process.id, b.process.id), cmp.Compare(a.index, b.index))
	})
	s.groups = make([][]*changeRecord, 0, len(all))
	first := 0
	for i, c := range all {
		if c.plate != all[first].plate || i == 0 {
			first = i
			s.groups = append(s.groups, nil)
		}
		c.groupIndex = int32(len(s.groups) - 1)
		s.groups[c.groupIndex] = all[first : i+1]
	}
}

// findGroup returns the index of the changes of a plate in session.groups, or -1 if there are none.
func (s *session) findGroup(p lot.Plate) int {
	i, isFound := slices.BinarySearchFunc(s.groups, p, func(changes []*changeRecord, p lot.Plate) int {
		return cmp.Compare(changes[0].plate, p)
	})
	if !isFound {
		return -1
	}
	return i
}

// markGateEntries finds the entries of vehicles that a gate let in. It sets byGate in these entries, and hasDecisions
// in the processes that made them.
func (s *session) markGateEntries() {
	for _, r := range s.answers() {
		if r.Code != "" || r.Text != gateEnter {
			continue
		}
		if c := s.answeredChange(r); c != nil && c.kind == history.Entered {
			c.byGate = true
			c.process.hasDecisions = true
		}
	}
}

// answeredChange returns the entry, the exit or the new setting that an answer confirms, or nil if the histories lack
// this change. It may be the second change of the answer, because a gate also changes its counter.
func (s *session) answeredChange(r *history.Record) *changeRecord {
	for seq := r.First; seq <= min(r.Last, r.First+1); seq++ {
		if c := s.byHost[r.Host].change(seq); c != nil && c.kind != history.Other {
			return c
		}
	}
	return nil
}

// hasExited reports whether p is gone, as opposed to reachable or merely cut off.
func (p *process) hasExited() bool { return p.state == nil && !p.unreached }

// isSavedAuthor reports whether p is not a real process, but stands for the author of entries from a saved lot.
func (p *process) isSavedAuthor() bool { return p.history != nil && p.history.LoadedBy != lot.Host{} }
