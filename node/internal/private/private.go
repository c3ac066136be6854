// Package private holds the settings that only parking's own tests change.
package private

import (
	"time"

	"parking/node/cookie"
)

// Tuning lets tests reach limits and races quickly. A zero field means the default.
type Tuning struct {
	LogSize     int           // see core.Config.LogSize
	SegmentSize int           // see disk.Config.SegmentSize
	PushPull    time.Duration // see member.Config.PushPull
	// DeriveKeys replaces [cookie.Derive], which is deliberately slow, during a cookie rotation.
	DeriveKeys func(text string) (*cookie.Keys, error)
}
