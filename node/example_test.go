//go:build unix

package node_test

import (
	"context"
	"fmt"
	"net"

	"parking/node"
	"parking/node/cookie"
	"parking/node/member"
)

// start runs a node on loopback and returns once it is ready. stop makes the node leave the cluster and waits for it to exit.
func start(cfg node.Config, name string, join ...string) (n *node.Node, stop func()) {
	var err error
	cfg.Name = name
	cfg.Join = join
	cfg.MustJoin = true
	cfg.Keys, err = cookie.Derive("a secret that all nodes share")
	check(err)
	cfg.Network, err = member.Listen(net.IPv4(127, 0, 0, 1), 0, nil)
	check(err)
	n, err = node.New(cfg)
	check(err)

	ctx, cancel := context.WithCancel(context.Background())
	go n.Run(ctx)
	select {
	case <-n.Ready():
	case <-n.Done():
		check(n.Err())
	}
	return n, func() {
		cancel()
		<-n.Done()
		check(n.Err())
	}
}

// check panics on an error, to keep the examples short. A test would call t.Fatal.
func check(err error) {
	if err != nil {
		panic(err)
	}
}

// This example starts two nodes, records an entry at one, and waits for it to reach the other.
func Example() {
	larry, stopLarry := start(node.DefaultConfig(), "larry")
	defer stopLarry()
	gary, stopGary := start(node.DefaultConfig(), "gary", larry.Addr())
	defer stopGary()

	after, err := larry.TrackEntry(context.Background(), "ABC 123", 1)
	check(err)
	fmt.Println(after.Taken, "of", after.Total, "taken")

	for changed := gary.Changed(); gary.Spaces().Taken == 0; changed = gary.Changed() {
		<-changed
	}
	v, _ := gary.Vehicle("ABC 123")
	fmt.Println("gary knows", v.Plate, "by gate", v.Gate, "on", v.Node)
	// Output:
	// 1 of 100 taken
	// gary knows ABC 123 by gate 1 on larry
}
