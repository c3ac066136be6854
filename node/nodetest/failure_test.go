package nodetest

import (
	"fmt"
	"regexp"
	"testing"

	"parking/node"
)

// fatalT panics with the message instead of failing the test.
type fatalT struct{ testing.TB }

func (fatalT) Fatal(args ...any)                 { panic(fmt.Sprint(args...)) }
func (fatalT) Fatalf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }

// failureOf returns the message with which f fails the test, or "" if it doesn't.
func failureOf(c *Cluster, f func(*Cluster)) (message string) {
	c.t = fatalT{c.t}
	defer func() {
		if r := recover(); r != nil {
			message = fmt.Sprint(r)
		}
	}()
	f(c)
	return ""
}

func TestFailuresSayWhatHappened(t *testing.T) {
	if testing.Short() {
		t.Skip("each timeout simulates a minute")
	}
	raft := func(cfg *node.Config) { cfg.Ledger = node.RaftLedger }
	startSplit := func(c *Cluster, changes ...func(*node.Config)) {
		c.Start("larry", changes...)
		c.Start("gary", changes...)
		c.Partition([]string{"larry"}, []string{"gary"})
	}
	for name, tc := range map[string]struct {
		do   func(*Cluster)
		want string
	}{
		"too few members": {
			func(c *Cluster) { c.Start("larry"); c.Start("gary"); c.AwaitMembers(3) },
			`^timed out after 1m0s waiting for members 3:\nlarry sees \[gary larry\] alive\ngary sees \[gary larry\] alive$`,
		},
		"gates on both sides": {
			func(c *Cluster) { startSplit(c); c.AwaitMembers(1); c.AwaitGates("gary"); c.AwaitGates() },
			`waiting for gates:\nlarry sees gate 1 on \[larry\], .* runs \[1 2 3 4\]\ngary sees gate 1 on \[gary\], .* runs \[1 2 3 4\]$`,
		},
		"different replicas": {
			func(c *Cluster) {
				startSplit(c)
				_, _ = c.latest["larry"].TrackEntry(c.t.Context(), "ABC 123", 1)
				c.AwaitConverged()
			},
			`waiting for convergence:\nlarry has digest .* and 1 of 100 spaces taken\ngary has digest .* and 0 of 100 spaces taken$`,
		},
		"equal replicas without a majority": {
			func(c *Cluster) { startSplit(c, raft); c.AwaitConverged() },
			`waiting for convergence:\nlarry has digest .*, and can't catch up: `,
		},
		"node that stays apart": {
			func(c *Cluster) { c.Start("larry"); c.Start("gary", func(cfg *node.Config) { cfg.Directory = nil }) },
			`waiting for gary to join:\nlarry sees \[larry\] alive\ngary sees \[gary\] alive$`,
		},
		"second start": {
			func(c *Cluster) { c.Start("larry"); c.Start("larry") },
			`^larry has already been started; use Restart`,
		},
		"unknown name": {
			func(c *Cluster) { c.Start("larry"); c.Crash("lary") },
			`^there is no node called "lary"; the nodes are \["larry"\]$`,
		},
		"wait on a dead node": {
			func(c *Cluster) { c.Start("larry"); c.Crash("larry"); c.AwaitMembers(1, "larry") },
			`^larry is down`,
		},
		"wait without nodes": {
			func(c *Cluster) { c.AwaitConverged() },
			`^no node is running`,
		},
		"partition with one side": {
			func(c *Cluster) { c.Start("larry"); c.Partition([]string{"larry"}) },
			`all nodes are on one side`,
		},
		"restart across an incomplete partition": {
			func(c *Cluster) { c.Start("moe"); c.Stop("moe"); startSplit(c); c.Restart("moe") },
			`^can't restart moe behind the partition, which began after it had left`,
		},
		"verdict on a lot that is gone": {
			func(c *Cluster) { c.Start("larry"); c.Crash("larry"); c.Restart("larry"); c.Verdict() },
			`^the verdict covers only 0 of the 1 stopped processes`,
		},
		"partition that nobody remembers": {
			func(c *Cluster) { startSplit(c); c.Crash("larry"); c.Crash("gary"); c.Restart("larry") },
			`call Heal first$`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			Run(t, func(t *testing.T, c *Cluster) {
				if got := failureOf(c, tc.do); !regexp.MustCompile(tc.want).MatchString(got) {
					t.Errorf("the test failed with %q, want a match for %q", got, tc.want)
				}
			})
		})
	}
}
