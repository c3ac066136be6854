// Package private hands the tests in node/clustertest some things that package node must not offer to programs.
package private

import "parking/node/cookie"

// DeriveKeys computes the keys of a rotated cookie. The tests cache its results, because cookie.Derive is slow on purpose.
var DeriveKeys = cookie.Derive

// Sizes are limits that the tests lower in order to reach them soon. Zero means the default.
type Sizes struct {
	Log     int // see core.Config.LogSize
	Segment int // see disk.Config.SegmentSize
}

// SizesOf returns the sizes in a *node.Config. An exported field there would become a part of the Go API. Package node sets
// SizesOf, and its parameter has no type, because that package imports this one.
var SizesOf func(config any) *Sizes
