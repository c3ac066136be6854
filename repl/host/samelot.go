package host

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"time"

	"parking/lot"
	"parking/node/discover"
	"parking/node/member"
	"parking/repl"
	"parking/repl/attach"
	"parking/repl/settings"
)

// Several lots can share a runtime directory, a cluster name and even the names of their nodes. The cookie tells them
// apart. A list of members alone would not do, because a node that starts behind a partition is on nobody's list.

// isSameCluster reports whether a and b have the same cluster name and the same current cookie.
func isSameCluster(a, b discover.ID) bool {
	return a.Cluster == b.Cluster && a.Fingerprint == b.Fingerprint
}

// sharesCookie reports whether a and b are in one cluster, and one of them uses a cookie that the other knows. The other
// cookie of an unfinished rotation counts, and so does a replaced one, because a member may have missed the rotation.
func sharesCookie(nodes []discover.LiveNode, a, b discover.LiveNode) bool {
	knows := func(e discover.LiveNode, cookie string) bool { // a node that started after a rotation goes by the older ones
		return slices.ContainsFunc(append(slices.Clip(nodes), e), func(o discover.LiveNode) bool {
			hasCookie := o.Second == cookie || slices.Contains(o.Retired, cookie)
			return isSameCluster(o.ID, e.ID) && hasCookie
		})
	}
	if a.Cluster != b.Cluster {
		return false
	}
	return a.Fingerprint == b.Fingerprint || knows(a, b.Fingerprint) || knows(b, a.Fingerprint)
}

// isJoined reports whether two nodes that share a cookie are in one lot. They are if either lists the other. Otherwise a
// partition probably hides them from each other, unless one lists a namesake of the other or has a --discover that keeps
// it from joining its neighbours.
func isJoined(ctx context.Context, a, b discover.LiveNode) bool {
	if a.PID == b.PID {
		return true
	}
	if a.Ledger != b.Ledger && a.Ledger != "" && b.Ledger != "" { // even if one has the address of the other's dead member
		return false
	}
	isEitherApart := a.IsApart || b.IsApart
	isSeparate := false
	for _, pair := range [][2]discover.LiveNode{{a, b}, {b, a}} {
		members := membersOf(ctx, pair[0])
		other := pair[1]
		addr, isListed := members[other.Name]
		if addr == other.Addr {
			return true
		}
		hasStayedApart := isEitherApart && len(members) > 0
		if isListed || hasStayedApart {
			isSeparate = true
		}
	}
	return !isSeparate
}

// membersOf returns the addresses of a node's members, or nothing if the node is paused or older than 0.5.0.
func membersOf(ctx context.Context, e discover.LiveNode) map[string]string {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	client, err := attach.Dial(ctx, e.Socket)
	if err != nil {
		return nil
	}
	defer client.Close()
	return client.Members
}

func (h *Node) memberAddresses() map[string]string {
	addresses := make(map[string]string)
	for _, m := range h.Members() {
		if m.Status != member.Left {
			addresses[m.Name] = m.Addr
		}
	}
	return addresses
}

// Entry returns what the runtime directory says about this node.
func (h *Node) Entry() discover.LiveNode { return h.directory.Entry() }

// connectTimeout limits how long a user at a prompt waits for another node, which can be paused.
const connectTimeout = 3 * time.Second

// ConnectHere returns a function that connects the prompt of the node own to the other nodes of its lot on this host.
func ConnectHere(env settings.Env, own discover.LiveNode) repl.Connector {
	return func(ctx context.Context, name string) (repl.Session, func(), error) {
		client, err := dialPeer(ctx, env, own, name)
		if errors.Is(err, fs.ErrNotExist) { // a rotation has just moved the socket
			client, err = dialPeer(ctx, env, own, name)
		}
		if err != nil {
			return nil, nil, err
		}
		return client, client.Close, nil
	}
}

// dialPeer connects to the named node of own's lot. It works even if own is paused.
func dialPeer(ctx context.Context, env settings.Env, own discover.LiveNode, name string) (*attach.Client, error) {
	all, err := RunningNodes(env)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(all, func(e discover.LiveNode) bool { return e.Incarnation == own.Incarnation }); i >= 0 {
		own = all[i] // its cookie or address may have changed
	} else {
		// nodes that have started since its files were removed could not find it
		own.IsApart = true
		own.Socket = ""
	}
	isNamed := func(e discover.LiveNode) bool { return e.Name == name }
	peers := filter(all, func(e discover.LiveNode) bool { return isNamed(e) && sharesCookie(all, e, own) })
	if same := filter(peers, func(e discover.LiveNode) bool { return e.Fingerprint == own.Fingerprint }); len(same) > 0 {
		peers = same // the others were left behind by a rotation
	}
	for _, e := range peers {
		client, err := dialReady(ctx, e, connectTimeout)
		if err != nil || isJoined(ctx, e, own) {
			return client, err
		}
		client.Close()
	}
	stranger := "the " + name + " on this computer is not a member of this lot; type the command at the prompt of the " + name + " you mean"
	if len(peers) > 0 {
		return nil, lot.Refuse(lot.Unreachable, "%s", stranger)
	}
	if why := explainUnlisted(env, discover.ID{Name: name, Cluster: own.Cluster, Fingerprint: own.Fingerprint}); why != "" {
		return nil, lot.Refuse(lot.Unreachable, "%s", why)
	}
	why := name + " does not run on this computer; type the command at its own prompt"
	if slices.ContainsFunc(all, isNamed) {
		why = stranger + ` (if it missed a cookie rotation, type "cookie accept FILE" there first)`
	}
	return nil, lot.Refuse(lot.Unreachable, "%s, or if it is down, start it here with the same flags as the others: %s --sname %s",
		why, env.ProgramName(), name)
}

// FindLot returns the named node and the other nodes of its lot on this host.
func FindLot(ctx context.Context, env settings.Env, name, cluster string) ([]discover.LiveNode, error) {
	e, err := FindNode(env, name, cluster)
	if err != nil {
		return nil, err
	}
	all, err := RunningNodes(env)
	return filter(all, func(o discover.LiveNode) bool {
		return isSameCluster(o.ID, e.ID) && isJoined(ctx, e, o)
	}), err
}
