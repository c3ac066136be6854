// Package clustertest tests whole clusters of real nodes with real Serf, nearly always on a simulated network in
// virtual time. Start with the harness in lab_test.go, which builds on package nodetest.
//
// # Long runs of the random tests
//
// Each test prints its seed. To repeat it, set PARKING_TEST_SEED, or -sim.seed for a simulation. Without the long tag,
// the first seed is fixed, and most tests run only that one. With the tag, a test runs a fifth of its seeds unless you add
// -sim.full:
//
//	go test -tags long ./node/clustertest -sim.full
//
// TestSimulation tests features in combination. Each seed generates a cluster setup (a "world") and random steps, and
// takes about a second. A failure prints both. A new feature needs a choice in world_test.go or a step in sim.drawStep,
// and perhaps a check in rules_test.go.
//
//	go test ./node/clustertest -run '^TestSimulation$' -timeout 1h -sim.seed=1 -sim.rounds=1500
//	go test -tags long ./node/clustertest -run '^TestWorldsCoverAllPairs$' -v
//
// Every fiftieth seed has a large, busy cluster. To run only those:
//
//	go test ./node/clustertest -run '^TestSimulation$/=(.*[05])?9$' -timeout 1h -sim.seed=1 -sim.rounds=2500
//
// Some worlds use a short push/pull interval, which exposes races in Serf's membership. To force it:
//
//	go test ./node/clustertest -run '^TestSimulation$' -count=50 -sim.seed=7 -sim.rounds=1 -sim.fastpushpull
//
// Two simulations run without nodes. The first checks replicas and gate placement against a simple model, on one
// goroutine, so runs are reproducible. The second checks that Raft is linearizable.
//
//	go test ./node/core/replica -run KernelSimulation -v -sim.seed=7 -sim.steps=10000000
//	go test ./node/consensus/raft -sim.rounds=1000
package clustertest
