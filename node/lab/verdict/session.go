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
	"parking/node/lab/internal/shape"
)

const (
	// neverSeen is the history index of a change that never arrived. It compares greater than any real index.
	neverSeen = math.MaxInt32
	// maxProcesses caps how many distinct processes the histories can introduce.
	maxProcesses = 1 << 14
	// Command names in the records of gate requests.
	gateEnter, gateExit = "gate enter", "gate exit"
	// arrivalDelay bounds how long a history buffers arrivals to coalesce them.
	arrivalDelay = time.Second
)

// A session indexes the evidence for the checks: who made each change, who saw it when, and which faults were active.
type session struct {
	Evidence
	processes      []*process
	byHost         map[lot.Host]*process
	withHistory    []*process
	distinctStates []*NodeState // States, deduplicated by content
	unreached      []lot.Host   // running, but reported no state
	missing        string       // describes the gaps in the histories; empty if there are none
	hasSeveralLogs bool         // the histories span unrelated Raft logs
	completeSince  uint64       // changes with lower stamps may be unrecorded; 0 if all are known

	changes []changeRecord
	// groups holds the changes to each plate or setting, sorted by plate. Each group is sorted by process ID, then index.
	groups [][]*changeRecord

	figures Figures

	faultByID       map[uint64]*period
	shapes          shape.Index // see shapeOf
	faults          []period    // sorted by start
	faultTimes      []period    // the union of faults
	suspectedFaults []period    // sorted by start; see findSuspectedFaults
}

// A process is one incarnation of a node.
type process struct {
	lot.Host
	id                   int                    // position in session.processes
	history              *history.History       // nil if not found
	state                *NodeState             // nil if exited or unreachable
	unreached            bool                   // running, but reported no state
	changes              []changeRecord         // its own changes, in sequence; a subslice of session.changes
	arrivals             map[*process][]arrival // keyed by author, sorted by First
	cutoff               int32                  // index of the first record that may postdate the states, or neverSeen
	hasUnrecordedChanges bool                   // see session.hasUnrecordedChanges
	isMentioned          bool                   // some process has seen one of its changes
	data                 string                 // history.CreatedData or history.RecoveredData; empty without a data directory
	boot                 string                 // the machine's boot ID, if known
	wasUnreachable       bool                   // a peer saw it fail, or leave while a fault may have affected it
	leftGracefully       bool                   // according to a peer; see readDepartures
	hasRunGates          bool
	hasLeft              bool // stopped by a user, according to its own history
	hasDecisions         bool // it refused a request or admitted a vehicle at a gate
}

// An arrival is a range of sequence numbers and the history index at which they were first seen.
type arrival struct {
	spans.Span
	index int32
}

// A changeRecord is a compact [lot.Change]. Keep it small: a session can have hundreds of thousands.
type changeRecord struct {
	seq, stamp uint64
	micros     int64 // Unix time
	process    *process
	setting    *lot.Setting // nil unless kind is history.Set
	foundIn    *NodeState   // scratch for checkLost: the last state found to hold this entry
	plate      lot.Plate    // for a setting, see settingPlate
	index      int32        // into the author's history
	groupIndex int32        // into session.groups; -1 for history.Other
	gate       uint16
	kind       history.Kind
	byGate     bool // admitted by a gate, and so subject to its capacity check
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
		// Most states are identical, so share their entries to save memory. Compare contents, since a digest could be wrong.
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
	s.changes = make([]changeRecord, 0, changes) // must never reallocate, since we keep pointers into it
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
	s.findIncomplete()
	s.findSuspectedFaults()
	return s
}

// process returns the process for h, creating it if necessary.
func (s *session) process(h lot.Host) *process {
	p := s.byHost[h]
	if p == nil {
		p = &process{Host: h, id: len(s.processes), arrivals: make(map[*process][]arrival), cutoff: neverSeen}
		s.byHost[h] = p
		s.processes = append(s.processes, p)
	}
	return p
}

// readHistory indexes p's changes and arrivals. It stops and returns false if the history is inconsistent or exceeds
// maxProcesses.
//
// Writes can continue while the histories are being fetched, so one history may refer to changes that another doesn't
// have yet. To get a consistent cut, readHistory sets p.cutoff where p moves past the states. The checks ignore later
// answers and decisions, and later changes that are in no state.
func (s *session) readHistory(p *process) bool {
	requested := s.Requested
	if p.state != nil && !s.Local[p.Host] { // translate to p's clock, taking its LastSeen as our Now
		requested = p.history.LastSeen.Add(s.Requested.Sub(s.Now))
	}
	seen := make(map[*process]spans.Set)
	start := len(s.changes)
	lastInStates := s.lastInStates(p)
	recent := requested.Add(-arrivalDelay)
	isAhead := false // p has seen a change that is in no state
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
				return false // p's own changes arrived in a Raft snapshot, so their content was never recorded
			}
			origin := s.process(r.Host)
			set := seen[origin]
			for _, span := range set.Add(spans.Span{First: r.First, Last: r.Last}) {
				p.arrivals[origin] = append(p.arrivals[origin], arrival{span, index})
			}
			seen[origin] = set
		case history.Entered, history.Exited, history.Set, history.Other:
			// Loaded entries all share one time, so under Raft only the states can tell which came too late.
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

// lastInStates returns p's highest sequence number in any state.
func (s *session) lastInStates(p *process) (last uint64) {
	for _, st := range s.distinctStates {
		last = max(last, st.Seen[p.Host].Last())
	}
	return last
}

// answers yields every Answered record before the cutoff, with the process that replied.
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

// settingPlate returns a pseudo-plate that lets a setting be modelled like a vehicle. It can't collide with a real plate.
func settingPlate(name string) lot.Plate { return lot.Plate("\x00" + name) }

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

// findGroup returns p's index in s.groups, or -1.
func (s *session) findGroup(p lot.Plate) int {
	i, isFound := slices.BinarySearchFunc(s.groups, p, func(changes []*changeRecord, p lot.Plate) int {
		return cmp.Compare(changes[0].plate, p)
	})
	if !isFound {
		return -1
	}
	return i
}

// markGateEntries flags the entries that a gate admitted. Only the Answered record tells them from those of track_entry.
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

// answeredChange returns the entry, exit or setting that r acknowledges, or nil if it isn't recorded. It looks at two
// changes because a gate also updates its counter.
func (s *session) answeredChange(r *history.Record) *changeRecord {
	for seq := r.First; seq <= min(r.Last, r.First+1); seq++ {
		if c := s.byHost[r.Host].change(seq); c != nil && c.kind != history.Other {
			return c
		}
	}
	return nil
}

// hasExited reports whether p is gone, as opposed to reachable or merely unresponsive.
func (p *process) hasExited() bool { return p.state == nil && !p.unreached }

// isSavedAuthor reports whether p is the synthetic author of entries loaded from a saved lot.
func (p *process) isSavedAuthor() bool { return p.history != nil && p.history.LoadedBy != lot.Host{} }
