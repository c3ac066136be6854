package replicate

import (
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/wire"
	"parking/node/core/replica"
	"parking/node/event"
)

// newAnswerer returns a replicator with the given log capacity and number of vehicles. It isn't running, so it can only
// answer pulls.
func newAnswerer(log, vehicles int) *Replicator {
	s := replica.New(lot.Host{Node: "larry", Incarnation: 1}, log, time.Now, new(event.Bus))
	r := New(Config{Self: "larry", Log: slog.New(slog.DiscardHandler)}, s, new(event.Bus), &fakePeers{})
	s.Update(func(d *crdt.Document) (ms []crdt.Mutation) {
		for i := range vehicles {
			ms = append(ms, d.Enter(time.Now(), lot.Plate(fmt.Sprint("P", i)), 1))
		}
		return ms
	})
	return r
}

// pull sends req to r, applies the response to d and returns the number of messages received. It fails the test if d
// still differs from r, unless the response says that d needs a full state.
func pull(t *testing.T, r *Replicator, d *crdt.Document, req *wire.PullRequest) (messages int, isBehind bool) {
	t.Helper()
	digest := d.Digest()
	req.Version, req.Digest = crdt.EncodeVersion(d.Version()), digest[:]
	var state crdt.Stager
	if err := r.Answer("gary", req, func(c *wire.PullChunk) error {
		messages++
		isBehind = isBehind || c.GetBehind()
		if c.GetLeaving() != (r.leaving.Load() && !req.GetOwn() && messages == 1) {
			t.Errorf("message %d says that the node leaves: %v", messages, c.GetLeaving())
		}
		if c.GetState() != nil {
			if err := state.Add(c.GetState()); err != nil {
				t.Error(err)
			}
		}
		ms, err := crdt.Decode(c.GetDelta())
		if err != nil {
			t.Error(err)
		}
		for _, m := range ms {
			d.Join(m)
		}
		return nil
	}); err != nil {
		t.Error(err)
	}
	if state.Started() {
		d.JoinState(state.State())
	}
	if !isBehind && d.Digest() != r.store.Digest() {
		t.Errorf("after %d messages, the caller has another state", messages)
	}
	return messages, isBehind
}

// Every kind of pull must either bring the caller up to date or tell it to fetch a full state, no matter how far behind
// it is. If sending a message fails, Answer must stop immediately and return that error.
func TestAnswersAreComplete(t *testing.T) {
	for _, c := range []struct {
		name          string
		log, vehicles int
		needsState    bool
	}{
		{"an empty lot", 100, 0, false},
		{"a few changes", 100, 30, false},
		{"several messages with changes", 40_000, 32_000, false},
		{"a full state", 100, 10_000, true},
	} {
		r := newAnswerer(c.log, c.vehicles)
		for _, kind := range []*wire.PullRequest{{}, {Own: true}, {News: true}} {
			t.Run(fmt.Sprint(c.name, " own=", kind.GetOwn(), " news=", kind.GetNews()), func(t *testing.T) {
				d := crdt.New(crdt.NewReplica("gary", 1), 100)
				r.leaving.Store(false)
				messages, isBehind := pull(t, r, d, kind)
				if want := c.needsState && (kind.GetOwn() || kind.GetNews()); isBehind != want {
					t.Fatalf("the caller needs a full state: %v, want %v", isBehind, want)
				}
				for sent := range messages {
					count, failure := 0, errors.New("the connection broke")
					fresh := crdt.New(crdt.NewReplica("gary", 1), 100)
					kind.Version, kind.Digest = crdt.EncodeVersion(fresh.Version()), nil
					if err := r.Answer("gary", kind, func(*wire.PullChunk) error {
						if count++; count > sent {
							return failure
						}
						return nil
					}); !errors.Is(err, failure) || count != sent+1 {
						t.Errorf("after message %d of %d has failed, the answer ends with %v after %d messages", sent+1, messages, err, count)
					}
				}
				if isBehind {
					pull(t, r, d, &wire.PullRequest{})
				}
				r.leaving.Store(true)
				if again, _ := pull(t, r, d, &wire.PullRequest{Own: kind.GetOwn(), News: kind.GetNews()}); again > 1 {
					t.Errorf("a second pull gets %d messages", again)
				}
			})
		}
	}
}
