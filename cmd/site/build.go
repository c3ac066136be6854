package main

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"embed"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"parking/repl/lab/page"
)

//go:embed *.html static/*.html static/*.js static/*.css static/rounds static/story static/write
var source embed.FS

// A site maps the path of each file to its content.
type site map[string][]byte

// versionFile says which program belongs to a site. It also shows that a directory contains a site.
const versionFile = "version.js"

// build writes the site to a directory. The directory may contain an earlier site, but nothing else.
func build(ctx context.Context, dir string) error {
	existing, _ := os.ReadDir(dir) // if dir is unusable, writing reports the reason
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
	s := site{"wasm_exec.js": goSupport}
	static, _ := fs.Sub(source, "static") // fails only for an invalid name
	if err := s.addFiles(static, "."); err != nil {
		return err
	}
	if err := s.addFiles(page.Files(), "page"); err != nil {
		return err
	}
	if err := s.addPages(); err != nil {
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

// inlined lists the packages in which the program spends most of its time. The compiler inlines calls only in these
// packages, because inlining in all packages makes the download a megabyte larger.
var inlined = []string{
	"runtime", "internal/...", "sync/...", "math/bits", "encoding/binary", ".../chacha20", ".../poly1305",
	"crypto/internal/fips140deps/...",
	"crypto/internal/fips140/edwards25519/...", "crypto/internal/fips140/aes/...", "crypto/internal/fips140/sha...",
}

// compile builds cmd/tab for WebAssembly. It returns the program, and Go's script that runs the program in a browser.
func compile(ctx context.Context) (program, goSupport []byte, err error) {
	dir, err := os.MkdirTemp("", "parking-wasm-")
	if err != nil {
		return nil, nil, err
	}
	defer os.RemoveAll(dir)
	// With these flags, the same source and the same version of Go give the same program, so links stay valid.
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

// addLicences adds the licences of Go, which also cover wasm_exec.js, and of the program's libraries. All other scripts
// are parking's own, and the site has no fonts.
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

// addProgram adds the packed program, and completes the scripts that need its name or a list of all other files.
func (s site) addProgram(program []byte) {
	// The version depends on everything that decides how a run goes.
	sum := sha256.Sum256(slices.Concat(program, s["clock.js"], s["run.js"], s["wasm_exec.js"]))
	version := fmt.Sprintf("%.6x", sum)
	name := "parking-" + version + ".wasm.gz"
	var packed bytes.Buffer
	w, _ := gzip.NewWriterLevel(&packed, 8) // level 9 saves only 1 kB more; a buffer never fails
	_, _ = w.Write(program)
	_ = w.Close()
	constants := fmt.Sprintf("const VERSION = %q, PROGRAM = %q, PROGRAM_SIZES = [%d, %d]", version, name, packed.Len(), len(program))
	s[versionFile] = fmt.Appendf(nil, "export %s;\n", constants)
	names := slices.Sorted(maps.Keys(s))
	all := sha256.New()
	for _, name := range names {
		all.Write(s[name])
	}
	files, _ := json.Marshal(names)
	s["offline.js"] = fmt.Appendf(nil, "%s, FILES = %s; // their hash is %x\n%s", constants, files, all.Sum(nil), s["offline.js"])
	s[name] = packed.Bytes()
}
