package clustertest

import (
	"fmt"
	"testing"
	"time"

	"parking/node"
	"parking/node/nodetest/machine"
)

// Members keep dialling larry's address after larry is gone. If moe takes that address, those dials must not show up in its
// count of refused connections (a few may, if its cookie differs). The members must still find larry when it returns.
func TestSuccessorAtFormerAddress(t *testing.T) {
	for what, c := range map[string]struct {
		change       func(*node.Config)
		mostRefusals uint64 // per minute
	}{
		"another name":    {func(*node.Config) {}, 0},
		"another cluster": {func(c *node.Config) { c.Cluster = "garage" }, 0},
		"another cookie":  {func(c *node.Config) { c.Keys = machine.KeysOf("b") }, 5},
	} {
		for _, hasLeft := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s left=%v", what, hasLeft), func(t *testing.T) {
				inLab(t, func(t *testing.T, l *lab) {
					l.configure = func(c *node.Config) { c.Directory = nil }
					larry := l.await(l.launchAt(7001, "larry"))
					l.await(l.launchAt(7002, "gary", func(c *node.Config) { c.Join = []string{larry.Addr()} }))
					l.settled(10 * time.Second)
					if hasLeft {
						l.leave("larry")
					} else {
						l.crash("larry")
						time.Sleep(10 * time.Second)
					}
					moe := l.await(l.launchAt(7001, "moe", c.change))
					time.Sleep(time.Minute)
					if got := moe.Status().Refused; got > c.mostRefusals {
						t.Errorf("moe has refused %d connections: %q", got, moe.warnings.all)
					}
					l.leave("moe")
					l.await(l.launchAt(7001, "larry"))
					l.settled(40 * time.Second)
				})
			})
		}
	}
}
