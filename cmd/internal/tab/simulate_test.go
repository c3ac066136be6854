package tab

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parking/cmd/internal/session"
	"parking/node"
)

// If ann leaves before ben takes over ann's gates, those gates stay unowned, because a Raft group that has shrunk to
// one voter rejects all writes. The verdict must not count that as a broken promise.
func TestVerdictOfLoneVoter(t *testing.T) {
	script, err := session.Parse("x.park", strings.NewReader("start ann ben\nstop ann\nben> await members 1\nben> verdict\n"))
	if err != nil {
		t.Fatal(err)
	}
	for range 10 {
		synctest.Test(t, func(t *testing.T) {
			nodes, stop, err := Simulate(node.RaftLedger)
			if err != nil {
				t.Fatal(err)
			}
			defer time.Sleep(15 * time.Second) // let memberlist's pending probes time out, or synctest panics
			defer stop()
			opt := session.DefaultOptions()
			opt.Show = session.ShowNothing
			if r := session.Play(t.Context(), opt, script, nodes, node.RaftLedger); r.Err != nil {
				t.Fatal(r.Err)
			}
		})
	}
}
