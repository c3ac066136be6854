package main

import (
	"bytes"
	"maps"
	"path"
	"regexp"
	"testing"
)

// newSite builds the site with a fake Wasm program, after appending a comment to each of the named files.
func newSite(t *testing.T, changed ...string) site {
	t.Helper()
	s, err := assemble([]byte("// Go's support code"))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range changed {
		s[name] = append(s[name], "/* changed */"...)
	}
	s.addProgram([]byte("the program"))
	return s
}

func (s site) constant(name string) string {
	return string(regexp.MustCompile(name + ` = "(\w+)"`).FindSubmatch(s[serviceWorker])[1])
}

// Every reference to a script or stylesheet must carry the build ID, except those in or to the service worker. The
// pattern is deliberately looser than [reference], to catch kinds of reference that the builder misses.
func TestEveryReferenceHasTheBuild(t *testing.T) {
	s := newSite(t)
	quoted := regexp.MustCompile("['\"`(]([\\w./-]+\\.(?:js|css))(\\?v=\\w+)?['\"`)]")
	comment := regexp.MustCompile(`(?s)/\*.*?\*/`) // stripped below, since JSDoc types can also import files
	want := "?v=" + s.constant("BUILD")

	found := 0
	for name, content := range s {
		if name == serviceWorker {
			continue
		}
		for _, match := range quoted.FindAllSubmatch(comment.ReplaceAll(content, nil), -1) {
			target, query := string(match[1]), string(match[2])
			if target == serviceWorker {
				continue
			}
			found++
			if query != want {
				t.Errorf("%s refers to %s with the query %q, want %q", name, target, query, want)
			}
			if s[path.Join(path.Dir(name), target)] == nil {
				t.Errorf("%s refers to %s, which isn't part of the site", name, target)
			}
		}
	}
	if found < 100 {
		t.Errorf("found %d references in the site, want at least 100", found)
	}
}

func TestVersionOnlyCoversReplays(t *testing.T) {
	before := newSite(t)
	for name, affectsReplay := range map[string]bool{
		"tab.css": false, "tab.js": false, "index.html": false, "offline.js": false,
		"clock.js": true, "run.js": true, "wasm_exec.js": true,
	} {
		after := newSite(t, name)

		if got := after.constant("VERSION") != before.constant("VERSION"); got != affectsReplay {
			t.Errorf("editing %s changes VERSION: got %v, want %v", name, got, affectsReplay)
		}
		if got := after.constant("BUILD"); got == before.constant("BUILD") {
			t.Errorf("after editing %s, BUILD is still %s, want a new one", name, got)
		}
	}
}

func TestBuildIsReproducible(t *testing.T) {
	if !maps.EqualFunc(newSite(t), newSite(t), bytes.Equal) {
		t.Error("building the site twice gave different files, want identical ones")
	}
}
