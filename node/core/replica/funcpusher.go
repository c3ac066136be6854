package replica

import (
	"context"

	"parking/lot/crdt"
)

// Replicate is like [Connect] but takes the two methods of a [Pusher] as functions. It exists for users of the Go API;
// parking itself doesn't call it.
func (s *Store) Replicate(push func([]crdt.Mutation, int), confirm func(context.Context, []crdt.Mutation, int) int) {
	Connect(s, funcPusher{push, confirm})
}

type funcPusher struct {
	push    func([]crdt.Mutation, int)
	confirm func(context.Context, []crdt.Mutation, int) int
}

func (p funcPusher) Push(ms []crdt.Mutation, acks int) { p.push(ms, acks) }

func (p funcPusher) Confirm(ctx context.Context, ms []crdt.Mutation, nodes int) int {
	return p.confirm(ctx, ms, nodes)
}
