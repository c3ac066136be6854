package news_test

import (
	"context"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"parking/node/event"
	"parking/node/event/news"
)

// Each of several concurrent readers must receive every event in order or count it as missed.
func TestReadersAreIndependent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		feed := news.NewFeed(new(event.Bus))
		const total = 10_000
		var readers sync.WaitGroup
		for i := range 3 {
			sub := feed.Follow(false)
			readers.Go(func() {
				next := 0
				for {
					events, missed := sub.Next(context.Background())
					if events == nil {
						break
					}
					for _, e := range events {
						if e.Count != next {
							t.Errorf("reader %d: received event %d, want %d", i, e.Count, next)
						}
						next++
					}
					next += missed
				}
				if next != total {
					t.Errorf("reader %d read or missed %d events of %d", i, next, total)
				}
			})
		}
		for i := range total {
			feed.Publish(news.Event{Count: i})
			if i%100 == 0 && i < total/2 {
				synctest.Wait()
			}
		}
		feed.Close()
		readers.Wait()
		if events, missed := feed.Follow(false).Next(t.Context()); events != nil || missed > 0 {
			t.Error("a new reader of a closed feed received events")
		}
	})
}

func TestWaitingReaderWakesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		feed := news.NewFeed(new(event.Bus))
		events, count, isOver := feed.Follow(false), 0, false
		go func() {
			for !isOver {
				next, _ := events.Next(t.Context())
				count += len(next)
				isOver = next == nil
			}
		}()
		for i := range 3 {
			synctest.Wait()
			if count != i || isOver {
				t.Errorf("after %d events, the reader has %d", i, count)
			}
			feed.Publish(news.Event{Kind: news.Notice})
		}
		synctest.Wait()
		feed.Close()
		synctest.Wait()
		if count != 3 || !isOver {
			t.Errorf("after the end, the reader has %d events, and has ended: %v", count, isOver)
		}
	})
}

// A Follower that is abandoned without Stop must be unsubscribed once it is garbage collected, or its queue would leak.
func TestDroppedReaderGetsNoEvents(t *testing.T) {
	feed := news.NewFeed(new(event.Bus))
	feed.Follow(true)
	for begin := time.Now(); feed.HasFollowers(); time.Sleep(time.Millisecond) {
		if runtime.GC(); time.Since(begin) > 10*time.Second {
			t.Fatal("the feed still has a follower that nobody can read")
		}
	}
}

func TestNextEndsWithContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		feed := news.NewFeed(new(event.Bus))
		sub := feed.Follow(false)
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan []news.Event)
		go func() {
			events, _ := sub.Next(ctx)
			ended <- events
		}()
		synctest.Wait()
		cancel()
		if events := <-ended; events != nil {
			t.Errorf("%d events", len(events))
		}
		feed.Publish(news.Event{Count: 7})
		if events, _ := sub.Next(ctx); len(events) != 1 || events[0].Count != 7 {
			t.Errorf("an unread event is missing: %+v", events)
		}
	})
}

// BenchmarkPublish measures Publish with no reader and with one that never reads.
func BenchmarkPublish(b *testing.B) {
	for _, readers := range []struct {
		name string
		n    int
	}{{"readers=0", 0}, {"readers=1", 1}} {
		b.Run(readers.name, func(b *testing.B) {
			feed := news.NewFeed(new(event.Bus))
			var subs []*news.Follower // keeps the Followers alive, since garbage collection would unsubscribe them
			for range readers.n {
				subs = append(subs, feed.Follow(false))
			}
			for b.Loop() {
				feed.Publish(news.Event{})
			}
			_ = subs
		})
	}
}
