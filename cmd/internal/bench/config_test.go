package bench

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"parking/repl/rundir"
)

func TestValidate(t *testing.T) {
	for want, change := range map[string]func(*Config){
		`unknown workload "jogging"; choose from convergence`:        func(c *Config) { c.Workloads = []string{"idle", "jogging"} },
		"convergence needs 2 nodes; pass --nodes 2 or more":          func(c *Config) { c.Workloads, c.Nodes = []string{"convergence"}, []int{3, 1} },
		"failover starts and stops its own nodes":                    func(c *Config) { c.Workloads, c.Targets = []string{"failover"}, make([]rundir.LiveNode, 3) },
		"convergence needs 2 of the cluster's nodes on this machine": func(c *Config) { c.Workloads, c.Targets = []string{"convergence"}, make([]rundir.LiveNode, 1) },
		"invalid --nodes 101: expected 1 to 100":                     func(c *Config) { c.Nodes = []int{3, 101} },
		"invalid --nodes 0: expected 1 to 100":                       func(c *Config) { c.Nodes = []int{0} },
		"invalid --rate 0:":                                          func(c *Config) { c.Rate = 0 },
		"invalid --batch 100000:":                                    func(c *Config) { c.Batch = 100_000 },
		"invalid --runs 0:":                                          func(c *Config) { c.Runs = 0 },
		"invalid --size 60000000: the maximum is 50M":                func(c *Config) { c.Sizes = []int{60_000_000} },
		"--duration 0s":                                              func(c *Config) { c.Duration = 0 },
		"--duration 1000h0m0s":                                       func(c *Config) { c.Duration = 1000 * time.Hour },
		"--duration is too short for even one entry":                 func(c *Config) { c.Rate, c.Duration = 1, time.Second/2 },
	} {
		c := DefaultConfig()
		change(&c)
		if err := c.Validate(); err == nil || !strings.HasPrefix(err.Error(), want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%v, want %q", err, want)
		}
	}
	c := DefaultConfig()
	if err := c.Validate(); err != nil {
		t.Error(err)
	}
}

// A workload that a Raft group can't finish must be refused if the user named it, and skipped otherwise.
func TestRaftNeedsAMajority(t *testing.T) {
	const needsThree = "failover needs 3 nodes under Raft"
	const needsTwo = "a Raft cluster needs at least 2 nodes"
	for _, test := range []struct {
		workloads     []string
		nodes         []int
		hasRaft       bool
		wantErr       string
		wantsFailover bool
	}{
		{workloads: []string{"failover"}, nodes: []int{2}, hasRaft: true, wantErr: needsThree},
		{workloads: []string{"failover"}, nodes: []int{1}, hasRaft: true, wantErr: needsThree},
		{workloads: []string{"idle", "failover"}, nodes: []int{5, 2}, hasRaft: true, wantErr: needsThree},
		{workloads: []string{"catch-up"}, nodes: []int{3, 1}, hasRaft: true, wantErr: needsTwo},
		{nodes: []int{1}, hasRaft: true, wantErr: needsTwo},
		{nodes: []int{2}, hasRaft: true},
		{workloads: []string{"mend", "start", "catch-up"}, nodes: []int{2}, hasRaft: true},
		{nodes: []int{3}, hasRaft: true, wantsFailover: true},
		{workloads: []string{"failover"}, nodes: []int{2}, wantsFailover: true},
		{nodes: []int{1}},
	} {
		t.Run(fmt.Sprint(test.workloads, test.nodes, test.hasRaft), func(t *testing.T) {
			c := DefaultConfig()
			c.Workloads = test.workloads
			c.Nodes = test.nodes
			c.HasRaft = test.hasRaft

			err := c.Validate()

			if test.wantErr != "" {
				if !strings.HasPrefix(fmt.Sprint(err), test.wantErr) {
					t.Errorf("validating: got %v, want an error that starts with %q", err, test.wantErr)
				}
				return
			}
			if err != nil {
				t.Fatalf("validating: got %v, want no error", err)
			}
			got := slices.ContainsFunc(c.selectedWorkloads(), func(w workload) bool { return w.name == "failover" })
			if got != test.wantsFailover {
				t.Errorf("selecting workloads: failover is included = %v, want %v", got, test.wantsFailover)
			}
		})
	}
}
