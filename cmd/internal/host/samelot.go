package host

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"time"

	"parking/lot"
	"parking/node/member"
	"parking/repl"
	"parking/repl/attach"
	"parking/repl/rundir"
	"parking/repl/settings"
)

// Several lots can share a runtime directory, a cluster name and even node names, so this file tells them apart first by
// cookie and then by membership. Membership alone isn't enough: a node that starts behind a partition is on nobody's list.

// isSameCluster reports whether a and b have the same cluster name and the same current cookie.
func isSameCluster(a, b rundir.ID) bool {
	return a.Cluster == b.Cluster && a.Fingerprint == b.Fingerprint
}

// sharesCookie reports whether a and b have the same cluster name, and one uses a cookie that the other knows. That
// includes the second cookie of a rotation in progress, and retired cookies, since a member may have missed a rotation.
func sharesCookie(nodes []rundir.LiveNode, a, b rundir.LiveNode) bool {
	// A node started after a rotation has never seen the old cookie, so consult every node that has its current one.
	knows := func(e rundir.LiveNode, cookie string) bool {
		return slices.ContainsFunc(append(slices.Clip(nodes), e), func(o rundir.LiveNode) bool {
			hasCookie := o.Second == cookie || slices.Contains(o.Retired, cookie)
			return isSameCluster(o.ID, e.ID) && hasCookie
		})
	}
	if a.Cluster != b.Cluster {
		return false
	}
	return a.Fingerprint == b.Fingerprint || knows(a, b.Fingerprint) || knows(b, a.Fingerprint)
}

// isJoined reports whether two nodes that share a cookie belong to the same lot. They do if either lists the other as a
// member. If neither does, it assumes a partition, unless one lists the other's name at a different address or was told
// by --discover not to join local nodes.
func isJoined(ctx context.Context, a, b rundir.LiveNode) bool {
	if a.PID == b.PID {
		return true
	}
	if a.Ledger != b.Ledger { // even if one reuses the address of the other's dead member
		return false
	}
	isEitherApart := a.IsApart || b.IsApart
	isSeparate := false
	for _, pair := range [][2]rundir.LiveNode{{a, b}, {b, a}} {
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

// membersOf returns a node's member addresses by name, or nil if the node is paused.
func membersOf(ctx context.Context, e rundir.LiveNode) map[string]string {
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

// Entry returns the node's entry in the runtime directory.
func (h *Node) Entry() rundir.LiveNode { return h.directory.Entry() }

// connectTimeout limits how long a prompt waits for another node to become ready. [attach.Dial] has its own timeout.
const connectTimeout = 3 * time.Second

// ConnectHere returns the connector that own's prompt uses for a prefix such as "gary>". It only reaches nodes on this
// host that belong to own's lot, through their attach sockets.
func ConnectHere(env settings.Env, own rundir.LiveNode) repl.Connector {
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

// dialPeer connects to the named local node in own's lot. It works even if own is paused.
func dialPeer(ctx context.Context, env settings.Env, own rundir.LiveNode, name string) (*attach.Client, error) {
	all, err := RunningNodes(env)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(all, func(e rundir.LiveNode) bool { return e.Incarnation == own.Incarnation }); i >= 0 {
		own = all[i] // its cookie or address may have changed
	} else {
		// own's files are gone, so nodes that started since then couldn't find it, and may have formed another lot.
		own.IsApart = true
		own.Socket = ""
	}
	isNamed := func(e rundir.LiveNode) bool { return e.Name == name }
	peers := filter(all, func(e rundir.LiveNode) bool { return isNamed(e) && sharesCookie(all, e, own) })
	if same := filter(peers, func(e rundir.LiveNode) bool { return e.Fingerprint == own.Fingerprint }); len(same) > 0 {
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
	if why := explainUnlisted(env, rundir.ID{Name: name, Cluster: own.Cluster, Fingerprint: own.Fingerprint}); why != "" {
		return nil, lot.Refuse(lot.Unreachable, "%s", why)
	}
	why := name + " does not run on this computer; type the command at its own prompt"
	if slices.ContainsFunc(all, isNamed) {
		why = stranger + ` (if it missed a cookie rotation, type "cookie accept FILE" there first)`
	}
	return nil, lot.Refuse(lot.Unreachable, "%s, or if it is down, start it here with the same flags as the others: %s --sname %s",
		why, env.ProgramName(), name)
}

// FindLot returns the named node and the other local nodes in its lot.
func FindLot(ctx context.Context, env settings.Env, name, cluster string) ([]rundir.LiveNode, error) {
	e, err := FindNode(env, name, cluster)
	if err != nil {
		return nil, err
	}
	all, err := RunningNodes(env)
	return filter(all, func(o rundir.LiveNode) bool {
		return isSameCluster(o.ID, e.ID) && isJoined(ctx, e, o)
	}), err
}
