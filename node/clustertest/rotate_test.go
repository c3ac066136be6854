package clustertest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"parking/lot"
	"parking/node"
	"parking/node/cookie"
	"parking/node/nodetest/machine"
	"parking/node/testkit"
)

// cookieFile is a fake cookie file, which several nodes may share.
type cookieFile struct {
	mu       sync.Mutex
	text     string
	writeErr error // if set, every write fails with it
}

func (v *cookieFile) Source() string     { return "the file of a test" }
func (v *cookieFile) Check(string) error { return v.writeErr }

func (v *cookieFile) Keep(text string) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.writeErr == nil {
		v.text = text
	}
	return v.writeErr
}

func (v *cookieFile) Load() (string, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.text, nil
}

// allAccept reports whether every live node accepts exactly the cookies with these fingerprints.
func (l *lab) allAccept(want ...string) bool {
	for _, n := range l.living() {
		c, err := n.Cookie(l.t.Context())
		if err != nil || !slices.Equal(c.Accepted, want) {
			return false
		}
	}
	return true
}

// startWriting makes each node write at the given interval, alternating between direct entries and gate requests. stop
// ends the writes, and returns the plates that were acknowledged and the errors for the rest.
func (l *lab) startWriting(every time.Duration, nodes ...*testNode) (stop func() (acked []lot.Plate, failed []error)) {
	ctx, cancel := context.WithCancel(l.t.Context())
	var mu sync.Mutex
	var wg sync.WaitGroup
	var acked []lot.Plate
	var failed []error
	for i, n := range nodes {
		wg.Go(func() {
			for k := 0; ctx.Err() == nil; k++ {
				p := lot.Plate(fmt.Sprintf("%s%d", strings.ToUpper(n.Name()), k))
				var err error
				if k%2 == 0 {
					_, err = n.TrackEntry(node.WithAck(l.t.Context(), 1), p, 1)
				} else {
					err = n.Enter(l.t.Context(), lot.GateID(1+(i+k)%4), p)
				}
				mu.Lock()
				if err == nil {
					acked = append(acked, p)
				} else {
					failed = append(failed, fmt.Errorf("%s: %w", p, err))
				}
				mu.Unlock()
				time.Sleep(every)
			}
		})
	}
	return func() ([]lot.Plate, []error) {
		cancel()
		wg.Wait()
		return acked, failed
	}
}

// During a cookie rotation, no write may fail or be lost, and no node may be marked as failed.
func TestRotateCookieUnderLoad(t *testing.T) {
	testkit.NeedsLong(t, "puts nodes under load")
	for _, names := range [][]string{
		{"larry", "gary", "harry"},
		{"larry", "gary", "harry", "moe", "curly", "shemp", "joe"},
	} {
		for _, push := range []node.Push{node.Gossip, node.Fanout} {
			t.Run(fmt.Sprintf("%d nodes, %s", len(names), push), func(t *testing.T) {
				inLab(t, func(t *testing.T, l *lab) {
					file := &cookieFile{text: "k"}
					l.configure = func(c *node.Config) {
						c.Vault, c.Push, c.Spaces = file, push, node.Setting{Value: 100000}
					}
					nodes := l.cluster(names...)
					before := machine.Keys().Fingerprint()
					for _, n := range nodes {
						n.clearEvents()
					}
					stop := l.startWriting(40*time.Millisecond, nodes...)
					time.Sleep(500 * time.Millisecond)
					r, err := nodes[0].RotateCookie(t.Context(), "")
					if err != nil {
						t.Fatal(err)
					}
					if !l.allAccept(r.To) || r.From != before {
						t.Errorf("after a rotation from %s to %s: %s", r.From, r.To, l.acceptedCookies())
					}
					for _, at := range r.Nodes {
						if !at.Turned {
							t.Errorf("rotating under load: %s didn't switch to the new cookie: got %+v, want Turned", at.Node, at)
						}
						if !at.Kept {
							t.Errorf("rotating under load: %s didn't save the new cookie: got %+v, want Kept", at.Node, at)
						}
					}
					if len(r.Nodes) != len(names) {
						t.Errorf("the result lists %d nodes: %+v", len(r.Nodes), r.Nodes)
					}
					time.Sleep(7 * time.Second) // let the nodes close the connections that use the old cookie
					acked, failed := stop()
					if len(failed) > 0 {
						t.Errorf("%d of %d writes were not answered: %v", len(failed), len(failed)+len(acked), failed[0])
					}
					l.settled(5 * time.Second)
					for _, n := range nodes {
						has := n.EntryDots()
						for _, p := range acked {
							if len(has[p]) == 0 {
								t.Fatalf("%s lacks %s", n.Name(), p)
							}
						}
						if n.warnings.count("were cut") > 0 {
							t.Errorf("%s had to cut connections", n.Name())
						}
						if e := n.received(node.NodeFailed, node.NodeLeft, node.GatesClosed); len(e) > 0 {
							t.Errorf("rotating under load: %s announced %+v, want no failures, departures or closed gates", n.Name(), e)
						}
					}
					text, _ := file.Load()
					if keys, err := deriveKeys(text); err != nil || keys.Fingerprint() != r.To {
						t.Errorf("%v was kept: %v", keys, err)
					}
				})
			})
		}
	}
}

func (l *lab) acceptedCookies() string {
	var b strings.Builder
	for _, n := range l.living() {
		c, err := n.Cookie(l.t.Context())
		fmt.Fprintf(&b, "%s accepts %v %v; ", n.Name(), c.Accepted, err)
	}
	return b.String()
}

// After a rotation, a node that starts with the old cookie must exit with an error that says when the cookie changed
// and what to do. A node with the new cookie must be able to join.
func TestOldCookieIsRefused(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		nodes := l.cluster("larry", "gary")
		if _, err := nodes[1].RotateCookie(t.Context(), "brandnew"); err != nil {
			t.Fatal(err)
		}
		join := func(c *node.Config) { c.Directory, c.Join = nil, []string{nodes[0].Addr()} }
		err := l.awaitRefusal(l.launch("late", join))
		for _, want := range []string{"rotated at 2000-", "at gary", "cookie file"} {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("the old cookie was refused with %v", err)
			}
		}
		if strings.Contains(err.Error(), "\n") {
			t.Errorf("%v has lines", err)
		}
		// A node that finds its peers through DNS must also exit, rather than bootstrap a second cluster.
		b := &fakeDNS{}
		b.set(nil, nodes[0].Addr(), nodes[1].Addr())
		if err := l.awaitRefusal(l.launch("later", searchWith(b))); !strings.Contains(err.Error(), "rotated at 2000-") {
			t.Errorf("the old cookie was refused by a name with %v", err)
		}
		keys, err := deriveKeys("brandnew")
		if err != nil {
			t.Fatal(err)
		}
		l.start("harry", join, func(c *node.Config) { c.Keys = keys })
		l.settled(5 * time.Second)
		if err := l.awaitRefusal(l.launch("stranger", join, func(c *node.Config) { c.Keys = machine.KeysOf("x") })); !strings.Contains(err.Error(), "another cookie") {
			t.Errorf("a third cookie was refused with %v", err)
		}
	})
}

// Rotating to a random cookie must be refused if no node can save it, since the user could never find out what it is.
func TestRandomCookieNeedsFile(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		nodes := l.cluster("larry", "gary")
		_, err := nodes[0].RotateCookie(t.Context(), "")
		if want := "cookie rotate FILE"; err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("rotating to a random cookie without a cookie file: got %v, want an error containing %q", err, want)
		}
		if _, err := nodes[0].RotateCookie(t.Context(), strings.Repeat("x", cookie.MaxLen+1)); lot.CodeOf(err) != lot.Usage {
			t.Errorf("a long cookie: %v", err)
		}
		if !l.allAccept(machine.Keys().Fingerprint()) {
			t.Error(l.acceptedCookies())
		}
		r, err := nodes[0].RotateCookie(t.Context(), "given")
		switch {
		case err != nil:
			t.Errorf("rotating to a given cookie without a cookie file: got %v, want no error", err)
		case !r.Nodes[0].Turned:
			t.Errorf("rotating to a given cookie without a cookie file: got %+v, want Turned", r.Nodes[0])
		case r.Nodes[0].Kept:
			t.Errorf("rotating to a given cookie without a cookie file: got %+v, want Kept to be false", r.Nodes[0])
		case r.Nodes[0].Why == "":
			t.Errorf("rotating to a given cookie without a cookie file: got %+v, want Why to explain why it wasn't saved", r.Nodes[0])
		}
		if _, err := nodes[0].RotateCookie(t.Context(), "given"); lot.CodeOf(err) != lot.Refused {
			t.Errorf("a rotation to the same cookie: %v", err)
		}
		l.settled(5 * time.Second)
	})
}

// fullDisk is a cookie file on a full disk: Check succeeds, but Keep fails.
type fullDisk struct{ cookieFile }

func (v *fullDisk) Keep(string) error { return errors.New("no space left on device") }

// If a random cookie can't be saved after the rotation, the user has no copy to give to new nodes. The result must
// advise rotating again, to a cookie of the user's choosing.
func TestRandomCookieNotSaved(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.configure = func(c *node.Config) { c.Vault = &fullDisk{} }
		nodes := l.cluster("larry", "gary")
		r, err := nodes[0].RotateCookie(t.Context(), "")
		if err != nil {
			t.Fatal(err)
		}
		for _, at := range r.Nodes {
			if at.Kept {
				t.Errorf("rotating to a random cookie on a full disk: got %+v, want Kept to be false", at)
			}
			if want := "cookie rotate FILE"; !strings.Contains(at.Why, want) {
				t.Errorf("rotating to a random cookie on a full disk: %s's Why = %q, want it to contain %q", at.Node, at.Why, want)
			}
		}
		r, err = nodes[0].RotateCookie(t.Context(), "given")
		if err != nil {
			t.Errorf("rotating to a given cookie on a full disk: got %v, want no error", err)
		} else if got, want := r.Nodes[0].Why, "no space left on device"; got != want {
			t.Errorf("rotating to a given cookie on a full disk: %s's Why = %q, want %q", r.Nodes[0].Node, got, want)
		}
	})
}

// A rotation must change nothing if a live member is unreachable.
func TestRotationWithUnreachableNode(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		nodes := l.cluster("larry", "gary", "harry")
		l.cut([]string{"harry"}, []string{"larry"})
		_, err := nodes[0].RotateCookie(t.Context(), "next")
		if lot.CodeOf(err) != lot.Unreachable {
			t.Errorf("rotating while harry is cut off: got %v, want an error with code %s", err, lot.Unreachable)
		} else if !strings.Contains(err.Error(), "harry") {
			t.Errorf("rotating while harry is cut off: got %v, want an error that mentions harry", err)
		}
		l.heal([]string{"harry"}, []string{"larry"})
		time.Sleep(3 * time.Second) // let the delayed request reach harry and be rolled back
		l.eventually(10*time.Second, "all nodes to accept only the old cookie", func() bool { return l.allAccept(machine.Keys().Fingerprint()) })
		l.settled(10 * time.Second)
		if _, err := nodes[1].RotateCookie(t.Context(), "next"); err != nil {
			t.Error(err)
		}
	})
}

func TestConcurrentRotations(t *testing.T) {
	inLabs(t, 3, func(t *testing.T, l *lab) {
		nodes := l.cluster("larry", "gary", "harry")
		var wg sync.WaitGroup
		var mu sync.Mutex
		var won []string
		var lost []error
		for _, n := range nodes {
			wg.Go(func() {
				r, err := n.RotateCookie(t.Context(), "of "+n.Name())
				mu.Lock()
				defer mu.Unlock()
				if err == nil {
					won = append(won, r.To)
				} else {
					lost = append(lost, err)
				}
			})
		}
		wg.Wait()
		if len(won) != 1 || !l.allAccept(won[0]) {
			t.Errorf("%d rotations succeeded: %s", len(won), l.acceptedCookies())
		}
		for _, err := range lost {
			if lot.CodeOf(err) != lot.Refused {
				t.Errorf("a rotation that lost the race returned %v (code %s), want code %s", err, lot.CodeOf(err), lot.Refused)
			}
			if want := "is under way; try again"; !strings.Contains(err.Error(), want) {
				t.Errorf("a rotation that lost the race returned %v, want an error containing %q", err, want)
			}
		}
		l.settled(5 * time.Second)
	})
}
