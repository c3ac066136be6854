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
	"parking/node/member"
	"parking/node/wait"
)

const (
	reconnectInterval = 500 * time.Millisecond // how often failed members are checked
	outdatedInterval  = 10 * time.Second       // replaces reconnectInterval while our cookie is outdated
	leaveTimeout      = 3 * time.Second        // a leaving member that still replies after this long stays a member
	maxReconnects     = 4                      // failed members dialled per round
)

// Reconnect triggers an immediate check of the failed members, without blocking. Call it when a partition heals or the
// cookie changes.
func (j *Joiner) Reconnect() {
	j.strangers.Forget()
	wait.TrySend(j.reconnect, struct{}{})
}

// reconnectFailed periodically checks whether failed, leaving or replaced members are reachable, until ctx is done. It
// takes the place of Serf's reconnect loop, which tries only one member at a time and would join a new process at the
// same address without a handshake.
func (j *Joiner) reconnectFailed(ctx context.Context) {
	leavingSince := make(map[lot.Host]time.Time)
	var previous []cluster.Member // as of the last round
	var checks sync.WaitGroup
	defer checks.Wait()
	var pending sync.Map // checks in flight, by process; on a slow link one can span several rounds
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
			previous = j.View.All() // include members that have only just failed
		case <-time.After(interval):
		}
		failed := j.View.KeptAlive() // Serf considers these failed and no longer probes them, so they need a join
		members := j.View.All()
		for _, m := range members {
			if m.Status != member.Leaving {
				delete(leavingSince, m.Host())
			} else if leavingSince[m.Host()].IsZero() {
				leavingSince[m.Host()] = time.Now()
			}
			if m.Self || mayRefute(m, previous) {
				continue
			}
			isStuckLeaving := m.Status == member.Leaving && time.Since(leavingSince[m.Host()]) > leaveTimeout
			if m.Status == member.Failed || isStuckLeaving {
				failed = append(failed, m)
			}
		}
		previous = members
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

// mayRefute reports whether to give m another round to refute its failure by gossip. In an overloaded cluster most
// failures are false, and a TLS handshake and a push/pull from every node would cause more of them. A small cluster can
// afford to check right away.
func mayRefute(m cluster.Member, previous []cluster.Member) bool {
	hasJustFailed := m.Status == member.Failed && !slices.Contains(previous, m)
	return hasJustFailed && len(previous) > cluster.MaxWatchAll
}

// tryReconnect sends Hello to a failed member's address, and revives the member if the same process replies. A new
// process at that address learns our address from the Hello and joins us later.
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
		if j.Life.State().Phase() < lifecycle.Leaving { // once the node is leaving, Yield reports the outcome
			j.Bus.NoticeOnce(reply.GetTaken()+outcome, "%v%s", err, outcome)
		}
	case isFinalRefusal(err):
		// Deduplicate by address rather than name, since the node there may have a different name by now.
		j.Bus.NoticeOnce(m.Addr, "%v; changes that were recorded here meanwhile exist only here", err)
	case errors.Is(err, credential.ErrReplaced), errors.Is(err, credential.ErrCookie), errors.Is(err, credential.ErrRejected):
		if j.OnOtherCookie != nil {
			j.OnOtherCookie(m, err)
		}
	case err != nil:
	case !isSameProcess:
		// A new process replied. If it lists us, it has already joined the cluster, but our memberlist may be ignoring
		// it: memberlist's incarnation numbers restart at 1, so the old process's may be higher. Exchanging membership
		// makes the new process raise its number past the old one.
		if reply.GetListed() {
			err = j.View.Join(m.Addr)
		}
	case m.Reason != "": // only our view considers it failed, not Serf
		j.View.MarkAlive(m.Host())
	case m.Status == member.Leaving:
		j.View.RefuteLeave(m.Name)
	default:
		if now, _ := j.View.Find(m.Name); now == m { // if m restarted during a partition, Serf may still list the old process
			j.View.Replace(m.Host(), m.Addr)
		}
		err = j.View.Join(m.Addr)
	}
	if err != nil {
		j.Log.Debug("not reconnected", "peer", m.Name, "addr", m.Addr, "err", err)
	}
}

// checkReplacement follows up on a new process that took the name of an unresponsive one. Once Serf gives up on the old
// process, this node joins the new one. If the old process responds before that, it gets its name back.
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
