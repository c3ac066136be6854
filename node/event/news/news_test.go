package news_test

import (
	"context"
	"reflect"
	"testing"

	"parking/lot"
	"parking/node/event"
	"parking/node/event/news"
)

// Every FaultChanged must reach the bus's listeners. Follow(false) must omit faults that the local user injected, and
// must not report a replaced fault as healed.
func TestFaultsAreAnnounced(t *testing.T) {
	for name, test := range map[string]struct {
		news.FaultChanged
		want news.Event // the zero value means no event
	}{
		"a part of a fault": {
			news.FaultChanged{Transition: news.Healed, What: "partition gary", Part: "2 links", Reason: "gary left"},
			news.Event{Kind: news.FaultHealed, Reason: "gary left: 2 links of partition gary"},
		},
		"a fault that this node's user ordered": {news.FaultChanged{Transition: news.Injected, What: "partition gary", By: "larry"}, news.Event{}},
		"a fault that another node's user ordered": {
			news.FaultChanged{Transition: news.Injected, What: "partition gary", By: "gary"},
			news.Event{Kind: news.FaultInjected, Node: "gary", Reason: "partition gary"},
		},
		"a fault that replaces another one": {news.FaultChanged{Transition: news.Healed, What: "partition gary", By: "gary", Replaced: true}, news.Event{}},
	} {
		bus := event.NewBus(lot.Host{Node: "larry", Incarnation: 1})
		feed, heard := news.NewFeed(bus), 0
		people := feed.Follow(false)
		event.On[news.FaultChanged](bus).Attach(func(news.FaultChanged) { heard++ })
		event.On[news.FaultChanged](bus).Emit(test.FaultChanged) // the feed must drop this, since the node isn't ready
		bus.SetReady()
		event.On[news.FaultChanged](bus).Emit(test.FaultChanged)
		feed.Close()
		events, _ := people.Next(context.Background())
		var got news.Event
		if len(events) > 0 {
			got = events[0]
			got.At = test.want.At
		}
		if heard != 2 || len(events) > 1 || !reflect.DeepEqual(got, test.want) {
			t.Errorf("%s: announced %d times, and to people as %+v, want %+v", name, heard, events, test.want)
		}
	}
}
