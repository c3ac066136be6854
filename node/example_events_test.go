//go:build unix

package node_test

import (
	"context"
	"fmt"

	"parking/node"
)

// This example watches larry's events while gary joins, parks a vehicle and leaves. See example_test.go for start and
// check.
func Example_events() {
	ctx := context.Background()
	larry, stopLarry := start(node.DefaultConfig(), "larry")
	defer stopLarry()
	subscription := larry.Subscribe()
	defer subscription.Stop()
	gary, stopGary := start(node.DefaultConfig(), "gary", larry.Addr())
	defer stopGary()

	for {
		events, _ := subscription.Next(ctx)
		if events == nil { // larry has stopped, or ctx is done
			return
		}
		for _, e := range events {
			switch e.Kind {
			case node.NodeJoined:
				fmt.Println(e.Node, "joined")
				check(gary.Enter(ctx, 1, "ABC 123"))
			case node.VehicleCame:
				fmt.Println(e.Plate, "came in through gate", e.Gate)
				stopGary()
			case node.NodeLeft, node.NodeFailed:
				fmt.Println(e.Node, "is gone")
				return
			}
		}
	}
	// Output:
	// gary joined
	// ABC 123 came in through gate 1
	// gary is gone
}
