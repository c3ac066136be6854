// Package e2e tests the program from end to end. Its tests build parking, and run it as real processes: with scripted
// sessions, in terminals, beside a browser, in network namespaces and in containers. Most of them need the build tag long.
//
// # Long runs of the random tests
//
// With the tag long, each of these tests runs at least one round, with a new seed.
//
//	go test -tags long ./scripts/e2e -run '^TestRandomConsensus$' -v -rounds 100
//	go test -tags long ./scripts/e2e -run '^TestRandomCrashes$' -v -rounds 50
//	go test ./scripts/e2e -run '^TestRandomStories$' -v -story-rounds 300 -timeout 1h
//	go test ./scripts/e2e -run '^TestRandomStoriesOfProcesses$' -v -story-rounds 20 -parallel 8
//	go test ./scripts/e2e -run '^TestRandomPauses$' -pause-rounds 50
//
// TestRandomConsensus checks that all answers under raft are linearizable. TestRandomCrashes kills any number of nodes
// with --data at once, under both ledgers, and asks for a verdict. TestRandomStories plays the story of a random session, and
// compares the vehicles at each node. TestRandomPauses compares the list of faults with the states of the processes.
package e2e
