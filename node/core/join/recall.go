package join

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"parking/node/core/cluster"
	"parking/node/core/peer"
	"parking/node/core/wait"
	"parking/node/member"
)

const (
	recallInterval = 2 * time.Second // between two calls at the address of a member that has left
	recallTimeout  = time.Hour       // how long this node calls there
	maxRecalls     = 16              // limits the addresses that this node calls in one interval
)

// A departure is a member that has left, and the time when this node noticed that.
type departure struct {
	cluster.Member
	at time.Time
}

// Until ctx ends, recallLeft calls the members that have left. Such a node may start again without knowing any address
// of its cluster: the first node has no --join, and the node in the --join of another one may be gone.
func (j *Joiner) recallLeft(ctx context.Context) {
	departures := make(map[string]departure) // by name; Serf forgets these members long before recallTimeout
	for wait.For(ctx, recallInterval) {
		for _, m := range j.View.All() {
			if m.Self || m.Status != member.Left {
				delete(departures, m.Name)
			} else if departures[m.Name].Host() != m.Host() {
				departures[m.Name] = departure{m, time.Now()}
			}
		}
		maps.DeleteFunc(departures, func(_ string, d departure) bool { return time.Since(d.at) > recallTimeout })
		due := slices.DeleteFunc(slices.Collect(maps.Values(departures)), func(d departure) bool { return j.isInUse(d.Addr) })
		rand.Shuffle(len(due), func(a, b int) { due[a], due[b] = due[b], due[a] })
		var calls sync.WaitGroup
		for _, d := range due[:min(len(due), maxRecalls)] {
			calls.Go(func() { j.recall(ctx, d.Member) })
		}
		calls.Wait()
	}
}

// isInUse reports whether a live member has the address.
func (j *Joiner) isInUse(addr string) bool {
	return slices.ContainsFunc(j.View.All(), func(m cluster.Member) bool { return m.Addr == addr && m.Status == member.Alive })
}

// recall calls Hello at the address of a member that has left. The handshake succeeds only if the node there has the
// same name, cluster and cookie. Hello tells that node the address of this one, and its search then joins this node.
func (j *Joiner) recall(ctx context.Context, m cluster.Member) {
	link := peer.NewLink(j.Dialer, j.Credentials, m.Name, m.Addr)
	defer link.Close()
	reply, err := j.hello(ctx, link, recallInterval)
	if errors.Is(err, errRefused) && !errors.Is(err, errRotating) {
		j.Bus.NoticeOnce(m.Addr, "%s runs again at %s, but refuses to join: %q", m.Name, m.Addr, reply.GetRefusal())
	}
}
