package replica

import (
	"context"

	"parking/lot/crdt"
)

// Replicate is Connect for programs: push and confirm do the work of the two methods of a Pusher. A node does not call it.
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
