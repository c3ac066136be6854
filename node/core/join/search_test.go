package join

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"parking/lot"
	"parking/node/core/cluster"
	"parking/node/core/lifecycle"
	"parking/node/core/peer"
	"parking/node/event"
	"parking/node/event/news"
	"parking/node/member"
)

const own = "10.0.0.1:7000"

// A world fakes a search's dependencies. The test decides which addresses respond.
type world struct {
	*search
	begin time.Time

	mu          sync.Mutex
	seeds       []string
	trouble     error
	answers     map[string]error // what Hello returns, by address; addresses not in the map are unreachable
	delay       time.Duration    // how long Hello takes
	greeted     map[string][]time.Duration
	inFlight    int
	maxInFlight int
	members     []member.Member
	notices     []string
}

func (w *world) Members() []member.Member {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.members)
}
func (*world) Changes() <-chan struct{}       { return nil }
func (*world) Deaths() <-chan member.Death    { return nil }
func (*world) ReportDeath(member.Death) error { return nil }
func (*world) RefuteLeave(string)             {}
func (*world) Join(string) error              { return nil }
func (*world) String() string                 { return "lot.test" }

func (w *world) Seeds(context.Context) ([]string, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.seeds), w.trouble
}

func (w *world) greet(ctx context.Context, addr string) (*handshake, error) {
	w.mu.Lock()
	w.greeted[addr] = append(w.greeted[addr], time.Since(w.begin))
	w.inFlight++
	w.maxInFlight = max(w.maxInFlight, w.inFlight)
	w.mu.Unlock()
	time.Sleep(w.delay)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.inFlight--
	if err, known := w.answers[addr]; !known {
		return nil, errUnreachable
	} else if err != nil {
		return nil, err
	}
	return &handshake{Link: peer.NewLink(nil, nil, "", addr), host: lot.Host{Node: "node-" + addr, Incarnation: 1}, addr: addr}, nil
}

func (w *world) joinNode(_ context.Context, g *handshake) error {
	w.mu.Lock()
	w.members = append(w.members, member.Member{Name: g.host.Node, Addr: g.addr, Incarnation: 1, Status: member.Alive})
	w.mu.Unlock()
	w.View.Refresh()
	synctest.Wait()
	return nil
}

func (w *world) set(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change()
}

// inWorld creates a search in virtual time and calls f, which must start the search.
func inWorld(t *testing.T, change func(*Config), f func(ctx context.Context, w *world)) {
	synctest.Test(t, func(t *testing.T) {
		self := lot.Host{Node: "larry", Incarnation: 1}
		w := &world{begin: time.Now(), answers: make(map[string]error), greeted: make(map[string][]time.Duration)}
		w.members = []member.Member{{Name: self.Node, Addr: own, Incarnation: 1, Status: member.Alive}}
		bus := event.NewBus(self)
		cfg := &Config{
			Self: self, Addr: netip.MustParseAddrPort(own), View: cluster.NewView(self, bus), Options: Options{Seeds: w},
			Life: lifecycle.New("larry"), Bus: bus, Log: slog.New(slog.DiscardHandler),
		}
		if change != nil {
			change(cfg)
		}
		cfg.View.Open(w)
		w.search = newSearch(cfg, w.greet, w.joinNode)
		ctx, stop := context.WithCancel(t.Context())
		sub := news.NewFeed(bus).Follow(false)
		go func() {
			for {
				events, _ := sub.Next(ctx)
				if events == nil {
					return
				}
				w.set(func() {
					for _, e := range events {
						w.notices = append(w.notices, e.Reason)
					}
				})
			}
		}()
		go cfg.View.Run(ctx, func() {})
		f(ctx, w)
		stop()
		synctest.Wait() // wait for the search to exit
		w.close()
	})
}

// Depending on how its seed addresses respond, a starting node must join a cluster, form a new one or fail.
func TestStart(t *testing.T) {
	const other = "10.0.0.2:7000"
	taken := fmt.Errorf("%w: the name is taken", errRefused)
	stranger := fmt.Errorf("%w: another cookie", errStranger)
	for _, c := range []struct {
		what     string
		seeds    []string
		answers  map[string]error
		trouble  error
		later    func(*world) // called 25s into the test
		mustJoin bool

		after    time.Duration // how long start should take
		members  int
		isolated bool
		notice   string
		err      string
	}{
		{what: "another node accepts", seeds: []string{own, other}, answers: map[string]error{other: nil}, members: 2},
		{what: "alone", seeds: []string{own}, after: aloneTimeout, members: 1},
		{what: "the address leads back", seeds: []string{other}, answers: map[string]error{other: errSelf}, after: aloneTimeout, members: 1, notice: "leads back to this node"},
		{what: "silence", seeds: []string{own, other}, after: startTimeout, members: 1, isolated: true, notice: "nobody answers at lot.test"},
		{what: "silence is fatal", seeds: []string{own, other}, mustJoin: true, after: startTimeout, members: 1, err: "none of the addresses for lot.test responded"},
		{what: "no such name", trouble: errors.New("no such name"), mustJoin: true, after: startTimeout, members: 1, notice: "no such name; asking again", err: "cannot find a node to join: no such name"},
		{what: "no such name at first", trouble: errors.New("no such name"), answers: map[string]error{other: nil}, notice: "no such name; asking again",
			later: func(w *world) { w.seeds, w.trouble = []string{other}, nil }, after: 25 * time.Second, members: 2},
		{what: "refused", seeds: []string{own, other}, answers: map[string]error{other: taken}, members: 1, notice: "the name is taken", err: "the name is taken"},
		{what: "a stranger", seeds: []string{other}, answers: map[string]error{other: stranger}, after: startTimeout, members: 1, isolated: true, notice: "another cookie; it is left alone"},
		{what: "a rotation", seeds: []string{other}, answers: map[string]error{other: errRotating},
			later: func(w *world) { w.answers[other] = nil }, after: 25 * time.Second, members: 2},
		{what: "other family", seeds: []string{"[fd00::1]:7000"}, after: startTimeout, members: 1, isolated: true, notice: "different versions of IP"},
	} {
		t.Run(c.what, func(t *testing.T) {
			inWorld(t, func(cfg *Config) { cfg.MustJoin = c.mustJoin }, func(ctx context.Context, w *world) {
				w.seeds, w.trouble = c.seeds, c.trouble
				for addr, err := range c.answers {
					w.answers[addr] = err
				}
				if c.later != nil {
					time.AfterFunc(25*time.Second, func() { w.set(func() { c.later(w) }) })
				}
				err := w.start(ctx, func() bool { return len(w.Members()) > 1 })
				if c.err == "" != (err == nil) || err != nil && !strings.Contains(err.Error(), c.err) {
					t.Errorf("start returned %v, want %q", err, c.err)
				}
				if took := time.Since(w.begin); took < c.after || took > c.after+5*time.Second {
					t.Errorf("start returned after %v, want %v", took, c.after)
				}
				if n := len(w.Members()); n != c.members {
					t.Errorf("%d members, want %d", n, c.members)
				}
				w.Life.Enter(lifecycle.Ready, "")
				if isolated := w.Life.State().Phase() == lifecycle.Isolated; isolated != c.isolated {
					t.Errorf("isolated: %v", isolated)
				}
				synctest.Wait()
				w.set(func() {
					all := strings.Join(w.notices, "\n")
					if c.notice == "" {
						if all != "" {
							t.Errorf("start published the notices %q, want none", all)
						}
					} else if n := strings.Count(all, c.notice); n != 1 {
						t.Errorf("start published the notices %q, which contain %q %d times, want once", all, c.notice, n)
					}
				})
			})
		})
	}
}

// An unresponsive address must be retried with exponential backoff if it came from Seeds, and at a fixed interval if it
// is in Config.Join. At most maxHandshakes handshakes may be in flight.
func TestIntervals(t *testing.T) {
	const named = "10.0.0.9:7000"
	inWorld(t, func(cfg *Config) { cfg.Join = []string{named} }, func(ctx context.Context, w *world) {
		w.Life.Enter(lifecycle.Ready, "")
		w.seeds = []string{own, "10.0.0.2:7000"}
		go w.run(ctx)
		time.Sleep(100*time.Second + time.Millisecond)
		w.set(func() {
			tried, rests := w.greeted[w.seeds[1]], []time.Duration{2, 4, 8, 16, 30}
			for i, rest := range rests {
				if took := tried[i+1] - tried[i] - rest*time.Second; took < 0 || took > searchInterval {
					t.Errorf("the address from Seeds was tried after %v, want rests of %d s", tried, rests)
				}
			}
			if n := len(w.greeted[named]); n != 50 {
				t.Errorf("the address in Join was tried %d times in 100 s, want 50", n)
			}
			w.delay = time.Second
			for i := range 30 {
				w.seeds = append(w.seeds, fmt.Sprintf("10.0.1.%d:7000", i))
			}
		})
		time.Sleep(20 * time.Second)
		w.set(func() {
			if w.maxInFlight != maxHandshakes || len(w.greeted) != 32 {
				t.Errorf("%d addresses were tried, %d at once", len(w.greeted), w.maxInFlight)
			}
		})
	})
}
