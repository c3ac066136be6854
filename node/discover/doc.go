// Package discover lets the nodes of one host find each other through files in a shared directory.
//
// A node reserves its name with [ReserveName], publishes its address with [Reservation.Publish] once other nodes can
// connect to it, and finds the other nodes with [List]. Names are unique per cluster and cookie. The list
// also has nodes of other clusters and cookies, which the caller ignores.
//
// # Liveness
//
// A node locks its lock file with flock(2) for as long as its process runs. The kernel releases the lock
// however the process ends, so the lock shows whether the node is alive. A process ID would not show this,
// because another process may get the same ID later. The next List removes the files of a dead node. Only the file
// with its port stays for a day, so that the node can return under the same address.
//
// # Order
//
// Each operation locks the directory while it reads and changes files. A node publishes before it lists. So
// if two nodes start at the same moment, the one that lists last sees the other one.
//
// # Files
//
// These are the files of the node larry. 1a2b3c4d is a hash of its cluster, cookie fingerprint and name.
//
//	larry-1a2b3c4d.lock  locked while the node lives; holds its process ID
//	larry-1a2b3c4d.json  the entry in the list, once the node has published it
//	larry-1a2b3c4d.sock  the unix socket that terminals connect to
//	larry-1a2b3c4d.port  the port that the node had before it ended
//	larry-1a2b3c4d.tmp   one of these files while it is being written
//
// The directory notes has what nodes tell each other about a process, such as why it is stopped: see [PostNote].
//
// Programs that clean temporary directories may remove these files while the node lives. [Reservation.Refresh]
// updates their times, which prevents most removals, and restores missing files. Until then, [Unregistered] can tell that
// the node is running.
//
// Other programs may write to the directory, too. The package never changes their files. It accepts only
// well-formed entries in files of the right name, and reads a limited size without blocking.
//
// The package does not support network file systems, and does not prove that an entry is true. Only a connection to the
// node proves that the node has the cookie.
package discover
