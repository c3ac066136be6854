package inspect

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect/v2"

	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/wire"
	"parking/lot/wire/wireconnect"
	"parking/node/core/peer"
	"parking/node/core/replica"
	"parking/node/core/replicate"
	"parking/node/event"
)

// A faultyPeer is a stub peer that can violate the protocol.
type faultyPeer struct {
	wireconnect.UnimplementedPeerHandler
	digest []byte
	pull   func(ctx context.Context, send func(*wire.PullChunk) error) error
}

func (s faultyPeer) Digest(context.Context, *wire.DigestRequest) (*wire.DigestReply, error) {
	return &wire.DigestReply{Digest: s.digest}, nil
}

func (s faultyPeer) Pull(ctx context.Context, _ *wire.PullRequest, stream wireconnect.PeerPullServerStream) error {
	return s.pull(ctx, stream.Send)
}

// inMemory is an HTTP transport that passes requests directly to a handler.
type inMemory struct{ http.Handler }

type memoryResponse struct {
	header http.Header
	body   *io.PipeWriter
	ready  chan struct{}
	status int
}

func (a *memoryResponse) Header() http.Header { return a.header }
func (a *memoryResponse) Flush()              {}

func (a *memoryResponse) WriteHeader(status int) {
	if a.status == 0 {
		a.status = status
		close(a.ready)
	}
}

func (a *memoryResponse) Write(b []byte) (int, error) {
	a.WriteHeader(http.StatusOK)
	return a.body.Write(b)
}

func (h inMemory) RoundTrip(req *http.Request) (*http.Response, error) {
	body, w := io.Pipe()
	a := &memoryResponse{header: make(http.Header), body: w, ready: make(chan struct{})}
	go func() {
		h.ServeHTTP(a, req)
		a.WriteHeader(http.StatusOK)
		w.Close()
	}()
	context.AfterFunc(req.Context(), func() { w.CloseWithError(req.Context().Err()) })
	select {
	case <-a.ready:
	case <-req.Context().Done():
		return nil, req.Context().Err()
	}
	return &http.Response{
		StatusCode: a.status, Proto: "HTTP/2.0", ProtoMajor: 2, Header: a.header, Trailer: make(http.Header), Body: body, Request: req,
	}, nil
}

// If a peer sends malformed data, floods, stalls or fails, fetchReplica must return an error in bounded time and leave
// the local replica unchanged.
func TestLookWithWrongAnswers(t *testing.T) {
	other := crdt.New(crdt.NewReplica("larry", 2), crdt.DefaultLog)
	version := &wire.PullChunk{Version: crdt.EncodeVersion(other.Version())}
	var many []crdt.Mutation
	for range 1000 {
		many = append(many, other.Enter(time.Unix(1, 0), "ABC", 1))
	}
	flood := &wire.PullChunk{Delta: crdt.Encode(many)}
	silent := func(ctx context.Context, _ func(*wire.PullChunk) error) error {
		<-ctx.Done()
		return ctx.Err()
	}
	forever := func(c *wire.PullChunk, pause time.Duration) func(context.Context, func(*wire.PullChunk) error) error {
		return func(_ context.Context, send func(*wire.PullChunk) error) error {
			err := send(version)
			for ; err == nil; err = send(c) {
				time.Sleep(pause)
			}
			return err
		}
	}
	digest := make([]byte, 16)
	for name, tc := range map[string]struct {
		peer   faultyPeer
		text   string
		within time.Duration
	}{
		"a short digest":    {faultyPeer{digest: digest[:3]}, "malformed", 0},
		"a malformed delta": {faultyPeer{digest: digest, pull: forever(&wire.PullChunk{Delta: []byte("\xff")}, 0)}, "malformed", 0},
		"an empty state": {
			faultyPeer{digest: digest, pull: forever(&wire.PullChunk{State: &wire.StateChunk{}}, 0)}, "a state without a version", 0,
		},
		"a flood":   {faultyPeer{digest: digest, pull: forever(flood, 0)}, "too many changes", 0},
		"silence":   {faultyPeer{digest: digest, pull: silent}, "larry does not answer", 2 * time.Second},
		"a trickle": {faultyPeer{digest: digest, pull: forever(flood, time.Second)}, "larry takes too long", fetchTimeout},
		"no answer": {faultyPeer{digest: digest, pull: func(context.Context, func(*wire.PullChunk) error) error { return errors.New("no") }}, "no", 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				defer time.Sleep(2 * time.Second) // let a slow peer notice the closed connection
				s := replica.New(lot.Host{Node: "moe", Incarnation: 1}, crdt.DefaultLog, time.Now, new(event.Bus))
				s.Update(func(d *crdt.Document) []crdt.Mutation {
					return []crdt.Mutation{d.Enter(time.Now(), "MINE", 1)}
				})
				before := s.Digest()
				client := newTestClient(tc.peer, "larry")
				begin := time.Now()
				_, err := fetchReplica(t.Context(), s, client, "larry", new(collector))
				if err == nil || !strings.Contains(err.Error(), tc.text) {
					t.Errorf("%v, want %q", err, tc.text)
				}
				if took := time.Since(begin); took > tc.within {
					t.Errorf("it took %v", took)
				}
				if s.Digest() != before {
					t.Error("the replica has changed")
				}
			})
		})
	}
}

type noPeers struct{ replicate.Peers }

func (noPeers) Names() []string { return nil }

type replicaPeer struct {
	wireconnect.UnimplementedPeerHandler
	replicate.Server
}

func (p replicaPeer) Digest(ctx context.Context, r *wire.DigestRequest) (*wire.DigestReply, error) {
	return p.Server.Digest(ctx, r)
}

func (p replicaPeer) Pull(_ context.Context, r *wire.PullRequest, stream wireconnect.PeerPullServerStream) error {
	return p.Replicator.Answer("larry", r, stream.Send)
}

// Successive diffs must find exactly the changes that only one replica holds, without modifying either replica.
func TestLookFindsDifferences(t *testing.T) {
	larry, _ := newTestLedger("larry")
	moe, bus := newTestLedger("moe")
	server := replicate.Server{Replicator: replicate.New(replicate.Config{Self: "moe", Log: slog.New(slog.DiscardHandler)}, moe, bus, noPeers{})}
	client := newTestClient(replicaPeer{Server: server}, "moe")
	enter := func(l *replica.Store, text string, count int) {
		l.Update(func(d *crdt.Document) (ms []crdt.Mutation) {
			for i := range count {
				ms = append(ms, d.Enter(time.Now(), lot.Plate(fmt.Sprint(text, i)), 1))
			}
			return ms
		})
	}
	for round := range 5 {
		ours := round % 2 * 2
		enter(larry, fmt.Sprint("OWN ", round, " "), ours)
		enter(moe, fmt.Sprint("NEW ", round, " "), round)
		before := [2]crdt.Digest{larry.Digest(), moe.Digest()}
		for range 2 {
			there := new(collector)
			theirs, err := fetchReplica(t.Context(), larry, client, "moe", there)
			if err != nil {
				t.Fatal(err)
			}
			d := compareReplicas(larry, "moe", theirs, there)
			if d.Same != (before[0] == before[1]) || len(d.Here.First) != ours || len(d.There.First) != round || theirs.state != nil {
				t.Errorf("round %d: the difference is %+v", round, d)
			}
		}
		if after := [2]crdt.Digest{larry.Digest(), moe.Digest()}; after != before {
			t.Errorf("round %d: the comparison has changed a replica", round)
		}
		for _, pair := range [][2]*replica.Store{{larry, moe}, {moe, larry}} {
			var ms []crdt.Mutation
			pair[0].View(func(d *crdt.Document) { ms, _ = d.Since(pair[1].Version()) })
			if err := pair[1].Merge(ms, replica.Delivery{Via: event.Pull}); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// newTestClient returns a client whose RPCs are served in memory by calls.
func newTestClient(calls wireconnect.PeerHandler, name string) wireconnect.PeerClient {
	_, h := peer.NewService(0, func(rpcs *connect.Server) { wireconnect.RegisterPeerHandler(rpcs, calls) })
	return wireconnect.NewPeerClient(peer.NewClient(&http.Client{Transport: inMemory{h}}, "http://"+name, 0))
}
