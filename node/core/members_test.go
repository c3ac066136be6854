package core

import (
	"strings"
	"testing"

	"parking/node/core/cluster"
	"parking/node/member"
)

// parseMembers parses a list such as "a b- c'", in which b has failed and c has restarted.
func parseMembers(list string) (all []cluster.Member) {
	for word := range strings.FieldsSeq(list) {
		m := member.Member{Name: word[:1], Incarnation: uint64(strings.Count(word, "'")), Status: member.Alive}
		if strings.HasSuffix(word, "-") {
			m.Status = member.Failed
		}
		all = append(all, cluster.Member{Member: m})
	}
	return all
}

func TestPullSources(t *testing.T) {
	for _, c := range []struct{ what, before, now, watched, want string }{
		{"no live member changes", "a b c-", "a b", "a b", ""},
		{"a watched member is new", "a b", "a b c", "a b c", "c"},
		{"another member is new", "a b c", "a b c d", "a b c", ""},
		{"members return", "a b- c d- e-", "a b c d e-", "a b c", "b d"},
		{"a failed member restarts", "a b c d-", "a b c d'", "a b c", ""},
		{"a member fails", "a b c d e f", "a b c d e f-", "a b c d e", "a b c"},
		{"a live member restarts", "a b c d", "a b c d'", "a b c", "a b c"},
		{"the last member fails", "a", "a-", "", ""},
	} {
		got := pullSources(parseMembers(c.before), parseMembers(c.now), strings.Fields(c.watched))
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: the node pulls from %v, want [%s]", c.what, got, c.want)
		}
	}
}
