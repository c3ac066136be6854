package verdict

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"parking/lot"
	"parking/lot/spans"
	"parking/node/lab/history"
)

// A cluster simulates a session with simple replicas that keep histories as real nodes do. Changes travel only when a
// test calls receive or merge.
type cluster struct {
	t     testing.TB
	nodes []*node
	bug   bug
	e     Evidence
}

// A bug selects defects to plant in every replica. The verdict must catch each one.
type bug struct {
	forgetEntry, forgetSeen, ignoreExit, removeUnseen, ignoreSetting, loseAcknowledged, restoreRemoved, overfillLot bool
}

type dot struct {
	host lot.Host
	seq  uint64
}

// A mutation is a change as sent between replicas.
type mutation struct {
	dot
	history.Record
	supersedes []dot
}

type node struct {
	cluster      *cluster
	host         lot.Host
	log          *history.Log
	missing      int // number of records to drop from the start of the history
	damaged      bool
	finalHistory *history.History // nil until the node crashes
	unreached    bool             // the verdict can't reach this node
	hidden       bool             // its history is withheld from the verdict
	remote       bool             // runs on another machine
	skew         time.Duration    // how far its clock is ahead when the histories are collected
	loadedBy     *node            // set on a saved lot's synthetic author: the node that loaded the lot

	seq     uint64
	stamp   uint64
	all     map[dot]*mutation
	removed map[dot]bool
	running map[lot.GateID]bool
	faults  map[uint64]string
}

func simulate(t *testing.T, f func(t *testing.T, w *cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) { f(t, &cluster{t: t, e: Evidence{Ledger: "crdt"}}) })
}

func (w *cluster) start(name string) *node { return w.startAs(name, history.Unhindered) }

// startAs is like start, but under Raft it records the node's initial health, either history.Hindered or history.Unhindered.
func (w *cluster) startAs(name, state string) *node {
	n := &node{
		cluster: w, host: lot.Host{Node: name, Incarnation: uint64(len(w.nodes) + 1)},
		all: make(map[dot]*mutation), removed: make(map[dot]bool), running: make(map[lot.GateID]bool), faults: make(map[uint64]string),
	}
	var err error
	if n.log, err = history.NewLog(new(history.Memory), n.host, "crdt"); err != nil {
		w.t.Fatal(err)
	}
	if w.e.Ledger == "raft" {
		n.note(n, state)
	}
	w.nodes = append(w.nodes, n)
	return n
}

// startThree starts three nodes that all know the lot's settings. The lot has one gate, which runs on larry.
func (w *cluster) startThree(spaces int) (larry, gary, harry *node) {
	larry, gary, harry = w.start("larry"), w.start("gary"), w.start("harry")
	a := larry.set("spaces", spaces, true)
	b := larry.set("gates", 1, true)
	larry.startGates(1)
	gary.receive(a, b)
	harry.receive(a, b)
	return larry, gary, harry
}

// entries returns the entries of plate p that haven't been removed.
func (n *node) entries(p lot.Plate) (out []*mutation) {
	for d, c := range n.all {
		if c.Kind == history.Entered && c.Plate == p && !n.removed[d] {
			out = append(out, c)
		}
	}
	return out
}

func (n *node) countVehicles() int {
	plates := make(map[lot.Plate]bool)
	for d, c := range n.all {
		if c.Kind == history.Entered && !n.removed[d] {
			plates[c.Plate] = true
		}
	}
	return len(plates)
}

// setting returns a setting's value, resolving concurrent writes as the real ledger does.
func (n *node) setting(name string) int {
	var best *mutation
	for d, c := range n.all {
		if c.Kind != history.Set || c.Setting.Name != name || n.removed[d] {
			continue
		}
		switch isInitial := c.Setting.Initial; {
		case best == nil, best.Setting.Initial && !isInitial:
			best = c
		case best.Setting.Initial == isInitial && (c.compareRank(best) > 0) != isInitial:
			best = c
		}
	}
	if best == nil {
		return 0
	}
	return best.Setting.Value
}

func (c *mutation) compareRank(o *mutation) int {
	return cmp.Or(cmp.Compare(c.Stamp, o.Stamp), cmp.Compare(c.host.Node, o.host.Node), cmp.Compare(c.host.Incarnation, o.host.Incarnation), cmp.Compare(c.seq, o.seq))
}

// makeChange records and applies a local change. The change supersedes whatever n holds for the same plate or setting.
func (n *node) makeChange(r history.Record) *mutation {
	n.seq++
	n.stamp = max(n.stamp+1, uint64(time.Now().UnixMilli())<<16)
	r.First, r.Last, r.Stamp = n.seq, n.seq, n.stamp
	c := &mutation{dot: dot{n.host, n.seq}, Record: r}
	for d, o := range n.all {
		if !n.removed[d] && (r.Kind == history.Set && o.Kind == history.Set && o.Setting.Name == r.Setting.Name ||
			r.Kind != history.Set && o.Kind == history.Entered && o.Plate == r.Plate) {
			c.supersedes = append(c.supersedes, d)
		}
	}
	n.log.Add(r)
	n.apply(c)
	return c
}

func (n *node) enter(p lot.Plate) *mutation {
	return n.makeChange(history.Record{Kind: history.Entered, Plate: p, Gate: 1})
}

func (n *node) exit(p lot.Plate) *mutation {
	return n.makeChange(history.Record{Kind: history.Exited, Plate: p, Gate: 1})
}

func (n *node) set(name string, v int, isInitial bool) *mutation {
	return n.makeChange(history.Record{Kind: history.Set, Setting: lot.Setting{Name: name, Value: v, Initial: isInitial}})
}

// apply merges c into the replica, subject to the planted bugs.
func (n *node) apply(c *mutation) {
	bug := n.cluster.bug
	mine := c.host == n.host
	n.stamp = max(n.stamp, c.Stamp)
	n.all[c.dot] = c
	if bug.forgetEntry && !mine && c.Kind == history.Entered && c.seq%7 == 3 {
		n.removed[c.dot] = true
	}
	if bug.ignoreSetting && !mine && c.Kind == history.Set && c.seq%3 == 0 {
		n.removed[c.dot] = true
		return
	}
	if bug.ignoreExit && !mine && c.Kind == history.Exited && c.seq%5 == 2 {
		return
	}
	for _, d := range c.supersedes {
		n.removed[d] = true
	}
	if bug.restoreRemoved { // as if a late duplicate had resurrected an entry
		for d, o := range n.all {
			if n.removed[d] && o.host != n.host && o.Kind == history.Entered && (d.seq+c.seq)%11 == 1 {
				delete(n.removed, d)
			}
		}
	}
	if bug.removeUnseen && c.Kind == history.Exited {
		for _, e := range n.entries(c.Plate) {
			n.removed[e.dot] = true
		}
	}
}

func (n *node) receive(all ...*mutation) {
	for _, c := range all {
		if n.all[c.dot] == nil {
			n.log.Add(history.Record{Kind: history.Saw, Host: c.host, First: c.seq, Last: c.seq})
			n.apply(c)
		}
	}
}

func (n *node) merge(o *node) {
	for _, c := range o.sorted() {
		if n.all[c.dot] == nil {
			n.log.Add(history.Record{Kind: history.Saw, Host: c.host, First: c.seq, Last: c.seq})
			n.apply(c)
		}
	}
}

func (n *node) sorted() []*mutation {
	return slices.SortedFunc(maps.Values(n.all), func(a, b *mutation) int { return a.compareRank(b) })
}

// acknowledge records that the command which made c succeeded. The need argument is how many other nodes had to confirm
// the change.
func (n *node) acknowledge(c *mutation, need int) *mutation {
	what := "track_entry"
	if c.Kind == history.Exited {
		what = "track_exit"
	}
	n.answer(c, what, need)
	return c
}

func (n *node) answer(c *mutation, what string, need int) {
	n.log.Add(history.Record{Kind: history.Answered, Text: what, Plate: c.Plate, Gate: 1, Host: c.host, First: c.seq, Last: c.seq, Need: need, Stamp: n.stamp})
}

func (n *node) refuse(code lot.Code, p lot.Plate) {
	n.log.Add(history.Record{Kind: history.Refused, Text: "track_entry", Plate: p, Code: code})
}

func (n *node) startGates(gates ...lot.GateID) {
	for _, g := range gates {
		n.running[g] = true
		n.log.Add(history.Record{Kind: history.GateStarted, Gate: g})
	}
}

func (n *node) stopGates(gates ...lot.GateID) {
	for _, g := range gates {
		delete(n.running, g)
		n.log.Add(history.Record{Kind: history.GateStopped, Gate: g})
	}
}

// note records in n's history that the given node, which may be n itself, has the given status.
func (n *node) note(about *node, status string) {
	n.log.Add(history.Record{Kind: history.Member, Host: about.host, Text: status})
}

func (n *node) injectFault(id uint64, what string) {
	n.faults[id] = what
	n.log.Add(history.Record{Kind: history.FaultBegan, First: id, Text: what})
}

func (n *node) heal(id uint64) {
	n.log.Add(history.Record{Kind: history.FaultEnded, First: id, Text: n.faults[id]})
	delete(n.faults, id)
}

// crash kills the node but keeps its history.
func (n *node) crash() *node {
	h := n.history()
	n.finalHistory = &h
	return n
}

func (n *node) history() history.History {
	if n.finalHistory != nil {
		return *n.finalHistory
	}
	h, ok := history.Read(n.log.Segments())
	if !ok || h.Damaged {
		n.cluster.t.Fatalf("history of %v: %+v", n.host, h)
	}
	return h
}

func historyOf(t testing.TB, l lot.Host, all ...history.Record) history.History {
	t.Helper()
	log, err := history.NewLog(new(history.Memory), l, "crdt")
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range all {
		log.Add(r)
	}
	h, ok := history.Read(log.Segments())
	if !ok || h.Damaged || h.Missing > 0 || h.Records.Len() < len(all) {
		t.Fatalf("%d of %d records of %v, %d cut off", h.Records.Len(), len(all), l, h.Missing)
	}
	return h
}

func withoutFirst(t testing.TB, h history.History, n int) history.History {
	t.Helper()
	var rest []history.Record
	for place, r := range h.Records.All() {
		if place >= n {
			rest = append(rest, *r)
		}
	}
	h.Records, h.Missing, h.From = historyOf(t, h.Host, rest...).Records, n, rest[0].Real
	return h
}

func (n *node) state() NodeState {
	s := NodeState{Host: n.host, Seen: make(map[lot.Host]spans.Set), Spaces: n.setting("spaces"), Gates: n.setting("gates")}
	for _, c := range n.sorted() {
		if n.cluster.bug.forgetSeen && c.seq%9 == 4 {
			continue
		}
		set := s.Seen[c.host]
		set.Add(spans.Span{First: c.seq, Last: c.seq})
		s.Seen[c.host] = set
		if c.Kind == history.Entered && !n.removed[c.dot] {
			s.AddEntries(entry(c.host, c.seq, c.Plate))
		}
	}
	s.Digest = fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, s.Seen, s.entriesSum, s.Spaces, s.Gates)))
	s.Running = slices.Sorted(maps.Keys(n.running))
	s.Faults = slices.Sorted(maps.Values(n.faults))
	return s
}

func entry(by lot.Host, seq uint64, p lot.Plate) history.Record {
	return history.Record{Kind: history.Present, Host: by, First: seq, Plate: p}
}

func worstLevel(c Check) (out Level) {
	for _, f := range c.Findings {
		if out == "" || f.Level == Broken || out == Allowed {
			out = f.Level
		}
	}
	return out
}

func (w *cluster) evidence() Evidence {
	w.t.Helper()
	e := w.e
	e.Now = time.Now()
	e.Requested = e.Now.Add(time.Microsecond)
	e.Local, e.Running = make(map[lot.Host]bool), make(map[lot.Host]bool)
	for _, n := range w.nodes {
		e.Local[n.host] = !n.remote
		switch {
		case n.unreached:
			e.Running[n.host] = true
		case n.finalHistory == nil:
			e.States = append(e.States, n.state())
		}
		if !n.hidden {
			h := n.history()
			if n.missing > 0 {
				h = withoutFirst(w.t, h, n.missing)
			}
			h.Damaged, h.LastSeen = n.damaged, h.LastSeen.Add(n.skew)
			if n.loadedBy != nil {
				h.LoadedBy = n.loadedBy.host
			}
			e.Histories = append(e.Histories, h)
		}
	}
	return e
}

// check runs Judge and fails the test unless each named check's worst finding has the given level ("" for no findings).
// Other checks may have only Allowed findings.
func (w *cluster) check(levels map[string]Level) Report {
	w.t.Helper()
	r := Judge(w.evidence())
	seen := 0
	for _, c := range r.Checks {
		got := worstLevel(c)
		want, named := levels[c.Name]
		if named {
			seen++
		}
		switch {
		case named:
			if got != want {
				w.t.Errorf("the worst level in check %q is %q, want %q; %s\n%+v", c.Name, got, want, c.Text, c.Findings)
			}
		case got != "" && got != Allowed:
			w.t.Errorf("the worst level in check %q is %q, want %q or no findings; %s\n%+v", c.Name, got, Allowed, c.Text, c.Findings)
		}
	}
	if seen != len(levels) {
		w.t.Errorf("unknown checks in %v", levels)
	}
	return r
}
