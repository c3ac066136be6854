// Package clustertest tests whole clusters. Its tests run real nodes with the real Serf, nearly all of them on a simulated
// network and in virtual time. lab_test.go has the harness.
//
// # Long runs of the random tests
//
// Each test prints its seed, which PARKING_TEST_SEED repeats, or -sim.seed in a simulation. Without the tag long, the first
// seed is fixed. With the tag alone, a test runs a fifth of its seeds.
//
//	go test -tags long ./node/clustertest -sim.full
//
// TestSimulation lets each feature meet all others. Each seed draws a world and its steps, and takes about a second. A
// failure prints both. A new feature needs a choice in world_test.go or a step in sim.drawStep, and perhaps a rule.
//
//	go test ./node/clustertest -run '^TestSimulation$' -timeout 1h -sim.seed=1 -sim.rounds=1500
//	go test -tags long ./node/clustertest -run '^TestWorldsCoverAllPairs$' -v
//
// Every fiftieth seed has a large, busy cluster. This runs only those:
//
//	go test ./node/clustertest -run '^TestSimulation$/=(.*[05])?9$' -timeout 1h -sim.seed=1 -sim.rounds=2500
//
// Some worlds use a short push/pull interval, which exposes races in Serf's membership. -sim.fastpushpull forces it:
//
//	go test ./node/clustertest -run '^TestSimulation$' -count=50 -sim.seed=7 -sim.rounds=1 -sim.fastpushpull
//
// Two simulations run without nodes. The first compares replicas and the placement of gates with a simple model, on one
// goroutine, so a seed repeats its run exactly. The second checks that the answers of the Raft protocol are linearizable.
//
//	go test ./node/core/replica -run KernelSimulation -v -sim.seed=7 -sim.steps=10000000
//	go test ./lot/raft -sim.rounds=1000
package clustertest
