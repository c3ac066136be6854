//go:build unix

package repl

import "parking/node/discover"

// These errors concern the runtime directory, which the browser build doesn't have.
func init() { sentinels = append(sentinels, discover.ErrNameTaken, discover.ErrRuntimeDir) }
