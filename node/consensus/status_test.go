package consensus

import (
	"strings"
	"testing"
	"time"

	"parking/lot"
	"parking/node/consensus/raft"
)

// When a request goes unanswered, the error must blame a link only if its round trip exceeds maxRoundTrip.
func TestErrorNamesSlowLink(t *testing.T) {
	l := &Ledger{Config: Config{Self: lot.Host{Node: "gary"}}, transport: newTransport(Config{}), loop: new(raft.Loop)}
	const slow = "the link between gary and larry is too slow"
	for roundTrip, isNamed := range map[time.Duration]bool{maxRoundTrip: false, maxRoundTrip + time.Millisecond: true} {
		l.transport.nodes = map[string]*peerNode{"larry": {name: "larry", roundTrip: roundTrip}, "harry": {name: "harry", roundTrip: time.Millisecond}}
		if err := l.explain(raft.ErrUnknown); strings.Contains(err.Error(), slow) != isNamed {
			t.Errorf("if a message and its answer take %v, the error is %q", roundTrip, err)
		}
	}
}

// During joint consensus, the error that explains a missing quorum must count both old and new voters. If a majority is
// reachable, it must not blame a shortage of nodes.
func TestRefusalCountsVoters(t *testing.T) {
	l := &Ledger{Config: Config{Self: lot.Host{Node: "larry"}}, loop: new(raft.Loop)}
	l.transport = newTransport(l.Config)
	n := l.transport
	n.self.ID, n.memberNames = 1, map[raft.ID]string{1: "larry", 2: "gary", 3: "harry", 4: "gary", 5: "harry", 6: "moe"}
	n.endedMembers[2], n.endedMembers[3], n.silentNodes["moe"] = true, true, true
	for _, id := range []raft.ID{4, 5} {
		n.nodes[n.memberNames[id]] = &peerNode{peer: raft.Peer{ID: id}, ackedAt: time.Now().Add(time.Hour)}
	}
	for _, c := range []struct {
		voters, oldVoters []raft.ID
		want              string
	}{
		{[]raft.ID{1, 4, 3}, []raft.ID{1, 2, 3}, "this lot has lost its majority: gary and harry exited, and 2 of 3 voters must agree until a change"},
		{[]raft.ID{1, 4, 6}, []raft.ID{1, 2, 6}, "larry sees too few nodes, and changes nothing: 2 of 3 voters must agree until a change"},
		{[]raft.ID{1, 4, 6}, nil, "larry has no answer from a leader, and changes nothing: 2 of 3 voters must agree; it cannot reach moe"},
		{[]raft.ID{4, 8, 9}, nil, "larry has no answer from a leader, and changes nothing: 2 of 3 voters must agree; it has never met 2 of them"},
		{[]raft.ID{1, 4, 5}, nil, "larry has no answer from a leader, and changes nothing: 2 of 3 voters must agree; try again"},
	} {
		if got := l.explainNoMajority(raft.Status{Voters: c.voters, OldVoters: c.oldVoters}); !strings.HasPrefix(got, c.want) {
			t.Errorf("the refusal is %q, want %q", got, c.want)
		}
	}
}
