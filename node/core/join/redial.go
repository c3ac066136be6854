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
	"parking/node/member"
	"parking/node/wait"
)

// RedialWindow is how long the members keep dialling one that has left.
const RedialWindow = time.Hour

const (
	redialTimeout  = 5 * time.Second // how long a restarted node waits to be dialled: two rounds, and a handshake
	redialInterval = 2 * time.Second
	maxRedials     = 16  // addresses dialled per round
	maxDepartures  = 256 // beyond this many, failed members also expire after RedialWindow
)

// A departure is a member that has left or failed.
type departure struct {
	cluster.Member
	at        time.Time // when this node noticed the departure
	dialledAt time.Time
}

// isDue reports whether d should be dialled in this round. Failed members are left to reconnectFailed for as long as
// they are in the view.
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

// redialDeparted dials members that have left, until ctx is done. Such a node may restart with no way to find its
// cluster: the first node has no --join, and any other's --join target may be gone.
//
// A partition can outlast Serf's memory, so it also dials failed members that Serf has forgotten, until their address
// refuses the connection.
func (j *Joiner) redialDeparted(ctx context.Context) {
	departures := make(map[string]*departure) // keyed by name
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
					d.Status = member.Left // the process has exited
				}
			})
		}
		calls.Wait()
	}
}

// updateDepartures adds members that have left or failed, drops those that have returned or expired, and publishes the
// result in j.departed.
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
		return canExpire && time.Since(d.at) > RedialWindow
	})
	var departed []cluster.Member
	for _, d := range departures {
		departed = append(departed, d.Member)
	}
	j.departed.Store(departed)
}

// ExpectRedial tells j that an earlier process of this node had members on other machines. Call it before Start.
func (j *Joiner) ExpectRedial() { j.expectsRedial = true }

// awaitRedial gives those members time to dial a first node that has restarted empty, and joins the first that does. Otherwise
// the node would answer for an empty lot, and a rolling restart would move on. An error is a refusal.
func (j *Joiner) awaitRedial(ctx context.Context) error {
	isFirst := j.Seeds == nil && (len(j.Join) == 0 || j.search.areAllSelf(j.Join))
	if !j.expectsRedial || !isFirst || j.lotState.isHeld() || j.joinState.hasJoined() {
		return nil
	}
	waiting, cancel := context.WithTimeout(ctx, redialTimeout)
	defer cancel()
	for wait.For(waiting, yieldInterval) {
		if m := j.joinState.lastReadyCaller.Load(); m != nil {
			_, err := j.joinNeighbours(ctx, []cluster.Neighbour{{Name: m.Name, Addr: m.Addr, Incarnation: m.Incarnation}})
			return err
		}
	}
	return nil
}

// RecallBeforeLeave redials the members that have left, if this node is about to leave as the last live one. During a
// rolling restart, one of them may be back up without the lot. If a new process replies, RecallBeforeLeave waits a few
// seconds for it to join.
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
	j.View.AwaitRefresh(ctx) // make sure that the link to the new member exists
}

func (j *Joiner) isInUse(addr string) bool {
	return slices.ContainsFunc(j.View.All(), func(m cluster.Member) bool { return m.Addr == addr && m.Status == member.Alive })
}

// redial sends Hello to a departed member's address. It succeeds only if the node there has the same name, cluster and
// cookie. That node learns our address from the call, and its search then joins us.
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
