package host

import (
	"fmt"
	"runtime"
	"runtime/debug"
)

// A Program is what a node needs from package main.
type Program struct {
	Version string
	Die     func(why string) // prints why, if not empty, and exits abruptly, like kill -9
}

// Line returns a line such as "parking 1.2.3 (0588681abcde) go1.27 linux/amd64".
func (p Program) Line() string {
	return fmt.Sprintf("parking %s %s %s/%s", p.VersionAndCommit(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
}

// VersionAndCommit returns "1.2.3 (0588681abcde)", or only "1.2.3" if the build did not record the commit.
func (p Program) VersionAndCommit() string {
	build := make(map[string]string)
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			build[s.Key] = s.Value
		}
	}
	switch {
	case build["vcs.revision"] == "":
		return p.Version
	case build["vcs.modified"] == "true":
		return fmt.Sprintf("%s (%.12s+changes)", p.Version, build["vcs.revision"])
	}
	return fmt.Sprintf("%s (%.12s)", p.Version, build["vcs.revision"])
}
