package cluster

import (
	"slices"
	"strings"
	"time"

	"parking/lot"
	"parking/node/member"
)

// rememberTimeout is how long the view lists a process after the latest call of Remember: as long as Serf lists a
// failed member.
const rememberTimeout = time.Hour

// A remembered process is known to exist, although Serf may not list it.
type remembered struct {
	member.Member
	expiry *time.Timer
}

// Remember makes the view list the process h at addr as failed, until Serf lists its node as alive, or for an hour. So
// commands can name a node that is out of reach, and this node joins it as soon as it answers.
func (v *View) Remember(h lot.Host, addr string) {
	m := member.Member{Name: h.Node, Addr: addr, Incarnation: h.Incarnation, Status: member.Failed}
	v.mu.Lock()
	defer v.mu.Unlock()
	if old := v.remembered[m.Name]; old.Member == m {
		wasPending := old.expiry.Reset(rememberTimeout)
		if wasPending {
			return
		}
	}
	r := remembered{Member: m}
	r.expiry = time.AfterFunc(rememberTimeout, func() {
		v.mu.Lock()
		defer v.mu.Unlock()
		if v.remembered[m.Name] == r {
			delete(v.remembered, m.Name)
			v.Refresh()
		}
	})
	v.remembered[m.Name] = r
	v.Refresh()
}

// Forget undoes Remember.
func Forget(v *View, h lot.Host) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if r, ok := v.remembered[h.Node]; ok && r.Incarnation == h.Incarnation {
		r.expiry.Stop()
		delete(v.remembered, h.Node)
		v.Refresh()
	}
}

// addRemembered adds the remembered processes to Serf's sorted list. Each replaces an earlier process of its node. The
// caller must hold v.mu.
func (v *View) addRemembered(listed []member.Member) []member.Member {
	for name, r := range v.remembered {
		i, isListed := slices.BinarySearchFunc(listed, name, func(m member.Member, name string) int {
			return strings.Compare(m.Name, name)
		})
		switch {
		case !isListed:
			listed = slices.Insert(slices.Clip(listed), i, r.Member)
		case v.replacements[name].Incarnation == r.Incarnation: // it has answered, and applyReplacement lists it
		case v.supersedes(r, listed[i]):
			listed = slices.Concat(listed[:i], []member.Member{r.Member}, listed[i+1:])
		default:
			r.expiry.Stop()
			delete(v.remembered, name)
		}
	}
	return listed
}

// supersedes reports whether the view should list r instead of m, Serf's entry for the same node. The caller must hold
// v.mu.
func (v *View) supersedes(r remembered, m member.Member) bool {
	if m.Status == member.Failed {
		return true
	}
	return v.hasExited(m) && m.Incarnation != r.Incarnation
}

// hasExited reports whether a process that Serf lists has left or died for certain. The caller must hold v.mu.
func (v *View) hasExited(m member.Member) bool {
	return m.Status == member.Left || v.exited[Member{Member: m}.Host()] != ""
}
