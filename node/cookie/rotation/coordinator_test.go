package rotation

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect/v2"

	"parking/lot"
	"parking/lot/wire"
	"parking/lot/wire/wireconnect"
	"parking/node/cookie"
	"parking/node/core/cluster"
	"parking/node/core/credential"
	"parking/node/event"
	"parking/node/member"
)

// quickKeys is a fast stand-in for cookie.Derive.
func quickKeys(text string) (*cookie.Keys, error) {
	secret := sha256.Sum256([]byte(text))
	return credential.FromSecret(secret[:])
}

type fakeStore struct {
	noStore
	text string
}

func (*fakeStore) Check(string) error       { return nil }
func (m *fakeStore) Keep(text string) error { m.text = text; return nil }

// A fakeClient calls a controller in the same process. Calls fail while *deaf is true.
type fakeClient struct {
	wireconnect.PeerClient
	to   *Controller
	deaf *bool
}

func (c fakeClient) Cookie(ctx context.Context, req *wire.CookieRequest) (*wire.CookieReply, error) {
	if *c.deaf {
		return nil, connect.NewError(connect.CodeUnavailable, "lost")
	}
	return Server{Rotations: c.to}.Cookie(ctx, req)
}

// startControllers starts a cluster of controllers that share the cookie "old". Setting *deaf[name] makes that node
// unreachable.
func startControllers(t *testing.T, names ...string) (nodes []*Controller, stores []*fakeStore, deaf map[string]*bool) {
	members := make([]cluster.Member, len(names))
	clients := make(map[string]fakeClient)
	deaf = make(map[string]*bool)
	ctx, stop := context.WithCancel(t.Context())
	t.Cleanup(stop)
	for i, name := range names {
		members[i] = cluster.Member{Member: member.Member{Name: name, Status: member.Alive}}
		keys, err := quickKeys("old")
		if err != nil {
			t.Fatal(err)
		}
		ring, err := cookie.NewRing(keys, credential.Identity{Cluster: "parking", Name: name}, rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		store := &fakeStore{text: "old"}
		c := New(Config{
			Self: name, Ring: ring, Store: store, Derive: quickKeys, Bus: &event.Bus{}, Log: slog.New(slog.DiscardHandler),
			Ready: func(context.Context) error { return nil }, Members: func() []cluster.Member { return members },
			Client:  func(name string) (wireconnect.PeerClient, bool) { c, ok := clients[name]; return c, ok },
			Changed: func(bool) {},
		})
		deaf[name] = new(bool)
		clients[name] = fakeClient{to: c, deaf: deaf[name]}
		nodes, stores = append(nodes, c), append(stores, store)
		go c.Run(ctx)
	}
	return nodes, stores, deaf
}

// checkCookie fails the test unless every node accepts the given cookie and no other.
func checkCookie(t *testing.T, nodes []*Controller, text string) {
	t.Helper()
	keys, err := quickKeys(text)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range nodes {
		if k, err := c.Cookie(t.Context()); err != nil || !slices.Equal(k.Accepted, []string{keys.Fingerprint()}) {
			t.Errorf("%s has %+v, %v, want the cookie %q", c.cfg.Self, k, err, text)
		}
	}
}

func TestRotateCookie(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes, stores, _ := startControllers(t, "gary", "larry", "moe")
		r, err := nodes[1].RotateCookie(t.Context(), "new")
		if err != nil {
			t.Fatalf("RotateCookie with all nodes reachable: got %v, want no error", err)
		}
		if len(r.Nodes) != 3 {
			t.Fatalf("RotateCookie returned results %+v, want one for each of the 3 nodes", r.Nodes)
		}
		checkCookie(t, nodes, "new")
		for i, n := range r.Nodes {
			if !n.Turned || !n.Kept || stores[i].text != "new" {
				t.Errorf("%+v has %q in its store", n, stores[i].text)
			}
		}
	})
}

func TestSilentNodePreventsRotation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes, _, deaf := startControllers(t, "gary", "larry", "moe")
		*deaf["moe"] = true
		_, err := nodes[0].RotateCookie(t.Context(), "new")
		if lot.CodeOf(err) != lot.Unreachable {
			t.Errorf("RotateCookie while moe is silent: got %v, want an error with code %s", err, lot.Unreachable)
		} else if want := "moe cannot be reached"; !strings.HasPrefix(err.Error(), want) {
			t.Errorf("RotateCookie while moe is silent: got %v, want an error starting with %q", err, want)
		}
		checkCookie(t, nodes, "old")
	})
}

func TestOneOfSeveralRotationsWins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes, _, _ := startControllers(t, "gary", "larry", "moe")
		errs := make([]error, len(nodes))
		var all sync.WaitGroup
		for i, c := range nodes {
			all.Go(func() { _, errs[i] = c.RotateCookie(t.Context(), "of "+c.cfg.Self) })
		}
		all.Wait()
		won := slices.Index(errs, nil)
		if won < 0 {
			t.Fatal(errs)
		}
		checkCookie(t, nodes, "of "+nodes[won].cfg.Self)
		for i, err := range errs {
			if i == won {
				continue
			}
			if want := "is under way"; err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("RotateCookie on %s, racing with the winner %s: got %v, want an error containing %q", nodes[i].cfg.Self, nodes[won].cfg.Self, err, want)
			}
		}
	})
}

// A node whose cookie was changed with AcceptCookie must still take part in later rotations.
func TestAcceptCookie(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes, stores, _ := startControllers(t, "gary", "larry")

		switch _, unsaved, err := nodes[0].AcceptCookie(t.Context(), "new"); {
		case err != nil:
			t.Errorf("AcceptCookie returned %v, want no error", err)
		case unsaved != nil:
			t.Errorf("AcceptCookie returned the save error %v, want none", unsaved)
		case stores[0].text != "new":
			t.Errorf(`after AcceptCookie, the store holds %q, want "new"`, stores[0].text)
		}
		switch k, err := nodes[0].Cookie(t.Context()); {
		case err != nil:
			t.Errorf("after AcceptCookie, Cookie returned %v, want no error", err)
		case k.Former == "":
			t.Errorf("after AcceptCookie, Cookie = %+v, want the old cookie in Former", k)
		case k.Staged != "":
			t.Errorf("after AcceptCookie, Staged = %q, want no staged cookie", k.Staged)
		case k.Rotating != "":
			t.Errorf("after AcceptCookie, Rotating = %q, want no rotation in progress", k.Rotating)
		}

		if _, err := nodes[1].RotateCookie(t.Context(), "newer"); err != nil {
			t.Error(err)
		}
		time.Sleep(2 * formerTTL)
		checkCookie(t, nodes, "newer")
	})
}
