package host

import (
	"context"
	"errors"
	"fmt"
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

// cookieMates returns the nodes that share a cluster and a cookie with own. The cookies of an unfinished rotation count
// too, and so do replaced ones, because a member that missed a rotation still has one.
func cookieMates(nodes []discover.LiveNode, own discover.LiveNode) []discover.LiveNode {
	cookiesOf := func(e discover.LiveNode) []string { return slices.Concat([]string{e.Fingerprint, e.Second}, e.Retired) }
	nodes = filter(nodes, func(e discover.LiveNode) bool { return e.Cluster == own.Cluster })
	known := cookiesOf(own)
	shares := func(e discover.LiveNode) bool {
		return slices.ContainsFunc(cookiesOf(e), func(f string) bool { return f != "" && slices.Contains(known, f) })
	}
	for _, e := range filter(nodes, shares) { // a node that started after a rotation doesn't know the replaced cookie
		known = append(known, cookiesOf(e)...)
	}
	return filter(nodes, shares)
}

// isJoined reports whether the node e, which has the given members, is in one lot with a node that shares its cookie.
// That isn't a given if either has a --discover that keeps it from joining the nodes of this host.
func isJoined(e, mate discover.LiveNode, members map[string]string) bool {
	return !e.IsApart && !mate.IsApart || e.PID == mate.PID || len(members) == 0 || members[mate.Name] == mate.Addr
}

// membersOf returns nothing if the node doesn't say, so that the cookie alone decides.
func membersOf(ctx context.Context, client *attach.Client) map[string]string {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	members, _ := client.Members(ctx)
	return members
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
		client, err := dialMate(ctx, env, own, name)
		if errors.Is(err, fs.ErrNotExist) { // a rotation has just moved the socket
			client, err = dialMate(ctx, env, own, name)
		}
		if err != nil {
			return nil, nil, err
		}
		return client, client.Close, nil
	}
}

// dialMate connects to the named node of own's lot. It never asks own, which may be paused.
func dialMate(ctx context.Context, env settings.Env, own discover.LiveNode, name string) (*attach.Client, error) {
	all, err := RunningNodes(env)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(all, func(e discover.LiveNode) bool { return e.Incarnation == own.Incarnation }); i >= 0 {
		own = all[i] // its cookie or address may have changed
	} else {
		own.IsApart = true // nodes that have started since its files were removed could not find it
	}
	isNamed := func(e discover.LiveNode) bool { return e.Name == name }
	mates := filter(cookieMates(all, own), isNamed)
	if same := filter(mates, func(e discover.LiveNode) bool { return e.Fingerprint == own.Fingerprint }); len(same) > 0 {
		mates = same // the others were left behind by a rotation
	}
	for _, e := range mates {
		client, err := dialReady(ctx, e, connectTimeout)
		if err != nil || isJoined(e, own, membersOf(ctx, client)) {
			return client, err
		}
		client.Close()
	}
	isMate := func(e discover.LiveNode) bool { return isNamed(e) && len(cookieMates([]discover.LiveNode{e}, own)) > 0 }
	if why := explainUnlisted(env, name, isMate); why != "" {
		return nil, lot.Refuse(lot.Unreachable, "%s", why)
	}
	why := name + " does not run on this computer; type the command at its own prompt"
	if slices.ContainsFunc(all, isNamed) {
		why = fmt.Sprintf("the %s on this computer is not a member of this lot; type the command at the prompt of the %[1]s you mean", name)
	}
	return nil, lot.Refuse(lot.Unreachable, "%s, or start it here, with the flags of the others: %s --sname %s",
		why, env.ProgramName(), name)
}

// FindLot returns the named node and the other nodes of its lot on this host.
func FindLot(ctx context.Context, env settings.Env, name, cluster string) ([]discover.LiveNode, error) {
	e, err := FindNode(env, name, cluster)
	if err != nil {
		return nil, err
	}
	client, err := attach.Dial(ctx, e.Socket)
	if err != nil {
		return nil, fmt.Errorf("%s does not answer: %w", e.Name, err)
	}
	defer client.Close()
	all, err := RunningNodes(env)
	members := membersOf(ctx, client)
	return filter(all, func(o discover.LiveNode) bool {
		return o.Cluster == e.Cluster && o.Fingerprint == e.Fingerprint && isJoined(e, o, members)
	}), err
}
