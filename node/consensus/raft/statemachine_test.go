package raft

import (
	"maps"
	"slices"
	"strings"
)

// testState is a toy parking lot. The command "+A" admits plate A, and "-A" removes it.
type testState struct{ plates map[string]bool }

const testSpaces = 5

func newTestState() *testState { return &testState{make(map[string]bool)} }

func (s *testState) Apply(_ ID, command []byte) any { return applyTest(s.plates, string(command)) }

func (s *testState) IsFromUser(command []byte) bool { return command[0] != '!' }

func applyTest(plates map[string]bool, command string) string {
	plate := command[1:]
	switch {
	case command[0] == '!': // "!open" initializes the lot, which is a no-op here
	case command[0] == '+' && plates[plate]:
		return "in"
	case command[0] == '+' && len(plates) >= testSpaces:
		return "full"
	case command[0] == '+':
		plates[plate] = true
	case !plates[plate]:
		return "out"
	default:
		delete(plates, plate)
	}
	return "ok"
}

func (s *testState) list() string { return strings.Join(slices.Sorted(maps.Keys(s.plates)), ",") }

func (s *testState) Snapshot() func() []byte {
	text := s.list()
	return func() []byte { return []byte(text) }
}

func (s *testState) Restore(b []byte) error {
	s.plates = make(map[string]bool)
	for p := range strings.SplitSeq(string(b), ",") {
		if p != "" {
			s.plates[p] = true
		}
	}
	return nil
}
