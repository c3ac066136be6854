// Package private hands the tests in node/clustertest some things that package node must not offer to programs.
package private

import (
	"parking/node/cookie"
	"parking/node/event/news"
	"parking/node/lab/history"
)

// DeriveKeys computes the keys of a rotated cookie. The tests cache its results, because cookie.Derive is slow on purpose.
var DeriveKeys = cookie.Derive

// Sizes are limits that the tests lower in order to reach them soon. Zero means the default.
type Sizes struct {
	Log     int // see core.Config.LogSize
	Segment int // see disk.Config.SegmentSize
}

// Package node sets these functions. Their parameters have no type, because that package imports this one.
var (
	SizesOf   func(config any) *Sizes     // config is a *node.Config
	FeedOf    func(node any) *news.Feed   // node is a *node.Node
	HistoryOf func(node any) *history.Log // node is a *node.Node
)
