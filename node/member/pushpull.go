package member

import (
	"bytes"
	"slices"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/memberlist"
)

// A pushPullFilter wraps Serf's delegate to keep a push/pull from racing with a leave or a restart. Serf turns the member
// list that it receives into intents: a leave for each member that has left, and a join for everyone else. The filter
// drops the members for which that intent would be false.
type pushPullFilter struct {
	memberlist.Delegate
	self     string
	members  func() []Member // Agent.Members
	arrivals *arrivals
}

// LocalState omits members that are still leaving. The receiver would record a join at the leave's Lamport time, discard
// the real leave as stale, and end up reporting a failure.
func (f pushPullFilter) LocalState(join bool) []byte {
	return f.omit(f.Delegate.LocalState(join), func(m Member, listedAsLeft bool) bool {
		isDeparting := m.Status == Leaving || m.Status == Left // it may have finished since Serf encoded the state
		return isDeparting && !listedAsLeft
	})
}

// MergeRemoteState ignores a remote leave for a live peer whose process we first saw recently. Had that process left,
// memberlist would have just merged its death, so the leave must belong to a previous process.
//
// If we have known the peer's process for longer, the leave is kept. It may be the only remaining sign that the peer is
// gone, for example if this node is a laptop that was asleep when the peer left. A leave for this node is kept so that
// Serf can refute it.
func (f pushPullFilter) MergeRemoteState(state []byte, join bool) {
	state = f.omit(state, func(m Member, listedAsLeft bool) bool {
		isLivePeer := m.Status == Alive && m.Name != f.self
		return listedAsLeft && isLivePeer && f.arrivals.isRecent(m)
	})
	f.Delegate.MergeRemoteState(state, join)
}

// pushPullState mirrors Serf's push/pull message. It must have every field, or re-encoding would lose data.
type pushPullState struct {
	LTime, EventLTime, QueryLTime uint64
	StatusLTimes                  map[string]uint64
	LeftMembers                   []string
	Events                        []*struct {
		LTime  uint64
		Events []serfEvent
	}
}

// omit removes the matching members from an encoded push/pull state. Malformed input is returned as is, for Serf to reject.
func (f pushPullFilter) omit(encoded []byte, matches func(m Member, listedAsLeft bool) bool) []byte {
	if len(encoded) == 0 {
		return encoded
	}
	messageType, body := encoded[0], encoded[1:]
	var state pushPullState
	if err := codec.NewDecoderBytes(body, &msgpack).Decode(&state); err != nil {
		return encoded
	}
	listed := len(state.StatusLTimes)
	for _, m := range f.members() {
		if matches(m, slices.Contains(state.LeftMembers, m.Name)) {
			delete(state.StatusLTimes, m.Name)
			state.LeftMembers = slices.DeleteFunc(state.LeftMembers, func(name string) bool { return name == m.Name })
		}
	}
	if len(state.StatusLTimes) == listed {
		return encoded
	}
	b := bytes.NewBuffer([]byte{messageType})
	_ = codec.NewEncoder(b, &msgpack).Encode(state) // writes to a buffer never fail
	return b.Bytes()
}
