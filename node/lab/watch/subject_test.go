package watch

import (
	"slices"
	"testing"
	"testing/synctest"

	"parking/lot/crdt"
	"parking/node/event"
	"parking/node/event/news"
)

// Copies of gossip and the end of the log take room in the hub's log only while a lesson has a subject.
func TestDetailsNeedASubject(t *testing.T) {
	for _, subject := range []string{"", "gossip"} {
		synctest.Test(t, func(t *testing.T) {
			n := newGroupNode(groupIn(1))
			source, _ := n.source()
			h := newTestHub(t, source)
			h.next()
			h.ShowSlide(Slide{Subject: subject})
			event.On[news.GroupChanged](n.Bus).Emit(groupIn(2))
			dot := crdt.Dot{Replica: crdt.NewReplica("gary", 1<<32), Seq: 5}
			n.Bus.Merged.Emit(event.Merged{Way: event.Fanout, From: "gary", Changes: []crdt.Mutation{{Dot: dot}}})
			events := h.next()
			hasTail := slices.ContainsFunc(events, func(e *Event) bool { return e.Kind == KindGroup && len(e.Group.Tail) > 0 })
			hasCopy := slices.ContainsFunc(events, func(e *Event) bool {
				return e.Kind == KindCopy && e.From == "gary" && slices.Equal(e.Dots, []string{"gary/00000001:5"})
			})
			if want := subject != ""; hasTail != want || hasCopy != want || !slices.Contains(kindsOf(events), KindGroup) {
				t.Errorf("with the subject %q, the events are %v; with a tail: %v", subject, kindsOf(events), hasTail)
			}
		})
	}
}
