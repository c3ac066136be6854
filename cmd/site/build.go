package main

import (
	"bytes"
	"context"
	"embed"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"parking/cmd/internal/page"
)

//go:embed *.html static/*.html static/*.js static/*.css static/rounds static/story static/write
var source embed.FS

// A site maps file paths to their contents.
type site map[string][]byte

// build writes the site to dir, which must be new, empty apart from dotfiles, or hold an earlier build.
func build(ctx context.Context, dir string) error {
	existing, _ := os.ReadDir(dir) // an unusable dir is reported when we write to it
	existing = slices.DeleteFunc(existing, func(e fs.DirEntry) bool { return strings.HasPrefix(e.Name(), ".") })
	version, _ := os.ReadFile(filepath.Join(dir, versionFile))
	holdsSite := bytes.Contains(version, []byte("PROGRAM_SIZES"))
	if len(existing) > 0 && !holdsSite {
		return fmt.Errorf("%s is not empty and doesn't hold a parking site; choose a new or empty directory", dir)
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("%w; choose a writable directory", err)
	}
	fmt.Fprintln(os.Stderr, "compiling the nodes for the browser (about a minute the first time)")
	program, goSupport, err := compile(ctx)
	if err != nil {
		return err
	}
	s, err := assemble(goSupport)
	if err != nil {
		return err
	}
	s.addProgram(program)
	if err := s.addLicences(ctx); err != nil { // after addProgram, so that the offline copy omits them
		return err
	}
	earlier, _ := fs.Glob(os.DirFS(dir), "parking-*.wasm.gz")
	for _, name := range earlier {
		_ = os.Remove(filepath.Join(dir, name))
	}
	for name, content := range s {
		file := filepath.Join(dir, name)
		_ = os.Remove(file) // scripts/licences may have left a read-only file
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(file, content, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// assemble returns the site's pages, scripts and style sheets.
func assemble(goSupport []byte) (site, error) {
	s := site{"wasm_exec.js": goSupport}
	static, _ := fs.Sub(source, "static") // fails only for an invalid name
	if err := s.addFiles(static, "."); err != nil {
		return nil, err
	}
	if err := s.addFiles(page.Files(), "page"); err != nil {
		return nil, err
	}
	for _, name := range []string{"main.js", "server.js", "stream.js", "events.js", "key.js"} {
		delete(s, "page/"+name) // these talk to a node's server
	}
	if err := s.addPages(); err != nil {
		return nil, err
	}
	s.addUnstarted()
	return s, nil
}

// inlined lists the program's hot packages. Inlining is disabled elsewhere, which takes a megabyte off the download.
var inlined = []string{
	"runtime", "internal/...", "sync/...", "math/bits", "encoding/binary", ".../chacha20", ".../poly1305",
	"crypto/internal/fips140deps/...",
	"crypto/internal/fips140/edwards25519/...", "crypto/internal/fips140/aes/...", "crypto/internal/fips140/sha...",
}

// compile builds cmd/tab for WebAssembly. It returns the binary and the toolchain's matching wasm_exec.js.
func compile(ctx context.Context) (program, goSupport []byte, err error) {
	dir, err := os.MkdirTemp("", "parking-wasm-")
	if err != nil {
		return nil, nil, err
	}
	defer os.RemoveAll(dir)
	// Build reproducibly: a shared link replays exactly only on an identical binary.
	args := []string{
		"build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w -buildid=", "-o", filepath.Join(dir, "tab"), "-gcflags=all=-l",
	}
	for _, pattern := range inlined {
		args = append(args, "-gcflags="+pattern+"=")
	}
	c := exec.CommandContext(ctx, "go", append(args, "parking/cmd/tab")...)
	c.Env = append(os.Environ(), "GOOS=js", "GOARCH=wasm")
	c.Stderr = os.Stderr
	if err := c.Run(); err != nil {
		return nil, nil, fmt.Errorf("cannot compile the nodes: %w; run this command in a clone of parking, with Go installed", err)
	}
	root, err := exec.CommandContext(ctx, "go", "env", "GOROOT").Output()
	if err != nil {
		return nil, nil, err
	}
	goSupport, err = os.ReadFile(filepath.Join(strings.TrimSpace(string(root)), "lib", "wasm", "wasm_exec.js"))
	if err != nil {
		return nil, nil, err
	}
	program, err = os.ReadFile(filepath.Join(dir, "tab"))
	if err != nil {
		return nil, nil, err
	}
	program, err = mergeDataSegments(program)
	return program, goSupport, err
}

func (s site) addFiles(files fs.FS, dir string) error {
	return fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		s[path.Join(dir, name)], err = fs.ReadFile(files, name)
		return err
	})
}

// addLicences adds the licences of Go (which covers wasm_exec.js) and of the program's dependencies. The site has no
// other third-party scripts or fonts.
func (s site) addLicences(ctx context.Context) error {
	dir, err := os.MkdirTemp("", "parking-licences-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	root, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}", "parking").Output()
	if err == nil {
		script := filepath.Join(strings.TrimSpace(string(root)), "scripts", "licences")
		c := exec.CommandContext(ctx, "bash", script, dir, "tab")
		c.Stderr = os.Stderr
		err = c.Run()
	}
	if err != nil {
		return fmt.Errorf("cannot collect the licences: %w; run this command in a clone of parking, with Go and bash installed", err)
	}
	return s.addFiles(os.DirFS(dir), "licences")
}
