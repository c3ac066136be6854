package join

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"

	"parking/lot"
	"parking/node/core/cluster"
	"parking/node/core/credential"
	"parking/node/core/lifecycle"
	"parking/node/core/peer"
	"parking/node/core/wait"
	"parking/node/member"
)

const (
	reconnectInterval = 500 * time.Millisecond // between two checks of the failed members
	outdatedInterval  = 10 * time.Second       // between two checks if the failed members refuse this node's cookie
	leaveTimeout      = 3 * time.Second        // if a leaving member still answers after this time, it stays a member
	maxReconnects     = 4                      // limits the failed members that one check calls
)

// Reconnect makes this node check the failed members at once. Call it after a partition has healed or the cookie has
// changed.
func (j *Joiner) Reconnect() {
	j.strangers.Forget()
	wait.TrySend(j.reconnect, struct{}{})
}

// Until ctx ends, reconnectFailed checks whether failed, leaving and replaced members answer again. It replaces the
// reconnects of Serf, which would check only one member at a time, and would join a new process at the same address
// without a handshake.
func (j *Joiner) reconnectFailed(ctx context.Context) {
	leavingSince := make(map[lot.Host]time.Time) // when each member began to leave
	var checks sync.WaitGroup
	defer checks.Wait()
	var pending sync.Map // the processes whose check is under way; on a slow link it outlasts several intervals
	check := func(h lot.Host, f func()) {
		_, isPending := pending.LoadOrStore(h, true)
		if !isPending {
			checks.Go(func() {
				defer pending.Delete(h)
				f()
			})
		}
	}
	for {
		interval := reconnectInterval
		if j.Life.State().Phase() == lifecycle.Outdated {
			interval = outdatedInterval
		}
		select {
		case <-ctx.Done():
			return
		case <-j.reconnect:
		case <-time.After(interval):
		}
		failed := j.View.KeptAlive() // Serf does not probe these members, so only a join brings them back there
		for _, m := range j.View.All() {
			if m.Status != member.Leaving {
				delete(leavingSince, m.Host())
			} else if leavingSince[m.Host()].IsZero() {
				leavingSince[m.Host()] = time.Now()
			}
			if m.Self {
				continue
			}
			isStuckLeaving := m.Status == member.Leaving && time.Since(leavingSince[m.Host()]) > leaveTimeout
			if m.Status == member.Failed || isStuckLeaving {
				failed = append(failed, m)
			}
		}
		failed = slices.DeleteFunc(failed, func(m cluster.Member) bool { return j.strangers.IsPaused(m.Addr) })
		rand.Shuffle(len(failed), func(a, b int) { failed[a], failed[b] = failed[b], failed[a] })
		for _, m := range failed[:min(len(failed), maxReconnects)] {
			check(m.Host(), func() { j.tryReconnect(ctx, m) })
		}
		for _, r := range j.View.Replacements() {
			check(r.Former.Host(), func() { j.checkReplacement(ctx, r) })
		}
	}
}

// tryReconnect calls Hello at the address of a failed member. If the process of the member answers, it
// becomes a live member again. If a new process answers, it joins this node later, because Hello has told it
// the address of this node.
func (j *Joiner) tryReconnect(ctx context.Context, m cluster.Member) {
	link := peer.NewLink(j.Dialer, j.Credentials, m.Name, m.Addr)
	defer link.Close()
	reply, err := j.hello(ctx, link, helloTimeout)
	j.strangers.Record(m.Addr, err)
	isSameProcess := link.Peer().Incarnation == m.Incarnation
	if owner, parseErr := netip.ParseAddrPort(reply.GetTaken()); parseErr == nil && isSameProcess {
		j.Life.Enter(lifecycle.Conflicted, "another node has its name, at "+owner.String())
	} else if err == nil {
		j.Life.Solve(lifecycle.Conflicted)
	}
	switch {
	case reply.GetTaken() != "":
		outcome, _ := j.handOver(ctx, link, m.Name)
		if j.Life.State().Phase() < lifecycle.Leaving { // otherwise Yield reports
			j.Bus.NoticeOnce(reply.GetTaken()+outcome, "%v%s", err, outcome)
		}
	case isFinalRefusal(err):
		// Show this notice once per address, not per name, because the node at that address may have another name now.
		j.Bus.NoticeOnce(m.Addr, "%v; changes that were recorded here meanwhile exist only here", err)
	case errors.Is(err, credential.ErrReplaced), errors.Is(err, credential.ErrCookie), errors.Is(err, credential.ErrRejected):
		if j.OnOtherCookie != nil {
			j.OnOtherCookie(m, err)
		}
	case err != nil:
	case !isSameProcess:
		// A new process has answered. If it lists this node, it has joined the cluster already. But this node's
		// memberlist may still ignore it: memberlist counts the incarnations of each process from 1, and the former
		// process may have a higher number. After an exchange of member lists, the new process takes a higher number
		// than the former one.
		if reply.GetListed() {
			err = j.View.Join(m.Addr)
		}
	case m.Reason != "": // this node has marked the member as failed, and Serf has not
		j.View.MarkAlive(m.Host())
	case m.Status == member.Leaving:
		j.View.RefuteLeave(m.Name)
	default:
		if now, _ := j.View.Find(m.Name); now == m { // after a restart behind a cut, Serf may still list the former process
			j.View.Replace(m.Host(), m.Addr)
		}
		err = j.View.Join(m.Addr)
	}
	if err != nil {
		j.Log.Debug("not reconnected", "peer", m.Name, "addr", m.Addr, "err", err)
	}
}

// checkReplacement checks a new process that has taken over the name of a silent process. If the former process answers
// again, it gets its name back. If Serf lists the former process as failed, this node joins the new one.
func (j *Joiner) checkReplacement(ctx context.Context, r cluster.Replacement) {
	if r.Former.Status != member.Alive {
		if err := j.View.Join(r.Addr); err != nil {
			j.Log.Info("replacement not joined", "node", r.Name, "addr", r.Addr, "err", err)
		}
		return
	}
	if answers, _ := j.isResponding(ctx, r.Former); answers {
		j.Log.Warn("two nodes of one name: the one that was silent is back", "node", r.Name, "addr", r.Former.Addr, "not", r.Addr)
		j.View.DropReplacement(r.Host())
	}
}
