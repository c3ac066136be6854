//go:build unix

package node_test

import (
	"context"
	"fmt"

	"parking/node"
	"parking/node/lab/history"
)

// This example partitions a cluster and lets a vehicle take the last space on each side. It then heals the partition
// and asks for a verdict, as a test would. See example_test.go for start and check.
func Example_partition() {
	ctx := context.Background()
	cfg := node.DefaultConfig()
	cfg.Spaces.Value = 1
	cfg.History = new(history.Memory) // Verdict checks this history
	larry, stopLarry := start(cfg, "larry")
	defer stopLarry()
	gary, stopGary := start(cfg, "gary", larry.Addr())
	defer stopGary()
	_, stopHarry := start(cfg, "harry", larry.Addr())
	defer stopHarry()
	for changed := larry.Changed(); len(larry.Members()) < 3; changed = larry.Changed() {
		<-changed // Partition needs to know all the nodes; Members would count failed ones, too
	}

	_, err := larry.Partition(ctx, [][]string{{"larry"}, {"gary", "harry"}}, "partition larry | gary harry")
	check(err)
	left, err := larry.TrackEntry(ctx, "TAXI", 1)
	check(err)
	right, err := gary.TrackEntry(ctx, "VAN", 2)
	check(err)
	fmt.Println("during the partition, larry counts", left.Taken, "and gary", right.Taken)

	_, _, _, err = larry.Heal(ctx, node.Selection{All: true})
	check(err)
	for changed := larry.Changed(); larry.Spaces().Taken < 2; changed = larry.Changed() {
		<-changed
	}
	fmt.Println("after the heal, the lot is over by", larry.Spaces().Over())

	report, err := larry.Verdict(ctx) // waits for the other nodes to converge
	check(err)
	fmt.Println("promises:", report.Outcome)
	for _, c := range report.Checks {
		if c.Name == "capacity" {
			fmt.Println("overfilling:", c.Worst())
		}
	}
	// Output:
	// during the partition, larry counts 1 and gary 1
	// after the heal, the lot is over by 1
	// promises: kept
	// overfilling: allowed
}
