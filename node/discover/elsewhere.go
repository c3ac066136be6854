package discover

import (
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The functions of this file find nodes that List misses, so that a message can mention them. They change no file.

// UsualDirs returns the directories that [RuntimeDir] may have chosen for other processes of this user.
func UsualDirs(xdg string) []string {
	dirs := []string{defaultDir(), "/run/user/" + strconv.Itoa(os.Getuid()) + "/parking"}
	if filepath.IsAbs(xdg) {
		dirs = append(dirs, filepath.Join(xdg, "parking"))
	}
	return dirs
}

// Peek returns the live nodes of a directory that belongs to this user. It takes no lock, so it never delays those nodes.
func Peek(dir string) (live []LiveNode) {
	link, errLink := os.Lstat(dir)
	info, err := os.Stat(dir)
	if errLink != nil || err != nil || !info.IsDir() || ownerID(link) != os.Getuid() || ownerID(info) != os.Getuid() {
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

// Unregistered returns the names of running nodes whose files were removed from dir, as systemd does at a logout. Linux
// still lists their sockets; on other systems, the result is empty.
func Unregistered(dir string) []string {
	if info, err := os.Lstat(dir); err == nil && isForeign(info) {
		return nil
	}
	missing := make(map[string]int) // counted by name, because a rotation renames the file but not the listed socket
	count := func(file string, n int) {
		if match := fileNamePattern.FindStringSubmatch(file); match != nil && match[2] == "sock" {
			missing[match[1][:len(match[1])-len("-1a2b3c4d")]] += n
		}
	}
	sockets, _ := os.ReadFile("/proc/net/unix")
	for line := range strings.Lines(string(sockets)) {
		const listening = " 00010000 " // in the column Flags
		if columns, file, ok := strings.Cut(line, " "+dir+"/"); ok && strings.Contains(columns, listening) {
			count(strings.TrimSpace(file), 1)
		}
	}
	files, _ := os.ReadDir(dir)
	for _, file := range files {
		count(file.Name(), -1)
	}
	maps.DeleteFunc(missing, func(_ string, n int) bool { return n <= 0 })
	return slices.Sorted(maps.Keys(missing))
}
