package watch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect/v2"

	"parking/lot"
	"parking/node/event"
	"parking/node/event/news"
	"parking/node/lab/fault"
	"parking/node/wait"
)

// A testHub is a running hub with one reader.
type testHub struct {
	*Hub
	t     *testing.T
	leave func() // disconnects the reader
	last  uint64 // ID of the last event that next returned

	mu      sync.Mutex
	sources []Source
}

func newTestHub(t *testing.T, sources ...Source) *testHub {
	h := &testHub{t: t, sources: sources}
	h.Hub = &Hub{From: "moe", Sources: h.all, Log: slog.New(slog.DiscardHandler)}
	go h.Run(t.Context())
	h.leave = h.Join()
	return h
}

func (h *testHub) all() []Source {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.sources
}

func (h *testHub) add(s Source) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.sources = append(slices.Clone(h.sources), s)
}

// next reads events until the stream has been quiet for two seconds.
func (h *testHub) next() (events []*Event) {
	h.t.Helper()
	for {
		ctx, cancel := context.WithTimeout(h.t.Context(), 2*time.Second)
		lines, err := h.Read(ctx, h.last)
		cancel()
		if err != nil {
			return events
		}
		for _, l := range lines {
			e := new(Event)
			if err := json.Unmarshal(l.JSON, e); err != nil {
				h.t.Fatal(err)
			}
			h.last, events = l.ID, append(events, e)
		}
	}
}

// lives formats each KindLife event as a string such as "gary silent no answer", and skips the rest.
func lives(events []*Event) (all []string) {
	for _, e := range events {
		if e.Kind == KindLife {
			all = append(all, strings.TrimSpace(e.Node+" "+e.Turn+" "+e.Why))
		}
	}
	return all
}

func states(snapshot *Event) (all []string) {
	for _, n := range snapshot.Nodes {
		all = append(all, n.Name+" "+n.State)
	}
	return all
}

// source returns a Source for n. Calling stop simulates the death of its process.
func (n *testNode) source() (s Source, stop func()) {
	ended := make(chan struct{})
	return Source{
		Host: n.Self,
		Events: func(ctx context.Context, withDetails bool, receive func([]*Event, time.Time) error) error {
			ctx, cancel := context.WithCancel(ctx)
			defer cancel()
			go func() {
				select {
				case <-ended:
					cancel()
				case <-ctx.Done():
				}
			}()
			return n.Follow(ctx, withDetails, receive)
		},
		Dead: func() bool {
			select {
			case <-ended:
				return true
			default:
				return false
			}
		},
	}, func() { close(ended) }
}

func silentSource(name string) Source {
	return Source{
		Host: lot.Host{Node: name, Incarnation: 1 << 32},
		Events: func(ctx context.Context, _ bool, _ func([]*Event, time.Time) error) error {
			<-ctx.Done()
			return ctx.Err()
		},
		Dead: func() bool { return false },
	}
}

// After the hub has been idle, the next reader must get a fresh snapshot and no stale events.
func TestHubBeginsAnew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		larry, _ := newTestNode("larry").source()
		h := newTestHub(t, larry)
		h.next()
		h.leave()
		time.Sleep(2 * idleTimeout)
		defer h.Join()()
		h.last = 0
		if events := h.next(); len(events) != 1 || events[0].Kind != KindSnapshot || events[0].At < millis(time.Now().Add(-10*time.Second)) {
			t.Errorf("the second reader got %d events, first %+v, want one new snapshot", len(events), events[0])
		}
	})
}

// The first snapshot must cover every node, even dead or unresponsive ones. Nodes that were running before the hub
// began must not be reported as having just started.
func TestHubBegins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestNode("larry")
		n.Faults = func() []fault.Fault { return []fault.Fault{{ID: 1, Node: "curly", Stops: true}} }
		larry, _ := n.source()
		gary, stop := newTestNode("gary").source()
		stop()
		time.Sleep(time.Minute)
		h := newTestHub(t, larry, gary, silentSource("harry"), silentSource("curly"))
		events := h.next()
		want := []string{"curly unheard", "gary dead", "harry unheard", "larry up"}
		if events[0].Kind != KindSnapshot || events[0].From != "moe" || !slices.Equal(states(events[0]), want) || events[0].Faults[0].Pauses != "curly" {
			t.Errorf("the first event is %+v, want a snapshot with %q", events[0], want)
		}
		if got, want := slices.Sorted(slices.Values(lives(events))), []string{"curly silent no answer", "harry silent no answer"}; !slices.Equal(got, want) {
			t.Errorf("then came %q, want %q", got, want)
		}
	})
}

// The hub must track nodes as they join, die and restart.
func TestHubFollows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		larry, _ := newTestNode("larry").source()
		moe, _ := newTestNode("moe").source()
		time.Sleep(time.Second)
		h := newTestHub(t, larry)
		h.next()
		h.add(moe)
		if events := h.next(); len(lives(events)) > 0 || !slices.Equal(kindsOf(events), []string{KindSnapshot}) {
			t.Errorf("after a node that ran before, but was unknown, came %q", kindsOf(events))
		}

		first := newTestNode("gary")
		gary, stop := first.source()
		h.add(gary)
		events := h.next()
		if got, want := lives(events), []string{"gary started"}; !slices.Equal(got, want) || events[len(events)-1].Kind != KindSnapshot {
			t.Errorf("after the join came %q, want %q, and a snapshot", got, want)
		}
		first.move(t, "ABC 1", false)
		if got := kindsOf(h.next()); !slices.Equal(got, []string{KindChange}) {
			t.Errorf("after a change came %v", got)
		}

		stop()
		second := newTestNode("gary")
		second.Self.Incarnation = 7 << 32
		gary, _ = second.source()
		h.add(gary)
		if got, want := lives(h.next()), []string{"gary died", "gary started"}; !slices.Equal(got, want) {
			t.Errorf("after the restart came %q, want %q", got, want)
		}
		if got := h.node("gary"); got.State != StateUp || got.Life != lifeID(second.Self) {
			t.Errorf("after the restart, a new page begins with %+v", got)
		}
	})
}

// A signal on Hub.Changed must make the hub pick up a new node immediately, without waiting for its next poll.
func TestHubHearsOfNewSources(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var changed wait.Signal
		h := &testHub{t: t}
		h.Hub = &Hub{Sources: h.all, Changed: changed.Next, Log: slog.New(slog.DiscardHandler)}
		go h.Run(t.Context())
		defer h.Join()()
		for _, name := range []string{"larry", "gary"} {
			synctest.Wait()
			s := silentSource(name)
			h.add(s)
			changed.Send()
			if synctest.Wait(); !h.isAwaited(s.Host) {
				t.Errorf("the hub does not follow %s", name)
			}
		}
	})
}

func (h *testHub) node(name string) NodeState {
	h.Hub.mu.Lock()
	defer h.Hub.mu.Unlock()
	return *h.nodes[name]
}

// If a new process takes over an old one's address, the hub has two sources for the same process. It must still report
// each event only once.
func TestHubNoticesAnotherProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestNode("larry")
		now, _ := n.source()
		former := now
		former.Host.Incarnation = 1
		h := newTestHub(t, former, now)
		h.next()
		n.move(t, "ABC 1", false)
		if got := kindsOf(h.next()); !slices.Equal(got, []string{KindChange}) {
			t.Errorf("a change became the events %v", got)
		}
		if got := h.node("larry"); got.State != StateUp || got.Life != lifeID(n.Self) {
			t.Errorf("the page shows %+v", got)
		}
	})
}

// A node that leaves must be reported as having left, not as silent or dead. The hub may learn of the leave from the
// node itself or, if that connection breaks first, from a peer.
func TestHubSeesNodeLeave(t *testing.T) {
	for _, test := range []struct {
		tell func(larry, gary *testNode)
		want []string
	}{
		{func(larry, _ *testNode) { larry.Bus.Leaving.Emit(event.Leaving{}) }, []string{"larry leaving", "larry left"}},
		{func(larry, gary *testNode) {
			gary.Bus.Member.Emit(event.MemberChanged{Host: larry.Self, Transition: event.Left})
		}, []string{"larry left"}},
		{func(_, _ *testNode) {}, []string{"larry died"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			larry, gary := newTestNode("larry"), newTestNode("gary")
			source, stop := larry.source()
			other, _ := gary.source()
			h := newTestHub(t, source, other)
			h.next()
			test.tell(larry, gary)
			time.Sleep(time.Second)
			stop()
			if got := lives(h.next()); !slices.Equal(got, test.want) {
				t.Errorf("the events are %q, want %q", got, test.want)
			}
		})
	}
}

// The hub must retry an unresponsive node with backoff, and report when it responds again.
func TestHubHearsNodeAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gary, _ := newTestNode("gary").source()
		var attempts atomic.Int32
		var isMute atomic.Bool
		follow := gary.Events
		var hangUp func()
		gary.Events = func(ctx context.Context, withDetails bool, receive func([]*Event, time.Time) error) error {
			if attempts.Add(1); isMute.Load() {
				return errors.New("no route to host")
			}
			ctx, hangUp = context.WithCancel(ctx)
			return follow(ctx, withDetails, receive)
		}
		h := newTestHub(t, gary)
		h.next()
		isMute.Store(true)
		attempts.Store(0)
		hangUp()
		time.Sleep(time.Minute)
		if got, want := lives(h.next()), []string{"gary silent no answer"}; !slices.Equal(got, want) {
			t.Errorf("the events are %q, want %q", got, want)
		}
		if n := attempts.Load(); n > 60 {
			t.Errorf("the hub called the node %d times in a minute", n)
		}
		isMute.Store(false)
		if got, want := lives(h.next()), []string{"gary heard"}; !slices.Equal(got, want) {
			t.Errorf("the events are %q, want %q", got, want)
		}
	})
}

// A bare core.Node can't stream events. The hub must try it only once, but still notice its death.
func TestHubMeetsOldVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var attempts atomic.Int32
		var ended atomic.Bool
		gary := silentSource("gary")
		gary.Dead = ended.Load
		gary.Events = func(context.Context, bool, func([]*Event, time.Time) error) error {
			attempts.Add(1)
			return connect.NewError(connect.CodeUnimplemented, "404 Not Found")
		}
		larry, _ := newTestNode("larry").source()
		h := newTestHub(t, larry)
		h.next()
		h.add(gary)
		time.Sleep(time.Minute)
		if got, want := lives(h.next()), []string{"gary silent it has no live page"}; !slices.Equal(got, want) {
			t.Errorf("the events are %q, want %q", got, want)
		}
		if n := attempts.Load(); n != 1 {
			t.Errorf("the hub called the node %d times", n)
		}
		if n := h.node("gary"); n.State != StateUnheard || n.Why != "it has no live page" {
			t.Errorf("a new page shows %+v", n)
		}
		ended.Store(true)
		if got, want := lives(h.next()), []string{"gary died"}; !slices.Equal(got, want) {
			t.Errorf("the events are %q, want %q", got, want)
		}
	})
}

func TestHubCorrectsClocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestNode("larry")
		larry, _ := n.source()
		h := newTestHub(t, Source{
			Host: larry.Host, Dead: larry.Dead,
			Events: func(ctx context.Context, withDetails bool, receive func([]*Event, time.Time) error) error {
				return larry.Events(ctx, withDetails, func(events []*Event, now time.Time) error {
					for _, e := range events {
						e.shiftTimes(millis(time.Unix(3600, 0)))
					}
					return receive(events, now.Add(time.Hour))
				})
			},
		})
		began := h.next()[0].Nodes[0].Started
		if want := millis(n.Started); began != want {
			t.Errorf("larry started at %f, want %f", began, want)
		}
		want := millis(time.Now())
		n.move(t, "ABC 1", false)
		if got := h.next()[0].At; got != want {
			t.Errorf("the change happened at %f, want %f", got, want)
		}
	})
}

// Malformed events from one node must not disrupt the others' streams.
func TestHubRejectsNonsense(t *testing.T) {
	const snapshot = `{"kind":"snapshot","at":1,"node":"gary","part":true,"nodes":[{"name":"gary","life":"gary/00000001","state":"up","digest":"d","gates":[],"sees":[]}],"lots":{"d":[]}}`
	synctest.Test(t, func(t *testing.T) {
		n := newTestNode("larry")
		larry, _ := n.source()
		h := newTestHub(t, larry)
		h.next()
		for i, line := range []string{
			`{`, `7`, `null`, `{}`, `{"kind":7}`, `{"kind":"change","node":"gary"}`,
			`{"kind":"change","node":"gary","digest":"d"}`, `{"kind":"change","node":"gary","taken":1}`,
			`{"kind":"gate","node":"gary","gates":[1]}`, `{"kind":"gate","node":"gary","on":true,"gates":[1000000]}`,
			`{"kind":"fault","node":"gary"}`, `{"kind":"life","node":"larry","turn":"died"}`, `{"kind":"life","node":"gary","turn":"died"}`,
			`{"kind":"life","node":"larry","turn":"paused","at":1e308}`, `{"kind":"life","node":"nobody","turn":"paused"}`,
			`{"kind":"command","node":"gary"}`, `{"kind":"snapshot"}`, `{"kind":"constructor","node":"gary"}`,
			strings.Replace(snapshot, `"part":true,`, "", 1), strings.Replace(snapshot, `{"d":[]}`, `{"e":[]}`, 1),
			strings.Replace(snapshot, `"gates":[],`, "", 1), strings.Replace(snapshot, `"name":"gary"`, `"name":"larry"`, 1),
			`{"kind":"lost","node":"gary","at":-1e308,"to":"` + strings.Repeat("x", 1<<20) + `"}`,
		} {
			source := silentSource("gary")
			source.Host.Incarnation += uint64(i)
			source.Events = func(ctx context.Context, withDetails bool, receive func([]*Event, time.Time) error) error {
				for _, text := range []string{snapshot, line} {
					events, err := decode([]byte(text))
					if err == nil {
						err = receive(events, time.Now())
					}
					if err != nil {
						return err
					}
				}
				for wait.For(ctx, heartbeatInterval) {
					if err := receive(nil, time.Now()); err != nil {
						return err
					}
				}
				return ctx.Err()
			}
			h.add(source)
			h.next()
			n.move(t, fmt.Sprint("CAR ", i), false)
			events := slices.DeleteFunc(h.next(), func(e *Event) bool { return e.Node != "larry" })
			if len(events) != 1 || events[0].Kind != KindChange {
				t.Errorf("after %.100s, a change of larry became %v", line, kindsOf(events))
			}
		}
	})
}

// The hub must disconnect from the nodes once it has had no readers for idleTimeout. Event IDs must keep increasing
// after it reconnects.
func TestHubRests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestNode("larry")
		larry, _ := n.source()
		h := newTestHub(t, larry)
		h.next()
		last := h.last
		h.leave()
		for _, follows := range []bool{true, false} {
			synctest.Sleep(idleTimeout * 2 / 3)
			if got := n.Bus.Applied.HasListeners(); got != follows {
				t.Errorf("%v after the last reader went, the hub follows the node: %v", idleTimeout*2/3, got)
			}
		}
		h.leave = h.Join()
		if got := kindsOf(h.next()); !slices.Equal(got, []string{KindSnapshot}) || h.last <= last {
			t.Errorf("the stream continues with %v and the number %d after %d", got, h.last, last)
		}
	})
}

// A page opened after the hub has trimmed its event log must still learn of every vehicle, from the snapshots that the
// hub requested in the meantime.
func TestHubForgetsOldEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		larry, gary := newTestNode("larry"), newTestNode("gary")
		first, _ := larry.source()
		second, _ := gary.source()
		h := newTestHub(t, first, second)
		h.next()
		for round := range 5 {
			for i := range 10 {
				larry.move(t, fmt.Sprint("CAR ", round, " ", i), false)
				event.On[news.Typed](gary.Bus).Emit(news.Typed{Answer: strings.Repeat("x", maxLogSize/20)})
				time.Sleep(time.Second)
			}
			larry.move(t, fmt.Sprint("CAR ", round, " 0"), true)
		}
		h.next()
		h.last = 0
		events, present, size := h.next(), make(map[string]bool), 0
		for _, e := range events {
			size += len(e.encode())
			for _, v := range slices.Concat(slices.Collect(maps.Values(e.Lots))...) {
				present[v.Dot] = true
			}
			for _, c := range e.Made {
				present[c.Dot] = c.What == "entry"
				for _, d := range c.Supersedes {
					delete(present, d)
				}
			}
		}
		maps.DeleteFunc(present, func(_ string, isPresent bool) bool { return !isPresent })
		if taken := larry.Ledger.Spaces().Taken; len(present) != taken || size > 2*maxLogSize {
			t.Errorf("the page begins with %d bytes, and has %d vehicles of %d", size, len(present), taken)
		}
		if want := []string{"gary up", "larry up"}; !slices.Equal(states(events[0]), want) || events[0].Lots[events[0].Nodes[1].Digest] == nil {
			t.Errorf("the page begins with %+v", events[0].Nodes)
		}
	})
}

// A killed process's port may accept one more connection, so the hub can't confirm the death until it retries. Other
// nodes may have reacted by then, so the death must be backdated to when the stream broke.
func TestDeathIsDatedToTheBreak(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, stop := newTestNode("gary").source()
		follow, isDead, asked := source.Events, source.Dead, 0
		source.Events = func(ctx context.Context, withDetails bool, receive func([]*Event, time.Time) error) error {
			if isDead() {
				return context.Canceled
			}
			return follow(ctx, withDetails, receive)
		}
		source.Dead = func() bool { asked++; return isDead() && asked > 1 }
		h := newTestHub(t, source)
		h.next()
		killed := millis(time.Now())
		stop()
		events := h.next()
		if i := slices.IndexFunc(events, func(e *Event) bool { return e.Turn == TurnDied }); i < 0 || events[i].At != killed {
			t.Errorf("after a death at %v, the events are %v, the last at %v", killed, kindsOf(events), events[len(events)-1].At)
		}
	})
}
