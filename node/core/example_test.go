package core_test

import (
	"context"
	"fmt"
	"net"

	"parking/node/cookie"
	"parking/node/core"
	"parking/node/member"
)

// start runs a node on loopback until ctx is done, and waits for it to be ready. It ignores errors for brevity.
func start(ctx context.Context, name string, keys *cookie.Keys, join ...string) *core.Node {
	cfg := core.DefaultConfig()
	cfg.Name = name
	cfg.Keys = keys
	cfg.Join = join
	cfg.Network, _ = member.Listen(net.IPv4(127, 0, 0, 1), 0, nil)
	n, _ := core.New(cfg)
	go n.Run(ctx)
	<-n.Ready()
	return n
}

// Two nodes form a cluster, and an entry recorded at larry replicates to gary.
func Example() {
	ctx, stop := context.WithCancel(context.Background())
	keys, _ := cookie.Derive("a secret that both nodes have")
	larry := start(ctx, "larry", keys)
	gary := start(ctx, "gary", keys, larry.Addr())

	_, _ = larry.TrackEntry(ctx, "ABC 123", 1)
	for changed := gary.Changed(); gary.Spaces().Taken == 0; changed = gary.Changed() {
		<-changed
	}
	v, _ := gary.Vehicle("ABC 123")
	fmt.Println("gary knows", v.Plate, "by gate", v.Gate, "on", v.Node)

	stop()
	<-gary.Done()
	<-larry.Done()
	// Output: gary knows ABC 123 by gate 1 on larry
}
