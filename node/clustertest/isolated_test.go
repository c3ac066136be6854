package clustertest

import (
	"fmt"
	"testing"
	"time"

	"parking/node"
	"parking/node/lab/fault"
	"parking/node/lab/simnet"
)

func (l *lab) cutFrom(hosts ...*simnet.Host) func(*node.Config) {
	return func(c *node.Config) {
		for _, h := range hosts {
			l.Net.Cut(c.Network.(*simnet.Host), h)
		}
	}
}

// If gary and harry can reach larry but not each other, all three must still become members. Both gary and harry must
// warn once about the broken link, and larry must not warn.
func TestIsolatedMembersWarn(t *testing.T) {
	for _, atOnce := range []bool{false, true} {
		for _, profile := range []node.Profile{node.Laptop, node.LAN} {
			t.Run(fmt.Sprintf("%s, at once %t", profile, atOnce), labTest(func(t *testing.T, l *lab) {
				l.configure = func(c *node.Config) { c.Profile = profile }
				larry := l.start("larry", withoutDirectory)
				gary := l.launch("gary", joining(larry.Addr()))
				if !atOnce {
					l.await(gary)
				}
				harry := l.await(l.launch("harry", joining(larry.Addr()), l.cutFrom(gary.Host)))
				l.await(gary)
				time.Sleep(time.Minute)
				for _, n := range []*testNode{larry, gary, harry} {
					if n.countAlive() != 3 {
						t.Errorf("%s lists %d members", n.Name(), n.countAlive())
					}
				}
				for _, c := range []struct {
					from   *testNode
					others string
					want   int
				}{
					{larry, "larry cannot connect to ", 0},
					{gary, "gary cannot connect to harry at " + harry.Host.Addr(), 1},
					{harry, "harry cannot connect to gary at " + gary.Host.Addr(), 1},
				} {
					if got := c.from.countNotices(c.others); got != c.want {
						t.Errorf("%d notices contain %q, want %d: %+v", got, c.others, c.want, c.from.received(node.Notice))
					}
				}
			}))
		}
	}
}

// If the user isolates harry and then heals only its link to gary, harry rejoins although larry still can't reach it.
// No node may warn about that broken link, because it is deliberate.
func TestInjectedCutCausesNoWarning(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		all := l.cluster("larry", "gary", "harry")
		toLarry := []fault.Link{{From: "larry", To: "harry"}, {From: "harry", To: "larry"}}
		toGary := []fault.Link{{From: "gary", To: "harry"}, {From: "harry", To: "gary"}}
		l.inject(all[1], "isolate harry", fault.Effect{Cut: true}, append(toLarry, toGary...)...)
		time.Sleep(time.Minute)
		if n := all[2].countAlive(); n != 1 {
			t.Fatalf("the isolated harry lists %d members", n)
		}
		if _, _, _, err := all[1].Heal(t.Context(), node.Selection{Links: toGary}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		for _, n := range all {
			if n.countAlive() != 3 || n.countNotices("cannot connect") > 0 {
				t.Errorf("%s lists %d members and announced %+v", n.Name(), n.countAlive(), n.received(node.Notice))
			}
		}
	})
}
