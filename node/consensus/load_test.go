package consensus

import (
	"errors"
	"math/rand/v2"
	"testing"

	"parking/lot"
	"parking/node/consensus/raft"
	"parking/node/core/cluster"
	"parking/node/event"
)

func TestLoadRepeatsUnansweredRequests(t *testing.T) {
	type outcome struct {
		refusal error // the state machine's reason for refusing the vehicle
		err     error // Raft's error, if the request got no answer
	}
	present, full, lost := outcome{refusal: lot.Refuse(lot.Present, "present")}, outcome{refusal: lot.Refuse(lot.Full, "full")}, outcome{err: raft.ErrUnknown}
	for name, c := range map[string]struct {
		outcomes []outcome // one per attempt
		isAdded  bool
		want     error
	}{
		"an answer":                            {[]outcome{{}}, true, nil},
		"a vehicle that is in the lot already": {[]outcome{present}, false, nil},
		"a full lot":                           {[]outcome{full}, false, lot.Full},
		"a lost request":                       {[]outcome{lost, {}}, true, nil},
		"a lost answer":                        {[]outcome{lost, present}, true, nil},
		"a lost majority":                      {[]outcome{lost, {err: raft.ErrNoLeader}}, false, lot.Unreachable},
		"a leave before the request":           {[]outcome{{err: raft.ErrClosed}}, false, lot.Unreachable},
		"a leave after a lost answer":          {[]outcome{lost, {err: raft.ErrClosed}}, false, lot.Unknown},
		"no answer":                            {[]outcome{lost, lost, lost}, false, lot.Unknown},
	} {
		t.Run(name, func(t *testing.T) {
			l := New(Config{Self: gary, View: cluster.NewView(gary, event.NewBus(gary)), Rand: rand.New(rand.NewPCG(1, 1))})
			attempt := 0
			write := func([]byte) (any, error) {
				o := c.outcomes[attempt]
				attempt++
				return requestResult{err: o.refusal}, o.err
			}
			if isAdded, err := l.enterWithRetry(write, nil); isAdded != c.isAdded || !errors.Is(err, c.want) || attempt != len(c.outcomes) {
				t.Errorf("the vehicle is added: %v, %v after %d attempts", isAdded, err, attempt)
			}
		})
	}
}
