package cluster

import (
	"maps"
	"slices"
	"time"

	"parking/lot"
	"parking/node/member"
)

// replacementTimeout limits how long the view shows the new process of a restarted node (a [Replacement]) while Serf
// refuses it. Usually Serf accepts it sooner, because SWIM notices the death of the former process.
const replacementTimeout = 30 * time.Second

// acceptedTimeout is how long the view still shows the new process of a restarted node after Serf has accepted it. Late
// gossip about the death of the former process can make memberlist list the new process as failed for a moment.
const acceptedTimeout = time.Second

// A Replacement is the new process of a node that has restarted at another address. memberlist refuses this process
// until SWIM has noticed the death of the former one, which can take seconds. Meanwhile the view shows the
// Replacement.
type Replacement struct {
	Member
	Former   Member    // the former process, as Serf lists it now
	until    time.Time // when the view removes the replacement
	accepted bool      // Serf lists the new process
}

// Replace makes the view show next, the new process of a node, although Serf still lists the former process. addr is
// the address of next. ok is false if Replace has changed nothing, because Serf would accept next or the view shows it
// already.
func (v *View) Replace(next lot.Host, addr string) (former Member, ok bool) {
	former, listed := v.InSerf(next.Node)
	v.mu.Lock()
	defer v.mu.Unlock()
	isLivePeer := listed && !former.Self && former.Status == member.Alive
	isKnown := former.Incarnation == next.Incarnation || v.replacements[next.Node].Host() == next
	if !isLivePeer || isKnown {
		return former, false
	}
	m := Member{Member: member.Member{Name: next.Node, Addr: addr, Incarnation: next.Incarnation, Status: member.Alive}}
	v.replacements[next.Node] = Replacement{Member: m, Former: former, until: time.Now().Add(replacementTimeout)}
	v.Refresh()
	time.AfterFunc(replacementTimeout, v.Refresh)
	return former, true
}

// InSerf returns the member with the given name as Serf lists it, without the corrections of this view.
func (v *View) InSerf(name string) (Member, bool) {
	for _, m := range v.agent.Members() {
		if m.Name == name {
			return Member{Member: m, Self: name == v.self.Node}, true
		}
	}
	return Member{}, false
}

// applyReplacement returns the new process that replaces a member in this view, or the member itself if no process
// replaces it. The caller must hold v.mu.
func (v *View) applyReplacement(m Member) Member {
	r, ok := v.replacements[m.Name]
	if !ok {
		return m
	}
	if m.Incarnation == r.Incarnation && !r.accepted {
		r.accepted = true
		r.until = time.Now().Add(acceptedTimeout)
		time.AfterFunc(acceptedTimeout, v.Refresh)
	}
	isThirdProcess := m.Incarnation != r.Former.Incarnation && m.Incarnation != r.Incarnation
	if isThirdProcess || !time.Now().Before(r.until) {
		delete(v.replacements, m.Name)
		return m
	}
	r.Former = m
	v.replacements[m.Name] = r
	return r.Member
}

// Replacements returns the new processes that this view shows, but that Serf has not accepted yet.
func (v *View) Replacements() []Replacement {
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.DeleteFunc(slices.Collect(maps.Values(v.replacements)), func(r Replacement) bool { return r.accepted })
}

// DropReplacement removes the new process h from this view. Then the view shows the process that Serf lists.
func (v *View) DropReplacement(h lot.Host) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.replacements[h.Node].Host() == h {
		delete(v.replacements, h.Node)
		v.Refresh()
	}
}

// NameOwner returns the live member that has taken over the name of the process h. ok is true only if this view listed
// h just before that member. Without this condition, both processes could end, because each could learn from a
// different node that it has lost the name. A [Replacement] does not own the name yet, because the former process may
// answer again.
func (v *View) NameOwner(h lot.Host) (owner Member, ok bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.former[h.Node] != h {
		return Member{}, false
	}
	r := v.replacements[h.Node]
	return find(v.members, func(m Member) bool {
		isSuccessor := m.Name == h.Node && m.Host() != h
		isPending := !r.accepted && m.Host() == r.Host()
		return isSuccessor && m.Status == member.Alive && !isPending
	})
}
