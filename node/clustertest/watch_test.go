package clustertest

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"parking/lot"
	"parking/node"
	"parking/node/lab/watch"
	"parking/node/testkit"
)

// A viewer collects the events that a node's live page would receive.
type viewer struct {
	close func()

	mu     sync.Mutex
	events []watch.Event
}

// view connects a viewer to hub. The read argument is hub.Read or hub.ReadWithPast.
func view(t *testing.T, hub *watch.Hub, read func(ctx context.Context, after uint64) ([]watch.Line, error)) *viewer {
	ctx, cancel := context.WithCancel(t.Context())
	v := &viewer{close: cancel}
	leave := hub.Join()
	go func() {
		defer leave()
		for after := uint64(0); ; {
			lines, err := read(ctx, after)
			if err != nil {
				return
			}
			v.mu.Lock()
			for _, l := range lines {
				var e watch.Event
				if err := json.Unmarshal(l.JSON, &e); err != nil {
					t.Error(err)
				}
				v.events, after = append(v.events, e), l.ID
			}
			v.mu.Unlock()
		}
	}()
	return v
}

// await fails the test unless the viewer receives a matching event within 20 seconds.
func (v *viewer) await(t *testing.T, what string, is func(*watch.Event) bool) {
	t.Helper()
	if !testkit.Poll(20*time.Second, func() bool {
		v.mu.Lock()
		defer v.mu.Unlock()
		return slices.ContainsFunc(v.events, func(e watch.Event) bool { return is(&e) })
	}) {
		t.Fatalf("the page shows no %s", what)
	}
}

// During a partition, a live page on either side must show what happens on both.
func TestPagesShowBothSidesOfPartition(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.cluster("larry", "gary", "harry")
		pages := make(map[string]*viewer)
		for _, name := range []string{"larry", "gary"} {
			hub := l.get(name).Hub()
			pages[name] = view(t, hub, hub.Read)
		}
		if _, err := l.get("gary").Partition(context.Background(), [][]string{{"larry"}}, "partition larry"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second) // let each side mark the other as failed
		for _, name := range []string{"larry", "gary"} {
			if _, err := l.get(name).TrackEntry(context.Background(), lot.Plate(name), 1); err != nil {
				t.Fatal(err)
			}
		}
		for server, page := range pages {
			page.await(t, "snapshot of all nodes on the page of "+server, func(e *watch.Event) bool { return e.Kind == watch.KindSnapshot && len(e.Nodes) == 3 })
			for _, name := range []string{"larry", "gary"} {
				page.await(t, "change of "+name+" on the page of "+server, func(e *watch.Event) bool {
					return e.Kind == watch.KindChange && e.Node == name && string(e.Made[0].Plate) == name
				})
			}
			page.await(t, "lost message on the page of "+server, func(e *watch.Event) bool { return e.Kind == watch.KindLost && e.Node == "larry" && e.To == "gary" })
			page.close()
		}
		time.Sleep(time.Minute) // let the idle hubs close their streams
	})
}

// A live page that is opened late must replay earlier events in order, each exactly once, and end up in the current state.
func TestLatePageShowsPast(t *testing.T) {
	for _, ledger := range []string{node.Ledger, node.RaftLedger} {
		t.Run(ledger, func(t *testing.T) {
			inLab(t, func(t *testing.T, l *lab) {
				l.configure = func(c *node.Config) { c.Ledger = ledger }
				l.cluster("larry", "gary", "harry")
				enter := func(name string, p lot.Plate) {
					if _, err := l.get(name).TrackEntry(context.Background(), p, 1); err != nil {
						t.Fatal(err)
					}
					time.Sleep(time.Second)
				}
				enter("larry", "A")
				if _, err := l.get("gary").Partition(context.Background(), [][]string{{"harry"}}, "partition harry | gary larry"); err != nil {
					t.Fatal(err)
				}
				time.Sleep(10 * time.Second) // let each side mark the other as failed
				enter("gary", "B")
				if _, _, _, err := l.get("gary").Heal(context.Background(), node.Selection{All: true}); err != nil {
					t.Fatal(err)
				}
				time.Sleep(10 * time.Second)
				l.kill("harry")
				time.Sleep(10 * time.Second)
				hub := l.get("gary").Hub()
				page := view(t, hub, hub.ReadWithPast)
				isChange := func(e *watch.Event) bool {
					return e.Kind == watch.KindChange && len(e.Made) > 0 && e.Made[0].Plate != ""
				}
				page.await(t, "present state", func(e *watch.Event) bool { return e.Kind == watch.KindSnapshot && e.Part && e.Nodes[0].Digest != "" })
				enter("larry", "C")
				page.await(t, "new change", func(e *watch.Event) bool { return isChange(e) && e.Made[0].Plate == "C" })
				page.close()
				page.checkPast(t)
				time.Sleep(time.Minute) // let the idle hub close its streams
			})
		})
	}
}

func (v *viewer) checkPast(t *testing.T) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if first := v.events[0]; first.Kind != watch.KindSnapshot || first.Part {
		t.Errorf("the stream begins with %+v", first)
	}
	count, contents, at := make(map[string]int), make(map[string]string), watch.Millis(0)
	for _, e := range v.events {
		if e.At < at {
			t.Errorf("%s comes after a later event", e.Kind)
		}
		at = e.At
		switch e.Kind {
		case watch.KindLife:
			count[e.Node+" "+e.Turn]++
		case watch.KindFault:
			count[fmt.Sprint("fault ", *e.On, " ", len(e.Cut))]++
		case watch.KindChange, watch.KindMerge:
			for _, c := range e.Made {
				if c.Plate != "" {
					count[fmt.Sprint(e.Node, " ", e.Kind, " ", c.Plate)]++
				}
			}
			if e.Digest == "" && e.Lane+e.From != "" {
				t.Errorf("an event of the past says how the changes travelled: %+v", e)
			}
			contents[e.Node] = e.Content
		case watch.KindSnapshot:
			for _, n := range e.Nodes {
				if was := contents[n.Name]; was != "" && n.Digest != "" && was != n.Content {
					t.Errorf("%s had the content %s, and then the snapshot has %s", n.Name, was, n.Content)
				}
			}
		}
	}
	want := map[string]int{
		"larry started": 1, "gary started": 1, "harry started": 1, "harry died": 1, "fault true 4": 1, "fault false 4": 1,
		"larry change A": 1, "gary merge A": 1, "harry merge A": 1, "gary change B": 1, "larry merge B": 1, "harry merge B": 1,
		"larry change C": 1, "gary merge C": 1,
	}
	if !maps.Equal(count, want) {
		t.Errorf("the page shows %v, want %v", count, want)
	}
}
