package raft

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// In a configuration, "a b | c" means voters a and b and learner c, and "d!" is a voter whose process is known to have
// exited. In the list of live processes, "b-" is leaving and "c*" has caught up with the log.
func TestPlan(t *testing.T) {
	for _, tc := range []struct {
		name, now, living, want string
		calm                    time.Duration
	}{
		{"the first voter adds the others", "a", "a* b c", "a | b c", time.Hour},
		{"two learners get their votes in one step", "a | b c", "a* b* c*", "a b c", time.Hour},
		{"but not right after a process has come", "a | b c", "a* b* c*", "a | b c", 0},
		{"two processes wait for a third one", "a | b", "a* b*", "a | b", groupDelay},
		{"then they go on alone", "a | b", "a* b*", "a b", pairDelay},
		{"a fourth process copies the log", "a b c", "a* b* c* d", "a b c | d", 0},
		{"a dead voter stays while nobody can replace it", "a b c", "a* b*", "a b c", 0},
		{"a learner without the log does not replace it", "a b c | d", "a* b* d", "a b c | d", 0},
		{"a learner with the log replaces it", "a b c | d", "a* b* d*", "a b d", 0},
		{"a voter that leaves is removed", "a b c", "a* b* c-", "a b", 0},
		{"a dead voter goes, too, if the living ones would be no majority", "a b c", "a* b-", "a", 0},
		{"the last process may leave", "a", "a-", "", 0},
		{"a dead learner is removed", "a b c | d", "a* b* c*", "a b c", 0},
		{"a learner that leaves is removed", "a b c | d", "a* b* c* d-", "a b c", 0},
		{"five processes get five votes", "a | b c d e", "a* b* c* d* e*", "a b c d e", time.Hour},
		{"but never four", "a b c | d e", "a* b* c* d* e", "a b c | d e", 0},
		{"a group grows from three to five", "a b c | d e", "a* b* c* d* e*", "a b c d e", 0},
		{"a sixth process copies the log", "a b c d e", "a* b* c* d* e* f", "a b c d e | f", 0},
		{"five votes stay while a voter may be cut off", "a b c d e", "a* b* c* d*", "a b c d e", 0},
		{"also while two may be cut off", "a b c d e", "a* b* c*", "a b c d e", 0},
		{"a learner replaces one of five", "a b c d e | f", "a* b* c* d* f*", "a b c d f", 0},
		{"three votes remain after the end of one of five", "a b c d e!", "a* b* c* d*", "a b c | d", 0},
		{"and after one of five leaves", "a b c d e", "a* b* c* d* e-", "a b c | d", 0},
		{"one of three that has ended stays", "a b c!", "a* b*", "a b c", 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			next := parseConf(tc.now).target(parseLiving(tc.living), strings.Contains(tc.now, "!"), tc.calm)
			if got := formatConf(next); got != tc.want {
				t.Errorf("the next roster is %q, want %q", got, tc.want)
			}
		})
	}
}

func parseIDs(text string) (ids []ID) {
	for word := range strings.FieldsSeq(text) {
		ids = append(ids, ID(word[0]))
	}
	return ids
}

func parseConf(text string) configuration {
	voters, learners, _ := strings.Cut(text, "|")
	return configuration{voters: parseIDs(voters), learners: parseIDs(learners)}
}

func parseLiving(text string) (all []process) {
	for word := range strings.FieldsSeq(text) {
		all = append(all, process{id: ID(word[0]), isUpToDate: strings.HasSuffix(word, "*"), isLeaving: strings.HasSuffix(word, "-")})
	}
	return all
}

func formatConf(r configuration) string {
	format := func(ids []ID) (text string) {
		for _, id := range slices.Sorted(slices.Values(ids)) {
			text += fmt.Sprintf(" %c", rune(id))
		}
		return text
	}
	text := format(r.voters)
	if len(r.learners) > 0 {
		text += " |" + format(r.learners)
	}
	return strings.TrimSpace(text)
}
