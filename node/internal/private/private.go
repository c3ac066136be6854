// Package private gives node/clustertest hooks into package node without adding them to the public API.
package private

import "parking/node/cookie"

// DeriveKeys derives keys during a cookie rotation. Tests substitute a caching version because [cookie.Derive] is
// deliberately slow.
var DeriveKeys = cookie.Derive

// Sizes holds limits that tests lower to reach them quickly. Zero means the default.
type Sizes struct {
	Log     int // see core.Config.LogSize
	Segment int // see disk.Config.SegmentSize
}

// SizesOf returns the unexported Sizes in a *node.Config. Package node sets it during initialisation. The parameter has
// type any to avoid an import cycle.
var SizesOf func(config any) *Sizes
