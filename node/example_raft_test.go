//go:build unix

package node_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"parking/node"
	"parking/node/disk"
)

// This example stops a whole Raft cluster and restarts it from its data directories. See example_test.go for start and
// check.
func Example_raft() {
	ctx := context.Background()
	root, err := os.MkdirTemp("", "lot")
	check(err)
	defer os.RemoveAll(root)

	// withCluster starts three nodes, calls use with one of them, and stops them all.
	withCluster := func(use func(*node.Node)) {
		var nodes []*node.Node
		var addrs []string
		for _, name := range []string{"larry", "gary", "harry"} {
			dir, err := disk.OpenDir(filepath.Join(root, name))
			check(err)
			defer dir.Close() // runs after stop, and unlocks the directory for the next start
			cfg := node.DefaultConfig()
			cfg.Ledger = node.RaftLedger
			cfg.Data = dir
			n, stop := start(cfg, name, addrs...)
			defer stop()
			nodes = append(nodes, n)
			addrs = append(addrs, n.Addr())
		}
		for nodes[0].CatchUp(ctx) != nil { // Ready doesn't wait for an election
			time.Sleep(100 * time.Millisecond)
		}
		use(nodes[0])
	}

	withCluster(func(n *node.Node) {
		_, err := n.TrackEntry(ctx, "ABC 123", 1)
		check(err)
	})
	withCluster(func(n *node.Node) {
		for v := range n.Read().Vehicles("") {
			fmt.Println(v.Plate, "survived the restart")
		}
	})
	// Output: ABC 123 survived the restart
}
