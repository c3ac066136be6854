//go:build unix

package node_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"

	"parking/lot"
	"parking/node"
	"parking/node/cookie"
	"parking/node/member"
)

// startNode runs a node on loopback until ctx is done. It returns once the node is ready or has failed to start.
func startNode(ctx context.Context, name string, keys *cookie.Keys, join ...string) (*node.Node, error) {
	network, err := member.Listen(net.IPv4(127, 0, 0, 1), 0, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	cfg := node.DefaultConfig()
	cfg.Name = name
	cfg.Cluster = "example"
	cfg.Keys = keys
	cfg.Network = network
	cfg.Join = join
	cfg.MustJoin = true
	cfg.Rand = rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64()))
	n, err := node.New(cfg)
	if err != nil {
		return nil, err
	}
	go n.Run(ctx)
	select {
	case <-n.Ready():
		return n, nil
	case <-n.Done():
		return nil, n.Err()
	}
}

// This example embeds a two-node cluster, records an entry at one node, and waits for it to reach the other.
func Example() {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	keys, err := cookie.Derive("a secret that all nodes of the cluster have")
	if err != nil {
		fmt.Println(err)
		return
	}
	larry, err := startNode(ctx, "larry", keys)
	if err != nil {
		fmt.Println(err)
		return
	}
	gary, err := startNode(ctx, "gary", keys, larry.Addr())
	if err != nil {
		fmt.Println(err)
		return
	}

	after, err := larry.TrackEntry(ctx, "ABC 123", 1)
	fmt.Println(after.Taken, "of", after.Total, "taken", err)
	for {
		changed := gary.Changed() // subscribe before checking, so that no change is missed
		if v, in := gary.Vehicle("ABC 123"); in {
			fmt.Println("gary knows", v.Plate, "by gate", v.Gate, "on", v.Node)
			break
		}
		<-changed
	}
	_, err = larry.TrackEntry(ctx, "x\ny", 1)
	fmt.Println(errors.Is(err, lot.Usage), err)

	stop()
	<-larry.Done()
	<-gary.Done()
	fmt.Println(larry.Err(), gary.Err())
	// Output:
	// 1 of 100 taken <nil>
	// gary knows ABC 123 by gate 1 on larry
	// true the plate has the unprintable character U+000A; it has 1 to 16 printable ones
	// <nil> <nil>
}
