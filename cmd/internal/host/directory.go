package host

import (
	"cmp"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync"

	"github.com/kballard/go-shellquote"

	"parking/node/core/cluster"
	"parking/node/wait"
	"parking/repl/rundir"
	"parking/repl/settings"
)

// A directory implements [node.Directory] on top of the runtime directory, through which the nodes on a host find each
// other.
type directory struct {
	*rundir.Reservation // holds this node's name
	path                string
	env                 settings.Env
	note                func(text string)
	needsCompany        func() bool // reports whether [Node.CheckLot] will fail if nodes run here and none can be joined
	cookieChanged       wait.Signal

	mu           sync.Mutex
	ownID        rundir.ID
	accepted     []string           // fingerprints of the other cookies accepted during a rotation
	notedNodes   map[rundir.ID]bool // foreign nodes that have already been reported
	mayBootstrap bool               // the node starts a new lot if the next Neighbours call finds nobody
	seenAtStart  []rundir.LiveNode  // the nodes that the first Neighbours call saw, whatever their cluster
}

// reserveName claims s.Name in the runtime directory. If other users could tamper with the files there, it warns, and
// revokes their write permission if it can.
func reserveName(s *settings.Settings, fingerprint string, note func(string)) (*directory, error) {
	dir, _, err := s.RuntimeDir()
	if err != nil {
		return nil, err
	}
	if removed := rundir.Protect(dir); removed != 0 {
		who := map[fs.FileMode]string{0o020: "g", 0o002: "o", 0o022: "go"}[removed]
		note(fmt.Sprintf("note: other users could replace this node's files in %s, so it has removed their right to write there; "+
			"if they need it, run chmod %s+w %s, and set PARKING_RUNTIME_DIR to another directory", dir, who, shellquote.Join(dir)))
	}
	id := rundir.ID{Name: s.Name, Cluster: s.Cluster, Fingerprint: fingerprint}
	reservation, err := rundir.ReserveName(dir, id)
	if err != nil {
		return nil, err
	}
	reservation.Describe(func(e *rundir.LiveNode) {
		e.Ledger = s.Ledger
		e.IsApart = !s.JoinLocal
		isService := s.IsSet("sname") && !s.HasCommand() // a named node on a silent pipe may be starting a second lot
		e.NeedsCompany = needsCompany(s) && !isService
		e.IsTransient = s.IsGuest()
	})
	if rundir.IsExposed(dir) && s.PodIP == "" { // an emptyDir is world-writable, but private to its pod
		note("note: another user can replace files in " + dir + "; set PARKING_RUNTIME_DIR to a directory of your own")
	}
	return &directory{
		Reservation:  reservation,
		path:         dir,
		env:          s.Env,
		note:         note,
		needsCompany: func() bool { return needsCompany(s) && s.HasCommand() },
		ownID:        id,
		notedNodes:   map[rundir.ID]bool{},
		mayBootstrap: s.JoinLocal && len(s.Join) == 0,
	}, nil
}

// id returns the node's current ID. The fingerprint changes when the cookie is rotated.
func (d *directory) id() rundir.ID {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.ownID
}

// Accept records which cookies the node accepts, with the one in use first, and which are retired. It publishes both to
// the other local nodes.
func (d *directory) Accept(fingerprints, retired []string) error {
	d.Describe(func(e *rundir.LiveNode) { e.Second = strings.Join(fingerprints[1:], "") })
	err := d.ChangeCookie(fingerprints[0], retired)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.ownID.Fingerprint = fingerprints[0]
	d.accepted = fingerprints[1:]
	d.cookieChanged.Send()
	return err
}

// Neighbours returns the other local nodes in this cluster. It reports each node with a different cluster name or cookie
// once, and returns an error if this node's cookie has been rotated out.
func (d *directory) Neighbours() (out []cluster.Neighbour, err error) {
	entries, err := rundir.List(d.path)
	d.mu.Lock()
	defer d.mu.Unlock()
	var strangers []rundir.ID
	for _, e := range entries {
		inCluster := e.Cluster == d.ownID.Cluster
		isAccepted := e.Fingerprint == d.ownID.Fingerprint || slices.Contains(d.accepted, e.Fingerprint)
		switch {
		case e.ID == d.ownID:
		case inCluster && isAccepted:
			out = append(out, neighbourOf(e))
		case inCluster && slices.Contains(e.Retired, d.ownID.Fingerprint):
			err = cmp.Or(err, fmt.Errorf("the cookie of the cluster %s, to which %s on this host belongs, was rotated, "+
				"and this node has the old one; give it the new one: in its cookie file, or by --cookie", e.Cluster, e.Name))
		case !d.notedNodes[e.ID]:
			d.notedNodes[e.ID] = true
			strangers = append(strangers, e.ID)
		}
	}
	willBootstrap := d.mayBootstrap && len(out) == 0 && err == nil
	if d.mayBootstrap {
		d.seenAtStart = entries
	}
	d.mayBootstrap = false
	if willBootstrap && d.needsCompany() { // the error will say it all
		return nil, nil
	}
	for i, stranger := range strangers {
		d.noteForeignNode(stranger, i == 0 && willBootstrap)
	}
	if willBootstrap {
		d.noteUnlisted()
	}
	return out, err
}

func neighbourOf(e rundir.LiveNode) cluster.Neighbour {
	return cluster.Neighbour{Name: e.Name, Addr: e.Addr, PID: e.PID, Incarnation: e.Incarnation, Ledger: e.Ledger}
}

// noteForeignNode reports a local node with a different cluster name or cookie. If this node is about to start its own
// lot, the user probably forgot a flag and would make changes to the wrong lot, so the note also explains how to join.
func (d *directory) noteForeignNode(stranger rundir.ID, willBootstrap bool) {
	difference, remedy := compareIDs(d.ownID, stranger)
	text := fmt.Sprintf("note: %s runs on this host %s; left alone", stranger.Name, difference)
	if willBootstrap {
		text += fmt.Sprintf(", so %s has a lot of its own; to join %s, start %[1]s with %[3]s", d.ownID.Name, stranger.Name, remedy)
	}
	d.note(text)
}

// compareIDs says how a node with a different cluster name or cookie differs from own, and which flags it takes to join it.
func compareIDs(own, stranger rundir.ID) (difference, flags string) {
	const sameCookie = "the same --cookie or --cookie-file"
	if stranger.Cluster == own.Cluster {
		return "with another cookie", sameCookie
	}
	flags = "--cluster " + stranger.Cluster
	if stranger.Fingerprint != own.Fingerprint {
		flags += " and " + sameCookie
	}
	return "in the cluster " + stranger.Cluster, flags
}
