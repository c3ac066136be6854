package join

import (
	"slices"

	"parking/lot"
	"parking/node/core/cluster"
	"parking/node/member"
)

// maxNames bounds firstDefault's walk through the endless sequence of default names.
const maxNames = 200

// A nameUse classifies the names that are or have been in use. A name can appear in several lists.
type nameUse struct {
	running []string // processes that may still be running
	local   []string // members on this host, in any state
	remote  []string // members on other hosts, in any state
	stored  []string // lots saved in this node's --data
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

// choose picks a default name for a new node, never one whose process may still be running. In order, it prefers:
//
//  1. a name with a stored lot, so that a restart finds its data (this host's names first, other hosts' last);
//  2. the name of a member that exited on this host, if the cluster spans several;
//  3. the first name that no other host has used, so that a node there can restart under its old one.
func (u *nameUse) choose() string {
	elsewhere := without(u.remote, u.local)
	own := u.local
	if len(elsewhere) == 0 { // in a single-host cluster, being local says nothing about whose name it was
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

// firstDefault returns the earliest default name (larry, gary and so on) that is in names.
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

// SuggestName predicts the name that a new node on this host would choose, using only v. stored names the lots in that
// node's --data, and unusable those of them that it would refuse to open.
func SuggestName(v *cluster.View, stored []string, unusable ...string) string {
	u := nameUse{stored: stored, running: slices.Clone(unusable)}
	members := v.All()
	for _, m := range members {
		isLocal := slices.ContainsFunc(members, func(o cluster.Member) bool { return o.Self && ipOf(o.Addr) == ipOf(m.Addr) })
		u.add(m.Name, isLocal || ipOf(m.Addr).IsLoopback(), hasExited(v, m))
	}
	return u.choose()
}

// hasExited reports whether m's process is known to be gone, as opposed to merely silent.
func hasExited(v *cluster.View, m cluster.Member) bool {
	if m.Status == member.Failed {
		return !slices.Contains(v.Silent(), m.Name)
	}
	return m.Status == member.Left
}
