//go:build unix

package repl

import "parking/node/discover"

// A browser tab has no runtime directory.
func init() { sentinels = append(sentinels, discover.ErrNameTaken, discover.ErrRuntimeDir) }
