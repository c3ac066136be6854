package host

import (
	"fmt"
	"runtime"
	"runtime/debug"
)

// A Program gives a node the version of this program, and a function that ends its process.
type Program struct {
	Version string
	Die     func(why string) // ends this process at once, as kill -9 does, but first prints why if it is not empty
}

// Line returns a line such as "parking 1.2.3 (0588681abcde) go1.26 linux/amd64".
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
