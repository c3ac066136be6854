// Package e2e holds the end-to-end tests. They build parking and run real processes: from scripted sessions, in
// terminals, with a browser, in network namespaces and in containers. Most need the long build tag.
//
// # Long runs of the random tests
//
// With the long tag, each of these runs at least one round with a fresh seed. To run more:
//
//	go test -tags long ./cmd/internal/e2e -run '^TestRandomConsensus$' -v -rounds 100
//	go test -tags long ./cmd/internal/e2e -run '^TestRandomCrashes$' -v -rounds 50
//	go test ./cmd/internal/e2e -run '^TestRandomStories$' -v -story-rounds 300 -timeout 1h
//	go test ./cmd/internal/e2e -run '^TestRandomStoriesOfProcesses$' -v -story-rounds 20 -parallel 8
//	go test ./cmd/internal/e2e -run '^TestRandomPauses$' -pause-rounds 50
//
// What they check:
//
//   - TestRandomConsensus: Raft is linearizable.
//   - TestRandomCrashes: with --data, the verdict holds under both ledgers, however many nodes are killed at once.
//   - TestRandomStories: replaying a random session's story leaves each node with the same vehicles, unless the story
//     warns that the outcome depends on timing.
//   - TestRandomPauses: the listed faults match the processes' actual states.
package e2e
