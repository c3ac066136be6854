package main

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
)

// The site has two identifiers, both of which are hashes:
//
//   - VERSION covers everything that can affect a replay. It is part of shared links and of the program's name, so
//     changing a style or a page's script keeps links exact and costs no new download.
//   - BUILD covers every file. It is part of each script's and style sheet's address, so no cache can mix two builds.

const (
	// versionFile identifies the site's program. It also marks a directory as safe to overwrite.
	versionFile = "version.js"
	// serviceWorker keeps its address between builds, because that is where browsers look for an update.
	serviceWorker = "offline.js"
)

// addProgram adds the gzipped program, versions all addresses, and generates version.js and the header of offline.js.
// Files added later aren't available offline.
func (s site) addProgram(program []byte) {
	version := shortHash(program, s["clock.js"], s["run.js"], s["wasm_exec.js"])
	name := "parking-" + version + ".wasm.gz"
	var packed bytes.Buffer
	w, _ := gzip.NewWriterLevel(&packed, 8) // level 9 saves only 1 kB more; writes to a buffer can't fail
	_, _ = w.Write(program)
	_ = w.Close()
	constants := fmt.Sprintf("const VERSION = %q, PROGRAM = %q, PROGRAM_SIZES = [%d, %d]", version, name, packed.Len(), len(program))
	s[versionFile] = fmt.Appendf(nil, "export %s;\n", constants)

	build := s.versionAddresses()
	files, _ := json.Marshal(s.hashes(build))
	s[serviceWorker] = fmt.Appendf(nil, "%s, BUILD = %q, FILES = %s;\n%s", constants, build, files, s[serviceWorker])
	s[name] = packed.Bytes()
}

// reference matches the address of a script or a style sheet in a page or a script.
var reference = regexp.MustCompile(`(from '|import '|import\('|new URL\('| src="| href=")[\w./-]+\.(js|css)\b`)

// versionAddresses appends ?v=BUILD to every reference to a script or a style sheet, and returns BUILD. The files keep
// their names, so a tab that is open during an update still finds them.
func (s site) versionAddresses() (build string) {
	var contents [][]byte
	for _, name := range slices.Sorted(maps.Keys(s)) {
		contents = append(contents, s[name])
	}
	build = shortHash(contents...)
	for name, content := range s {
		s[name] = reference.ReplaceAll(content, []byte("${0}?v="+build))
	}
	return build
}

// hashes maps the address of each file that the service worker stores to the hash of its content.
func (s site) hashes(build string) map[string]string {
	hashes := make(map[string]string)
	for name, content := range s {
		switch {
		case name == serviceWorker:
		case path.Ext(name) == ".html":
			hashes[name] = shortHash(content)
		default:
			hashes[name+"?v="+build] = shortHash(content)
		}
	}
	return hashes
}

func shortHash(parts ...[]byte) string {
	return fmt.Sprintf("%.6x", sha256.Sum256(slices.Concat(parts...)))
}
