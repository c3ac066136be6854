package clustertest

import (
	"fmt"
	"testing"
	"time"

	"parking/lot"
	"parking/node"
	"parking/node/nodetest/machine"
)

// Cookies are rotated under packet loss, cuts and crashes. Unless the coordinator crashes, it must switch cookies if
// and only if it reports success. On nodes that miss a rotation, the test runs "cookie accept", as a user would. In the
// end, all nodes must share one cookie and have every acknowledged write.
func TestRotationsOnBadNetwork(t *testing.T) {
	inLabs(t, 2, func(t *testing.T, l *lab) {
		l.configure = func(c *node.Config) { c.Spaces = node.Setting{Value: 10000} }
		names := []string{"larry", "gary", "harry", "moe", "curly"}
		l.cluster(names...)
		texts := map[string]string{} // every new cookie, by fingerprint
		now := machine.Keys()        // the cookie that should be current
		acked := []string{}
		for round := range 4 {
			text := fmt.Sprintf("cookie %d", round)
			keys, err := deriveKeys(text)
			if err != nil {
				t.Fatal(err)
			}
			texts[keys.Fingerprint()] = text
			alive := l.living()
			by := alive[l.rand.IntN(len(alive))]
			other := by
			if l.rand.IntN(2) == 0 {
				other = alive[l.rand.IntN(len(alive))]
			}
			third := alive[l.rand.IntN(len(alive))]
			trouble := l.rand.IntN(3)
			l.Net.SetLoss([]float64{0, 0.05, 0.2}[l.rand.IntN(3)])
			after := time.Duration(l.rand.IntN([]int{3000, 300000}[l.rand.IntN(2)])) * time.Microsecond
			happened := make(chan struct{})
			go func() {
				defer close(happened)
				time.Sleep(after)
				switch {
				case trouble == 0 && other != third:
					l.Net.Cut(other.Host, third.Host)
					time.Sleep(time.Duration(l.rand.IntN(4000)) * time.Millisecond)
					l.Net.Heal(other.Host, third.Host)
				case trouble == 1 && len(alive) > 3:
					l.crash(other.Name())
				}
			}()
			r, err := by.RotateCookie(t.Context(), text)
			t.Logf("round %d: trouble %d after %v: %s rotates: %v", round, trouble, after, by.Name(), err)
			if err == nil {
				now = keys
				if r.To != keys.Fingerprint() {
					t.Errorf("the new cookie is %s", r.To)
				}
			}
			<-happened
			l.Net.SetLoss(0)
			time.Sleep(5 * time.Second)
			if l.isDead(by) { // give the others time to complete or roll back the rotation
				time.Sleep(90 * time.Second)
			}
			for _, n := range l.living() {
				c, err := n.Cookie(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				if n == by && c.Fingerprint != now.Fingerprint() {
					t.Fatalf("%s rotated to %s and has %s", n.Name(), now.Fingerprint(), c.Fingerprint)
				}
				if !l.isDead(by) && c.Fingerprint != now.Fingerprint() {
					t.Logf("%s has missed the rotation", n.Name())
					if _, _, err := n.AcceptCookie(t.Context(), texts[now.Fingerprint()]); err != nil {
						t.Fatalf("%s accepts: %v; %s", n.Name(), err, l.acceptedCookies())
					}
				}
			}
			if l.isDead(by) {
				c, _ := l.living()[0].Cookie(t.Context())
				if text, known := texts[c.Fingerprint]; known {
					now, _ = deriveKeys(text)
				}
			}
			for _, name := range names { // restart crashed nodes with the current cookie
				if l.isDead(l.get(name)) {
					l.start(name, func(c *node.Config) { c.Keys = now })
				}
			}
			// If the rotating node crashed, the cookie that it staged takes ten minutes to expire.
			l.eventually(12*time.Minute, "one cookie", func() bool { return l.allAccept(now.Fingerprint()) })
			l.settled(20 * time.Second)
			for i, n := range l.living() {
				p := fmt.Sprintf("R%d-%d", round, i)
				if _, err := n.TrackEntry(node.WithAck(t.Context(), 1), lot.Plate(p), 1); err == nil {
					acked = append(acked, p)
				}
			}
		}
		l.settled(20 * time.Second)
		for _, n := range l.living() {
			has := n.EntryDots()
			for _, p := range acked {
				if len(has[lot.Plate(p)]) == 0 {
					t.Errorf("%s lacks %s", n.Name(), p)
				}
			}
		}
	})
}

func (l *lab) isDead(n *testNode) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return n.dead
}
