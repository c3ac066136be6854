package watch

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"parking/lot"
	"parking/node/event"
	"parking/node/event/news"
	"parking/node/lab/fault"
)

func newGroupNode(state news.GroupChanged) *testNode {
	n := newTestNode("larry")
	n.Group = func() news.GroupChanged { return state }
	return n
}

// groupIn returns a Raft state in the given term, whose log holds one uncommitted vehicle exit.
func groupIn(term uint64) news.GroupChanged {
	none := func() []news.LogEntry { return nil }
	group := news.Group{Term: term, Leader: "gary", Votes: []string{}, Voters: []string{"gary", "larry"}, Learners: []string{}}
	tail := func() []news.TailEntry {
		return []news.TailEntry{{LogEntry: news.LogEntry{Index: 6, Term: 1}, IsCommitted: true}}
	}
	return news.GroupChanged{Group: group, Replaced: none, Tail: tail, Uncommitted: func() []news.LogEntry {
		return []news.LogEntry{{Index: 7, Term: term, From: "gary", Requests: []lot.Request{{Movements: []lot.Movement{{Plate: "ABC 123", Gate: 2, Out: true}}}}}}
	}}
}

// A snapshot must include the node's Raft state, and a change of that state must produce an event.
func TestGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newGroupNode(groupIn(1))
		next := n.follow(t)
		events := next()
		event.On[news.GroupChanged](n.Bus).Emit(groupIn(2))
		time.Sleep(minFlush)
		events = append(events, next()...)
		if got := kindsOf(events); !slices.Equal(got, []string{KindSnapshot, KindGroup}) {
			t.Fatalf("the events are %v", got)
		}
		for i, got := range []*GroupState{events[0].Nodes[0].Group, events[1].Group} {
			term := uint64(i + 1)
			state := groupIn(term)
			want := &GroupState{Group: state.Group, Replaced: []GroupEntry{}, Log: []GroupEntry{
				{LogEntry: state.Uncommitted()[0], Wants: []LotChange{{What: "exit", Plate: "ABC 123", Gate: 2}}, Count: 1},
			}, Tail: []TailEntry{{state.Tail()[0], []LotChange{}}}}
			if !reflect.DeepEqual(got, want) {
				t.Errorf("in term %d the state is %+v, want %+v", term, got, want)
			}
		}
	})
}

// A burst of Raft state changes must be thinned out, without losing the latest.
func TestBusyGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newGroupNode(groupIn(1))
		next := n.follow(t)
		next()
		for i := range 2*maxListed + 1 {
			event.On[news.GroupChanged](n.Bus).Emit(groupIn(uint64(i)))
		}
		time.Sleep(minFlush)
		if events := next(); len(events) > maxListed+1 || events[len(events)-1].Group.Term != 2*maxListed {
			t.Errorf("%d states became %v", 2*maxListed+1, kindsOf(events))
		}
	})
}

// If an entry or exit fails with lot.Unreachable or lot.Unknown, the tracer must report a refusal. For other failures
// it must not, because the ledger already emits one.
func TestCommandsWithoutAnswer(t *testing.T) {
	for _, test := range []struct {
		code    lot.Code
		isShown bool
	}{{lot.Unreachable, true}, {lot.Unknown, true}, {lot.Full, false}, {"", false}} {
		t.Run(fmt.Sprint(test.code), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newGroupNode(groupIn(1))
				next := n.follow(t)
				next()
				n.Bus.Command.Emit(event.Command{Plate: "ABC 123", Code: test.code})
				time.Sleep(minFlush)
				if events := next(); len(events) == 1 != test.isShown || test.isShown && events[0].Why != string(test.code) {
					t.Errorf("the events are %v", kindsOf(events))
				}
			})
		})
	}
}

// Under Raft, the leader retransmits changes until they arrive, so the tracer must not report them as lost on a cut link.
func TestLostInGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newGroupNode(groupIn(1))
		next := n.follow(t)
		n.Links.Add(fault.Fault{ID: 1, Links: map[fault.Link]fault.Effect{{From: "larry", To: "gary"}: {Cut: true}}})
		next()
		n.move(t, "ABC 1", false)
		time.Sleep(minFlush)
		if got := kindsOf(next()); !slices.Equal(got, []string{KindChange}) {
			t.Errorf("the events are %v", got)
		}
	})
}
