package cluster

import (
	"maps"
	"slices"
	"time"

	"parking/lot"
	"parking/node/member"
)

// replacementTimeout bounds how long a [Replacement] waits for Serf to accept it. SWIM normally declares the old
// process dead well before then.
const replacementTimeout = 30 * time.Second

// acceptedTimeout is how long a [Replacement] stays in effect once Serf has accepted it. Late gossip about the old
// process's death can briefly make memberlist mark the new one failed.
const acceptedTimeout = time.Second

// A Replacement is the new process of a node that restarted at a different address. memberlist rejects it until SWIM
// declares the old process dead, which can take seconds. In the meantime the View lists it in place of the old one.
type Replacement struct {
	Member
	Former   Member    // Serf's current entry for the node
	until    time.Time // when the Replacement expires
	accepted bool      // Serf has listed the new process
}

// Replace lists process next, at addr, in place of the live process that Serf has under the same name, and returns
// Serf's entry. It does nothing and returns false if Serf would accept next anyway or the View already lists it.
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

// InSerf returns Serf's entry for the named member, without the View's overrides.
func (v *View) InSerf(name string) (Member, bool) {
	for _, m := range v.agent.Members() {
		if m.Name == name {
			return Member{Member: m, Self: name == v.self.Node}, true
		}
	}
	return Member{}, false
}

// applyReplacement returns m's replacement, or m if it has none. It discards a replacement that has expired or been
// superseded. The caller must hold v.mu.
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

// Replacements returns the replacements that Serf has yet to accept.
func (v *View) Replacements() []Replacement {
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.DeleteFunc(slices.Collect(maps.Values(v.replacements)), func(r Replacement) bool { return r.accepted })
}

// DropReplacement undoes [View.Replace] for process h, reverting to Serf's entry.
func (v *View) DropReplacement(h lot.Host) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.replacements[h.Node].Host() == h {
		delete(v.replacements, h.Node)
		v.Refresh()
	}
}

// NameOwner returns the live member that has taken over process h's name, provided that the View listed h immediately
// before it. Without that condition, two rival processes could each hear from a different peer that they had lost the
// name, and both would exit. A [Replacement] doesn't own the name until Serf accepts it, since the old process may come back.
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
