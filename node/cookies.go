package node

import (
	"crypto/rand"
	"crypto/tls"
	"errors"
	"io"

	"parking/node/cookie"
	"parking/node/core/cluster"
	"parking/node/core/lifecycle"
	"parking/node/core/peer"
)

// On its own, the core uses one certificate as long as it runs. The code in this file gives it a cookie.Ring instead,
// so that the node can change its cookie while it runs.

// newRing returns the certificates with which this node encrypts its connections.
func (n *Node) newRing(id cookie.Identity) (peer.Credentials, error) {
	var err error
	n.ring, err = cookie.NewRing(n.cfg.Keys, id, rand.Reader)
	if n.cfg.KeyLog != nil {
		return keyLogger{n.ring, n.cfg.KeyLog}, err
	}
	return n.ring, err
}

// A keyLogger writes the secrets of the connections that this node dials to a log.
type keyLogger struct {
	peer.Credentials
	log io.Writer
}

func (k keyLogger) Client(name string, protocols ...string) *tls.Config {
	config := k.Credentials.Client(name, protocols...)
	config.KeyLogWriter = k.log
	return config
}

// onCookiesChanged passes the cookies that this node accepts to the Serf agent and to the directory of this host. If
// this node now uses another cookie, onCookiesChanged also renews all connections.
func (n *Node) onCookiesChanged(switched bool) {
	var second []byte
	if keys, _ := n.ring.Beside(); keys != nil {
		second = keys.Gossip()
	}
	if err := n.Agent.SetKeys(n.ring.InUse().Gossip(), second); err != nil {
		n.cfg.Log.Error("cannot change the gossip keys", "err", err)
	}
	if n.cfg.Directory != nil {
		if err := n.cfg.Directory.Accept(n.ring.Fingerprints(), n.ring.Retired()); err != nil {
			n.Bus.Notice("this host's other nodes may not find this one by the new cookie: %v", err)
		}
	}
	if switched {
		n.InForce() // checking the pauses moves their notes to the new cookie, where this node finds them after a crash
		n.Life.Solve(lifecycle.Outdated)
		n.Parts.Links.Renew()
		n.Joiner.Reconnect()
	}
}

var errRetired = errors.New("a rotation has replaced its cookie")

// refuseRetired handles a connection from a node whose cookie the cluster has replaced. It sends the reason for the
// refusal, and counts the refusal.
func (n *Node) refuseRetired(c *tls.Conn) {
	if id, err := n.ring.RefuseRetired(c); err == nil {
		n.Replicator.Refuse("connection", id.Name, errRetired)
	}
}

// reportOtherCookie prints a notice if a failed member answers, but has another cookie than this node. The notice says
// what the user can do.
func (n *Node) reportOtherCookie(m cluster.Member, err error) {
	if why, isRetired := errors.AsType[*cookie.Retirement](err); isRetired {
		isNew := n.Life.Enter(lifecycle.Outdated, "a rotation has replaced its cookie")
		if isNew {
			n.Bus.Notice("%s: %v", m.Name, why)
		}
		return
	}
	// One message for each member and each cookie of this node is enough.
	n.Bus.NoticeOnce(m.Name+" "+n.ring.InUse().Fingerprint(), "the node at %s's address, %s, has another cookie; "+
		"if it is %s, one side has missed a rotation: type cookie accept FILE to give one node the right cookie, "+
		"or cookie rotate FILE for a whole side", m.Name, m.Addr, m.Name)
}
