package rundir

import (
	"cmp"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// This file finds nodes that List misses, so that messages can point the user to them. Nothing here modifies any files.

// UsualDirs returns the directories that [RuntimeDir] may have chosen for the user's other processes, whose
// environments can differ.
func UsualDirs(xdg string) []string {
	dirs := []string{defaultDir(), "/run/user/" + strconv.Itoa(os.Getuid()) + "/parking"}
	if filepath.IsAbs(xdg) {
		dirs = append(dirs, filepath.Join(xdg, "parking"))
	}
	return dirs
}

// Peek is a read-only variant of [List] that returns nil unless the current user owns dir. It tests liveness by
// dialling each node's socket and takes no locks, so it never delays those nodes.
func Peek(dir string) (live []LiveNode) {
	link, errLink := os.Lstat(dir)
	info, err := os.Stat(dir)
	if errLink != nil || err != nil || !info.IsDir() {
		return nil
	}
	if ownerID(link) != os.Getuid() || ownerID(info) != os.Getuid() {
		return nil
	}
	files, _ := os.ReadDir(dir)
	for _, file := range files {
		match := fileNamePattern.FindStringSubmatch(file.Name())
		if match == nil || match[2] != "json" {
			continue
		}
		if e, err := pathsOf(dir, match[1]).readEntry(); err == nil && isListening(e.Socket) {
			live = append(live, e)
		}
	}
	return live
}

func isListening(socket string) bool {
	c, err := net.DialTimeout("unix", socket, time.Second)
	if err == nil {
		c.Close()
	}
	return err == nil
}

// Matches reports whether e has this ID, treating empty fields of id as wildcards.
func (id ID) Matches(e LiveNode) bool {
	return ID{cmp.Or(id.Name, e.Name), cmp.Or(id.Cluster, e.Cluster), cmp.Or(id.Fingerprint, e.Fingerprint)} == e.ID
}

// Unregistered returns the names of running nodes that match want but whose files have been deleted from dir, as
// happens after a logout. It finds their sockets in /proc/net/unix, so it returns nothing on systems other than Linux.
//
// Socket names hash the cluster together with the cookie, so want.Cluster is ignored unless want.Fingerprint is also set.
func Unregistered(dir string, want ID) (names []string) {
	if info, err := os.Lstat(dir); err == nil && isForeign(info) {
		return nil
	}
	missing := make(map[string]int) // keyed by node name, because a cookie rotation renames the file but not the /proc entry
	count := func(file string, n int) {
		match := fileNamePattern.FindStringSubmatch(file)
		if match == nil || match[2] != "sock" {
			return
		}
		stem := match[1]
		id := ID{nameInStem(stem), want.Cluster, want.Fingerprint}
		missing[id.Name] += n
		nameMatches := cmp.Or(want.Name, id.Name) == id.Name
		if n <= 0 || !nameMatches {
			return
		}
		if want.Fingerprint == "" || id.fileStem() == stem {
			names = append(names, id.Name)
		}
	}
	sockets, _ := os.ReadFile("/proc/net/unix")
	for line := range strings.Lines(string(sockets)) {
		const listening = " 00010000 " // value of the Flags column
		if columns, file, ok := strings.Cut(line, " "+dir+"/"); ok && strings.Contains(columns, listening) {
			count(strings.TrimSpace(file), 1)
		}
	}
	files, _ := os.ReadDir(dir)
	for _, file := range files {
		count(file.Name(), -1)
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return missing[name] <= 0 })
}
