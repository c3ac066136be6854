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
// The simulations run for as long as you ask. The duration is virtual time for each cluster.
//
//	go test -tags long ./node/clustertest -run '^TestSimulation' -v -timeout 24h -sim.duration=1h -sim.seed=7
//	go test ./node/clustertest -run '^TestSimulationOfRaft$' -v -sim.rounds=500
//	go test ./node/clustertest -run '^TestSimulationOfDisks$' -v -sim.rounds=500
//	go test ./node/clustertest -run '^TestSimulationOfFaults$' -timeout 1h -sim.rounds=1000
//
// TestSimulation compares the state of 3, 7 and 20 nodes with the answers that users got, and asks for a verdict.
// TestSimulationOfRaft checks that all answers under raft are linearizable. TestSimulationOfDisks does the same on
// simulated disks, which forget what a node has not synced. TestSimulationOfFaults compares the list of faults with
// a model, and with what crosses each link.
//
// Two simulations run without nodes. The first compares replicas and the placement of gates with a simple model, on one
// goroutine, so a seed repeats its run exactly. The second checks that the answers of the Raft protocol are linearizable.
//
//	go test ./node/core/replica -run KernelSimulation -v -sim.seed=7 -sim.steps=10000000
//	go test ./lot/raft -sim.rounds=1000
package clustertest
