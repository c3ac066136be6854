package fault

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/core/wait"
)

// A Link is one direction between two nodes. From and To are their names.
type Link struct{ From, To string }

// Compare orders links by From, then by To.
func (l Link) Compare(o Link) int {
	return cmp.Or(strings.Compare(l.From, o.From), strings.Compare(l.To, o.To))
}

func (l Link) touches(name string) bool { return l.From == name || l.To == name }

// String returns the link in the form "larry>gary".
func (l Link) String() string { return l.From + ">" + l.To }

// An Effect says what a fault does to packets and streams on a link. The zero Effect does nothing.
type Effect struct {
	Cut    bool
	Drop   float64       // share of packets that get lost, 0 to 1; on streams, TCP sends the lost bytes again
	Dup    float64       // share of packets that arrive twice, 0 to 1; streams are not affected
	Delay  time.Duration // how much later packets and bytes on streams arrive
	Jitter time.Duration // the largest random deviation from Delay

	// With DropPushes, the link loses the changes that From pushes to To, even the copies that other nodes forward. To can
	// still pull these changes.
	DropPushes bool
}

// MaxDelay limits the delay of a link, because this node keeps late packets in memory.
const MaxDelay = time.Minute

// Check refuses an effect with a value that is out of range.
func (e Effect) Check() error {
	if err := cmp.Or(checkProbability("drop", e.Drop), checkProbability("dup", e.Dup)); err != nil {
		return err
	}
	switch {
	case e.Delay < 0 || e.Delay > MaxDelay:
		return lot.Refuse(lot.Range, "delay %v: a delay is 0s to %v", e.Delay, MaxDelay)
	case e.Jitter < 0 || e.Jitter > e.Delay:
		return lot.Refuse(lot.Range, "jitter %v: it is 0s to the delay, which is %v", e.Jitter, e.Delay)
	case e.Delay%time.Microsecond != 0 || e.Jitter%time.Microsecond != 0: // messages to other nodes have whole microseconds
		return lot.Refuse(lot.Range, "delay %v jitter %v: give whole microseconds", e.Delay, e.Jitter)
	}
	return nil
}

func checkProbability(name string, p float64) error {
	if p < 0 || p > 1 || math.IsNaN(p) {
		return lot.Refuse(lot.Range, "%s %g%%: a share is 0%% to 100%%", name, p*100)
	}
	return nil
}

// combine returns the effect that two faults together have on a link.
func (e Effect) combine(o Effect) Effect {
	return Effect{
		Cut:    e.Cut || o.Cut,
		Drop:   1 - (1-e.Drop)*(1-o.Drop),
		Dup:    1 - (1-e.Dup)*(1-o.Dup),
		Delay:  e.Delay + o.Delay,
		Jitter: e.Jitter + o.Jitter,

		DropPushes: e.DropPushes || o.DropPushes,
	}
}

// Stops reports whether nothing gets through the link.
func (e Effect) Stops() bool { return e.Cut || e.Drop >= 1 }

// delaysStreams reports whether bytes on a stream arrive late.
func (e Effect) delaysStreams() bool { return e.Drop > 0 || e.Delay > 0 }

// String returns the effect in words, such as "cut" or "drop 30% delay 200ms jitter 50ms".
func (e Effect) String() string {
	if e.Cut {
		return "cut"
	}
	var parts []string
	if e.Drop > 0 {
		parts = append(parts, fmt.Sprintf("drop %.4g%%", e.Drop*100))
	}
	if e.Delay > 0 {
		parts = append(parts, "delay "+e.Delay.String())
	}
	if e.Jitter > 0 {
		parts = append(parts, "jitter "+e.Jitter.String())
	}
	if e.Dup > 0 {
		parts = append(parts, fmt.Sprintf("dup %.4g%%", e.Dup*100))
	}
	if e.DropPushes {
		parts = append(parts, "drop pushes")
	}
	return strings.Join(parts, " ")
}

// A Fault is the damage that one command of a user has done, either to links or to one node.
//
// The wording of What is a format. It is replicated and stored in histories, and this package, [parking/node/lab/history],
// stories and the live page all parse it.
type Fault struct {
	ID    uint64 // a random number, the same on all nodes
	What  string // the command, such as "partition larry | gary harry"
	By    string // the node at which the user gave the command
	Since time.Time
	Links map[Link]Effect // immutable; empty if the fault affects a node
	Node  string          // the affected node; "" if the fault affects links
	Stops bool            // the fault pauses Node
	Keep  bool            // the fault belongs to the names of the nodes, so it outlives their processes

	Healed bool // some links of the fault were healed, and Links has only the others
}

// Hinders reports whether the fault may stop a node, or may delay or lose what nodes send to each other.
// Doubled packets and a wrong clock do neither.
func (f Fault) Hinders() bool {
	if f.Node != "" {
		return f.Stops
	}
	for _, e := range f.Links {
		if e.Stops() || e.delaysStreams() || e.DropPushes {
			return true
		}
	}
	return false
}

// Cut returns the links that the fault cuts, sorted, in the form "larry>gary".
func (f Fault) Cut() (links []string) {
	for l, e := range f.Links {
		if e.Stops() {
			links = append(links, l.String())
		}
	}
	slices.Sort(links)
	return links
}

// Describe returns What, or a text about the remaining links if some were healed.
func (f Fault) Describe() string {
	if !f.Healed || len(f.Links) == 0 {
		return f.What
	}
	links := slices.SortedStableFunc(maps.Keys(f.Links), Link.Compare)
	first := links[0]
	rest := first.String()
	switch {
	case len(links) == 2 && links[1] == Link{From: first.To, To: first.From}:
		rest = first.From + "<>" + first.To
	case len(links) > 1:
		rest = fmt.Sprintf("%d links", len(links))
	}
	switch {
	case !strings.HasPrefix(f.What, "link "):
		return f.What + ", now only " + rest
	case f.Keep:
		return fmt.Sprintf("link %s %s %s", rest, f.Links[first], KeepOption)
	}
	return fmt.Sprintf("link %s %s", rest, f.Links[first])
}

// names returns the sorted names of the nodes that the fault affects.
func (f Fault) names() []string {
	names := map[string]bool{f.Node: true}
	for l := range f.Links {
		names[l.From] = true
		names[l.To] = true
	}
	delete(names, "")
	return slices.Sorted(maps.Keys(names))
}

// cuts reports whether the fault stops the streams between two nodes.
func (f Fault) cuts(a, b string) bool {
	return f.Links[Link{a, b}].Stops() || f.Links[Link{b, a}].Stops()
}

// MaxFaults is the maximum number of faults in one Table.
const MaxFaults = 256

// A Table has the faults that are in force on the links of one node. The zero Table has none. A Table is safe for
// concurrent use.
type Table struct {
	changed wait.Signal // sent when the faults have changed

	mu     sync.Mutex              // held while Add or Remove replaces the slice
	faults atomic.Pointer[[]Fault] // the oldest first
}

// combinedEffect returns the effect that all the faults together have on a link.
func combinedEffect(faults []Fault, l Link) (e Effect) {
	for _, f := range faults {
		e = e.combine(f.Links[l])
	}
	return e
}

// DropsGossip reports whether a fault loses the changes in an event of gossip on their way to a node.
func (t *Table) DropsGossip(payload []byte, to string) bool {
	if t.isEmpty() {
		return false
	}
	changes, _ := crdt.Decode(payload) // fails for events without changes
	return len(changes) > 0 && t.DropsPushes(changes[0].Dot.Replica.Node(), to)
}

// DropsPushes reports whether a fault loses the changes that one node pushes to another.
func (t *Table) DropsPushes(from, to string) bool {
	return combinedEffect(t.Faults(), Link{from, to}).DropPushes
}

// Faults returns the faults in the table, the oldest first.
func (t *Table) Faults() []Fault {
	if all := t.faults.Load(); all != nil {
		return slices.Clone(*all)
	}
	return nil
}

// Add adds a fault, which replaces a fault with the same ID. It reports false if the table is full.
func (t *Table) Add(f Fault) (ok bool) { return t.add(f, MaxFaults) }

// add adds a fault, unless the table has limit others.
func (t *Table) add(f Fault, limit int) (ok bool) {
	defer t.changed.Send()
	t.mu.Lock()
	defer t.mu.Unlock()
	others := slices.DeleteFunc(t.Faults(), func(o Fault) bool { return o.ID == f.ID })
	if len(others) >= limit {
		return false
	}
	faults := append(others, f)
	t.faults.Store(&faults)
	return true
}

func (t *Table) isEmpty() bool {
	all := t.faults.Load()
	return all == nil || len(*all) == 0
}

// A Healing is what a call of [Table.Remove] has done to one fault.
type Healing struct {
	Fault  Fault  // the fault before the call
	Healed []Link // sorted
	Rest   Fault  // the fault after the call; without links if all are healed
	Whole  bool   // all links are healed

	// Deprecated: use Healed.
	Links []Link
}

// Remove heals the selected links of each fault. It returns the sorted links that had faults, and a Healing
// for each fault that has changed.
func (t *Table) Remove(selected func(Fault, Link) bool) (links []Link, healings []Healing) {
	defer t.changed.Send()
	t.mu.Lock()
	defer t.mu.Unlock()
	var left []Fault
	for _, f := range t.Faults() {
		h := Healing{Fault: f, Rest: f}
		h.Rest.Links = maps.Clone(f.Links)
		for l := range f.Links {
			if selected(f, l) {
				h.Healed = append(h.Healed, l)
				delete(h.Rest.Links, l)
			}
		}
		if len(h.Healed) > 0 {
			h.Rest.Healed = true
			slices.SortStableFunc(h.Healed, Link.Compare)
			h.Whole = len(h.Rest.Links) == 0
			h.Links = h.Healed
			healings = append(healings, h)
			links = append(links, h.Healed...)
		}
		if len(h.Rest.Links) > 0 {
			left = append(left, h.Rest)
		}
	}
	t.faults.Store(&left)
	slices.SortStableFunc(links, Link.Compare)
	return slices.Compact(links), healings
}
