package join

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"parking/lot/wire"
	"parking/node/core/cluster"
	"parking/node/core/peer"
	"parking/node/core/wait"
	"parking/node/member"
)

const (
	redialInterval = 2 * time.Second // between two calls at the address of a member that has left
	redialWindow   = time.Hour       // how long this node calls there
	maxRedials     = 16              // limits the addresses that this node calls in one interval
	maxDepartures  = 256             // limits the members that this node calls after the view has forgotten them
)

// A departure is a member that has left or failed.
type departure struct {
	cluster.Member
	at        time.Time // when this node noticed that
	dialledAt time.Time
}

// isDue reports whether it is time to call a departed member. While the view lists a failed one, reconnectFailed calls it.
func (j *Joiner) isDue(d *departure) bool {
	if j.isInUse(d.Addr) || j.strangers.IsPaused(d.Addr) {
		return false
	}
	if d.Status == member.Left {
		return true
	}
	_, isListed := j.View.Find(d.Name)
	return !isListed && time.Since(d.dialledAt) >= maxBackoff
}

// Until ctx ends, redialDeparted calls the members that have left. Such a node may start again without knowing any address
// of its cluster: the first node has no --join, and the node in the --join of another one may be gone.
//
// It also calls failed members that Serf has forgotten, because a partition can outlast Serf's memory. It does so until
// their address refuses the connection.
func (j *Joiner) redialDeparted(ctx context.Context) {
	departures := make(map[string]*departure) // by name
	for wait.For(ctx, redialInterval) {
		j.updateDepartures(departures)
		var due []*departure
		for _, d := range departures {
			if j.isDue(d) {
				due = append(due, d)
			}
		}
		rand.Shuffle(len(due), func(a, b int) { due[a], due[b] = due[b], due[a] })
		var calls sync.WaitGroup
		for _, d := range due[:min(len(due), maxRedials)] {
			calls.Go(func() {
				d.dialledAt = time.Now()
				_, err := j.redial(ctx, d.Member, helloTimeout)
				if errors.Is(err, syscall.ECONNREFUSED) {
					d.Status = member.Left // its process has ended
				}
			})
		}
		calls.Wait()
	}
}

// updateDepartures adds the members that have left or failed, and removes those that are back or too long gone.
func (j *Joiner) updateDepartures(departures map[string]*departure) {
	for _, m := range j.View.All() {
		hasDeparted := m.Status == member.Left || m.Status == member.Failed
		switch d := departures[m.Name]; {
		case m.Self || !hasDeparted:
			delete(departures, m.Name)
		case d == nil || d.Host() != m.Host() || d.Status != m.Status:
			departures[m.Name] = &departure{Member: m, at: time.Now()}
		}
	}
	maps.DeleteFunc(departures, func(_ string, d *departure) bool {
		canExpire := d.Status == member.Left || len(departures) > maxDepartures
		return canExpire && time.Since(d.at) > redialWindow
	})
	var departed []cluster.Member
	for _, d := range departures {
		departed = append(departed, d.Member)
	}
	j.departed.Store(departed)
}

// RecallBeforeLeave calls the members that have left once more, if this node is alone. During a rolling restart, one of
// them may run again, but without the lot. If one answers, RecallBeforeLeave waits until it has joined this node.
func (j *Joiner) RecallBeforeLeave(ctx context.Context) {
	if len(j.View.Others()) > 0 {
		return
	}
	var hasAnswer atomic.Bool
	var calls sync.WaitGroup
	for _, m := range j.View.All() {
		if m.Status == member.Left {
			calls.Go(func() {
				reply, err := j.redial(ctx, m, replyTimeout)
				if err == nil && reply.GetIncarnation() != m.Incarnation {
					hasAnswer.Store(true)
				}
			})
		}
	}
	calls.Wait()
	ctx, cancel := context.WithTimeout(ctx, searchInterval+time.Second)
	defer cancel()
	for hasAnswer.Load() && len(j.View.Others()) == 0 && ctx.Err() == nil {
		wait.For(ctx, 10*time.Millisecond)
	}
	j.View.AwaitRefresh(ctx) // the link to the new member exists now
}

// isInUse reports whether a live member has the address.
func (j *Joiner) isInUse(addr string) bool {
	return slices.ContainsFunc(j.View.All(), func(m cluster.Member) bool { return m.Addr == addr && m.Status == member.Alive })
}

// redial calls Hello at the address of a departed member. The handshake succeeds only if the node there has the
// same name, cluster and cookie. Hello tells that node the address of this one, and its search then joins this node.
func (j *Joiner) redial(ctx context.Context, m cluster.Member, timeout time.Duration) (*wire.HelloReply, error) {
	link := peer.NewLink(j.Dialer, j.Credentials, m.Name, m.Addr)
	defer link.Close()
	reply, err := j.hello(ctx, link, timeout)
	j.strangers.Record(m.Addr, err)
	if isFinalRefusal(err) {
		j.Bus.NoticeOnce(m.Addr, "%s runs again at %s, but refuses to join: %q", m.Name, m.Addr, reply.GetRefusal())
	}
	return reply, err
}
