package testkit

import "context"

// A Pusher implements replica.Pusher with functions. M is crdt.Mutation, which this package can't import.
type Pusher[M any] struct {
	OnPush    func(ms []M)
	OnConfirm func(ctx context.Context, ms []M, nodes int) (confirmed int)
}

// Push calls OnPush.
func (p Pusher[M]) Push(ms []M, _ int) { p.OnPush(ms) }

// Confirm calls OnConfirm.
func (p Pusher[M]) Confirm(ctx context.Context, ms []M, nodes int) int {
	return p.OnConfirm(ctx, ms, nodes)
}
