package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parking/lot/wire"
	"parking/node/member"
)

// A node must keep a link to every live member, at its current address, and close the link when the member fails,
// leaves or restarts. After a leave, in-flight calls must get time to finish.
func TestLinksFollowMembers(t *testing.T) {
	inLab(t, func(l *lab) {
		l.start("gary", 2, 2)
		l.start("moe", 3, 3)
		l.start("gary", 4, 4)
		l.start("gary", 2, 9)
		var gary *Link
		for i, c := range []struct {
			members string
			isNew   bool // gary's link differs from the previous step's
			links   int
		}{
			{"gary.2 alive", true, 1}, {"gary.2 alive, moe.3 alive", false, 2}, {"gary.2 failed", true, 0},
			{"gary.2 alive", true, 1}, {"gary.4 alive, moe.3 alive", true, 2}, {"gary.4 leaving", false, 1},
			{"gary.4 alive", false, 1}, {"gary.4 left, moe.3 alive", true, 1}, {"gary.4 alive, moe.3 alive", true, 2}, {"", true, 0},
		} {
			var members []string
			if c.members != "" {
				members = strings.Split(c.members, ", ")
			}
			time.Sleep(keepAliveTimeout) // until this expires, a new member counts as alive even if listed as failed
			l.sees(members...)
			k, linked := l.Link("gary")
			client, called := l.Client("gary")
			leaving := strings.Count(c.members, "leaving")
			if isLive := leaving > 0 || strings.Contains(strings.Split(c.members, ",")[0], "alive"); linked != isLive || called != isLive {
				t.Errorf("step %d, %s: gary has a link: %v", i, c.members, linked)
			}
			if linked && client != k.Link {
				t.Errorf("step %d: the client is not gary's link", i)
			}
			if k == gary == c.isNew && linked {
				t.Errorf("step %d, %s: gary has a new link: %v", i, c.members, k != gary)
			}
			if strings.Contains(c.members, "left") {
				if gary.Context().Err() != nil {
					t.Errorf("step %d: the link closes before the last answers can arrive", i)
				}
				l.sleep(drainTimeout)
			}
			if gary != nil && k != gary && gary.Context().Err() == nil {
				t.Errorf("step %d, %s: gary's old link is still open", i, c.members)
			}
			if gary = k; len(l.byName) != c.links || len(l.Names()) != c.links-leaving {
				t.Errorf("step %d, %s: %d links, %d names", i, c.members, len(l.byName), len(l.Names()))
			}
		}
		if _, err := l.Lane(l.ctx, "gary"); err == nil {
			t.Error("a node without a link has a lane")
		}
		l.sees("gary.2 alive")
		l.agent.list("gary.2 alive", "larry.1 alive")
		l.agent.set(func() { l.agent.members[0].Addr = "10.0.0.9:7000" })
		l.view.Refresh()
		l.sleep(100 * time.Millisecond)
		if k, _ := l.Link("gary"); k.Addr() != "10.0.0.9:7000" {
			t.Errorf("after gary has moved, its link leads to %s", k.Addr())
		}
		l.start("gary", 5, 5)
		l.sees("gary.5 alive")
		gary, _ = l.Link("gary")
		l.agent.set(func() { l.agent.members[0].Incarnation = 6 })
		if l.view.AwaitRefresh(l.ctx); gary.Context().Err() == nil {
			t.Error("after a restart at the same address, gary's old link is still open")
		}
	})
}

// When a peer dies and its stream breaks, it must be marked as failed immediately. Renewing credentials also closes
// streams, but must not be mistaken for a death.
func TestBrokenStreams(t *testing.T) {
	inLab(t, func(l *lab) {
		for id := uint64(2); id < 5; id++ {
			gary := l.start("gary", id, id)
			l.sees(fmt.Sprintf("gary.%d alive", id))
			l.wantStreams("gary is a member", gary, 1)
			for i := range 2 {
				l.Renew()
				l.sleep(100 * time.Millisecond)
				gary.set(func() {
					if gary.opened != i+2 {
						t.Errorf("with new credentials, larry has opened %d streams, want %d", gary.opened, i+2)
					}
				})
				l.sleep(2 * drainTimeout)
				l.wantView("after new credentials", fmt.Sprintf("gary.%d alive, larry.1 alive", id))
				l.wantStreams("after new credentials", gary, 1)
			}
			gary.stop()
			l.sleep(50 * time.Millisecond)
			l.wantView("gary has died", fmt.Sprintf("gary.%d failed, larry.1 alive", id))
			if m, _ := l.view.Find("gary"); m.Reason != connectionRefused {
				t.Errorf("gary failed with the reason %q", m.Reason)
			}
		}
	})
}

// After Renew, an in-flight call must get up to drainTimeout to finish on the old link, which must then close.
func TestCallsDuringRenew(t *testing.T) {
	inLab(t, func(l *lab) {
		gary := l.start("gary", 2, 2)
		l.sees("gary.2 alive")
		for _, delay := range []time.Duration{drainTimeout - time.Second, drainTimeout + 2*time.Second} {
			gary.set(func() { gary.delay = delay })
			client, _ := l.Client("gary")
			answer := make(chan error, 1)
			go func() {
				_, err := client.Digest(l.ctx, &wire.DigestRequest{})
				answer <- err
			}()
			l.sleep(time.Second)
			l.Renew()
			begin := time.Now()
			if err := <-answer; (err == nil) != (delay < drainTimeout) || time.Since(begin) > drainTimeout+time.Second {
				t.Errorf("a call of %v gets %v after %v", delay, err, time.Since(begin))
			}
			l.sleep(drainTimeout)
			for way, n := range l.network.Open() {
				if n > 1 {
					t.Errorf("after new credentials, %d connections are open from %v", n, way)
				}
			}
		}
	})
}

// If a different incarnation answers at a member's address, the listed incarnation must be marked as failed.
func TestNewProcessAtAddress(t *testing.T) {
	inLab(t, func(l *lab) {
		gary := l.start("gary", 7, 2)
		l.sees("gary.2 alive")
		l.wantView("another process answers", "gary.2 failed, larry.1 alive")
		if m, _ := l.view.Find("gary"); m.Reason != "restarted" {
			t.Errorf("gary failed with the reason %q", m.Reason)
		}
		l.wantStreams("another process answers", gary, 0)
	})
}

// When a peer says that another process has taken larry's name, the error must give that process's address. A malformed
// address must be left out.
func TestConflict(t *testing.T) {
	for message, want := range map[string]string{
		"10.0.0.7:7000": "gary knows another node called larry, at 10.0.0.7:7000,",
		"\x1b[2J":       "gary knows another node called larry, at an unknown address,",
	} {
		inLab(t, func(l *lab) {
			gary := l.start("gary", 2, 2)
			gary.conflict = message
			l.sees("gary.2 alive")
			l.sleep(time.Second) // let gary's refusal arrive
			select {
			case err := <-l.Conflict():
				if !strings.Contains(err.Error(), want) {
					t.Errorf("%q: the error is %v", message, err)
				}
			default:
				t.Errorf("%q: larry does not notice the conflict", message)
			}
			l.wantView("gary has refused larry", "gary.2 alive, larry.1 alive")
		})
	}
}

// In a cluster of up to MaxWatchAll nodes, every node must watch all the others for crashes. In a larger one, every
// node must be watched by exactly watchersPerNode others.
func TestEachNodeIsWatched(t *testing.T) {
	for _, size := range []int{1, 2, MaxWatchAll - 1, MaxWatchAll, MaxWatchAll + 1, 100} {
		var names []string
		for i := range size {
			names = append(names, fmt.Sprintf("n%03d", i))
		}
		want := watchersPerNode
		if size <= MaxWatchAll {
			want = size - 1
		}
		watched := make(map[string]int)
		for i, name := range names {
			for _, other := range WatchedBy(name, slices.Concat(names[:i], names[i+1:])) {
				if other == name {
					t.Errorf("%s watches itself", name)
				}
				watched[other]++
			}
		}
		for _, name := range names {
			if watched[name] != want {
				t.Errorf("of %d nodes, %d watch %s, want %d", size, watched[name], name, want)
			}
		}
	}
}

// In a large cluster, a node that detects a death must broadcast it twice, in case one report is lost. In a small
// cluster it must not broadcast at all. The set of nodes it watches must adapt as the cluster grows and shrinks.
func TestDeathsInLargeCluster(t *testing.T) {
	inLab(t, func(l *lab) {
		// many returns n filler members, plus those in more. The fillers' names sort before larry, so in a large
		// cluster larry doesn't watch them.
		many := func(n int, more ...string) (all []string) {
			for i := range n {
				all = append(all, fmt.Sprintf("a%03d.%d alive", i, 100+i))
			}
			return append(all, more...)
		}
		moe, nora, olga, paul := l.start("moe", 2, 2), l.start("nora", 3, 3), l.start("olga", 4, 4), l.start("paul", 5, 5)
		four := []string{"moe.2 alive", "nora.3 alive", "olga.4 alive", "paul.5 alive"}
		for range 2 {
			l.sees(four...)
			l.wantStreams("small cluster", paul, 1)
			l.sees(many(MaxWatchAll-4, four...)...)
			l.wantStreams("large cluster", moe, 1)
			l.wantStreams("large cluster", olga, 1)
			l.wantStreams("large cluster, a node that others watch", paul, 0)
		}
		moe.stop()
		l.sleep(reportInterval / 2)
		if got := fmt.Sprint(l.agent.reports()); got != "[{moe 2}]" {
			t.Errorf("at first, larry reported the deaths %s", got)
		}
		l.sleep(time.Second)
		if got := fmt.Sprint(l.agent.reports()); got != "[{moe 2} {moe 2}]" {
			t.Errorf("in all, larry reported the deaths %s", got)
		}
		l.sees(many(MaxWatchAll-4, four[1:]...)...) // shrink to MaxWatchAll nodes including larry, which counts as small
		nora.stop()
		l.sleep(time.Second)
		if m, _ := l.view.Find("nora"); m.Status != member.Failed || len(l.agent.reports()) != 2 {
			t.Errorf("in a small cluster, nora is %s, and larry reported the deaths %v", m.Status, l.agent.reports())
		}
	})
}

// A node must believe a death report only if it names the member's current incarnation, and the node's own connection
// to that member is refused.
func TestReportedDeaths(t *testing.T) {
	inLab(t, func(l *lab) {
		ctx, cancel := context.WithCancel(l.ctx)
		done := make(chan struct{})
		go func() { defer close(done); l.CheckDeaths(ctx) }()
		gary := l.start("gary", 2, 2)
		l.start("moe", 3, 3)
		l.sees("gary.2 alive", "moe.3 alive")
		k, _ := l.Link("gary")
		k.unwatch() // keep larry from detecting the death itself
		synctest.Wait()
		gary.stop()
		for range 2 * maxDeathChecks { // more false reports than can be checked at once; none may block the true one below
			for _, d := range []member.Death{{Name: "gary", Incarnation: 1}, {Name: "moe", Incarnation: 3}, {Name: "bob", Incarnation: 2}} {
				l.agent.deaths <- d
			}
			l.sleep(time.Second)
		}
		l.wantView("false reports", "gary.2 alive, larry.1 alive, moe.3 alive")
		l.agent.deaths <- member.Death{Name: "gary", Incarnation: 2}
		l.sleep(time.Second)
		l.wantView("a true report", "gary.2 failed, larry.1 alive, moe.3 alive")
		cancel()
		<-done
	})
}

// Closing the links must fail both in-flight and later calls immediately.
func TestCallsWhileLinksClose(t *testing.T) {
	inLab(t, func(l *lab) {
		gary := l.start("gary", 2, 2)
		gary.delay = time.Hour
		l.sees("gary.2 alive")
		client, _ := l.Client("gary")
		const calls = 20
		failed := make(chan error, 2*calls)
		call := func() {
			_, err := client.Digest(l.ctx, &wire.DigestRequest{})
			failed <- err
		}
		for range calls {
			go call()
		}
		l.sleep(time.Second)
		gary.set(func() {
			if gary.digests != calls {
				t.Errorf("%d calls have arrived", gary.digests)
			}
		})
		begin := time.Now()
		l.Close()
		for range calls {
			go call()
		}
		for range 2 * calls {
			if err := <-failed; err == nil {
				t.Error("a call succeeds without an answer")
			}
		}
		if took := time.Since(begin); took > 100*time.Millisecond {
			t.Errorf("the calls failed after %v", took)
		}
		if _, linked := l.Link("gary"); linked || len(failed) > 0 {
			t.Errorf("after the end, gary has a link (%v), and %d calls have returned twice", linked, len(failed))
		}
	})
}

// A process that exits while leaving must be marked as left immediately, without waiting for SWIM.
func TestEndDuringLeave(t *testing.T) {
	inLab(t, func(l *lab) {
		gary := l.start("gary", 2, 2)
		l.sees("gary.2 alive")
		l.sees("gary.2 leaving")
		gary.stop()
		l.sleep(50 * time.Millisecond)
		l.wantView("gary has ended", "gary.2 left, larry.1 alive")
	})
}
