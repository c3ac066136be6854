//go:build unix

package repl

import "parking/repl/rundir"

// These errors concern the runtime directory, which the browser build doesn't have.
func init() { sentinels = append(sentinels, rundir.ErrNameTaken, rundir.ErrRuntimeDir) }
