// Package rundir lets nodes on the same host find each other through files in a shared runtime directory.
//
// A node reserves its name with [ReserveName], announces its address with [Reservation.Publish] once it accepts
// connections, and finds its neighbours with [List]. Names are unique per cluster and cookie. List also returns nodes
// with other clusters or cookies, so callers must filter the result. Start with reservation.go.
//
// # Liveness
//
// A node holds an flock(2) on its lock file for as long as it runs. The kernel releases the lock however the process
// exits, so an unlocked file is stale. A PID couldn't show that, because PIDs are reused. List removes the files of
// dead nodes, but keeps the port file for a day so that a restarted node can get its old address back.
//
// # Ordering
//
// Publish and List both lock the directory, and a node publishes before it lists. If two nodes start at the same time,
// the one that lists last therefore sees the other.
//
// # Files
//
// A node named larry has these files, where 1a2b3c4d is a hash of its cluster, cookie fingerprint and name:
//
//	larry-1a2b3c4d.lock  contains the PID, and is locked while the node runs
//	larry-1a2b3c4d.json  the node's published entry
//	larry-1a2b3c4d.sock  the Unix socket that terminals attach to
//	larry-1a2b3c4d.port  the port that the node last used
//	larry-1a2b3c4d.tmp   staging file for atomic renames
//
// In the notes subdirectory, nodes share information about a process, such as why it is paused. See [PostNote].
//
// Programs that clean temporary directories may delete these files while the node is running. [Reservation.Refresh]
// touches the files, which usually prevents that, and recreates any that are missing. In the meantime, [Unregistered]
// can still detect the node.
//
// The directory may be shared with other programs, whose files the package leaves alone. It accepts only well-formed
// entries with matching file names, and its reads are non-blocking and limited in size.
//
// Network file systems are not supported. Entries are not authenticated either: only connecting to a node proves that
// it has the cookie.
package rundir
