package join

import (
	"slices"

	"parking/lot"
	"parking/node/core/cluster"
	"parking/node/member"
)

// maxNames limits the default names among which a node looks for its former one.
const maxNames = 200

// A nameUse says who has which name. A name can be in several lists.
type nameUse struct {
	running []string // by a process that runs, or is silent
	local   []string // by a member on this computer, in any state
	remote  []string // by a member on another computer, in any state
	stored  []string // by a lot in this node's --data
}

func (u *nameUse) add(name string, isLocal, hasExited bool) {
	if !hasExited {
		u.running = append(u.running, name)
	}
	if isLocal {
		u.local = append(u.local, name)
	} else {
		u.remote = append(u.remote, name)
	}
}

// choose picks one of the default names for a new node, never one whose process may still be running. In order, it prefers:
//
//  1. a name with a stored lot, so that a restart finds its data. This computer's names come first, and other computers' last;
//  2. the name of a member that has exited on this computer, if the cluster spans several;
//  3. the first name that no other computer has used, so that a node there can restart under its old one.
func (u *nameUse) choose() string {
	elsewhere := without(u.remote, u.local)
	own := u.local
	if len(elsewhere) == 0 { // on one computer, no ended member is more this node's than another
		own = nil
	}
	ownStored := without(own, without(own, u.stored))
	for _, preferred := range [][]string{ownStored, without(u.stored, elsewhere), u.stored, own} {
		if name, ok := firstDefault(without(preferred, u.running)); ok {
			return name
		}
	}
	return lot.FreeName(slices.Concat(u.running, elsewhere))
}

func without(names, others []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(others, name) })
}

// firstDefault returns the first of larry, gary and so on that is among the names.
func firstDefault(names []string) (name string, ok bool) {
	var tried []string
	for len(names) > 0 && len(tried) < maxNames {
		name = lot.FreeName(tried)
		if slices.Contains(names, name) {
			return name, true
		}
		tried = append(tried, name)
	}
	return "", false
}

// SuggestName returns the name that a new node on this computer would choose if it asked only this node. stored has the
// names of the lots in its --data, and unusable has those of them that it would refuse to open.
func SuggestName(v *cluster.View, stored []string, unusable ...string) string {
	u := nameUse{stored: stored, running: slices.Clone(unusable)}
	members := v.All()
	for _, m := range members {
		isLocal := slices.ContainsFunc(members, func(o cluster.Member) bool { return o.Self && ipOf(o.Addr) == ipOf(m.Addr) })
		u.add(m.Name, isLocal || ipOf(m.Addr).IsLoopback(), hasExited(v, m))
	}
	return u.choose()
}

func hasExited(v *cluster.View, m cluster.Member) bool {
	if m.Status == member.Failed {
		return !slices.Contains(v.Silent(), m.Name)
	}
	return m.Status == member.Left
}
