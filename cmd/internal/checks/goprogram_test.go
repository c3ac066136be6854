package checks

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"parking/node/testkit"
)

// offline returns a command that runs script in dir, with Go's module downloads disabled.
func offline(dir, script string) *exec.Cmd {
	c := exec.Command("sh", "-ec", script)
	c.Dir = dir
	c.Env = append(os.Environ(), "GOPROXY=off", "GONOSUMDB=*", "GOWORK=off")
	return c
}

// The steps in docs/go-programs.md must work in an empty directory. In the resulting module, the documented "go doc"
// commands must work and the node package's examples must compile.
func TestGoProgramInManual(t *testing.T) {
	testkit.NeedsLong(t, "it compiles the node in a module of its own")
	t.Parallel()
	testkit.NeedsCommand(t, `the modules that "go mod tidy" downloads`, offline(repoRoot, "go mod tidy -diff"))
	page := readRepoFile(t, "docs/go-programs.md")
	dir := dirBesideClone(t)
	run := func(script string) string {
		t.Helper()
		var stderr strings.Builder
		c := offline(dir, script)
		c.Stderr = &stderr
		out, err := c.Output()
		if err != nil {
			t.Fatalf("running %q: %v, want success\n%s%s", script, err, out, &stderr)
		}
		return string(out)
	}
	save := func(name, text string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	var printed string
	blocks := regexp.MustCompile("(?ms)(?:Save this as `(\\S+)`:\n\n)?^```(?:sh|go)\n(.*?)^```$")
	for _, block := range blocks.FindAllStringSubmatch(page, -1) {
		if name := block[1]; name != "" {
			save(name, block[2])
		} else {
			printed += run(block[2])
		}
	}
	byProgram, byTest, _ := strings.Cut(printed, "\n")
	if claim := "It prints `" + byProgram + "`"; !strings.Contains(page, claim) {
		t.Errorf("the manual's program printed %q, want what the manual says", byProgram)
	}
	if !strings.HasPrefix(byTest, "PASS\n") {
		t.Errorf("the manual's test printed %q, want PASS", byTest)
	}

	lookups := regexp.MustCompile(`go doc (-all )?parking[\w/. ]+`).FindAllString(page+readRepoFile(t, "node/doc.go"), -1)
	if len(lookups) < 3 {
		t.Errorf(`found the "go doc" commands %q, want at least three`, lookups)
	}
	for _, command := range lookups {
		// Without GOROOT, "go doc" lists every indirect module, which needs the network.
		run(`GOROOT="$(go env GOROOT)" ` + command)
	}

	for _, path := range glob(t, repoRoot, "node/example*_test.go") {
		save(filepath.Base(path), strings.Replace(readRepoFile(t, path), "package node_test", "package main_test", 1))
	}
	run("go vet .")
}

// dirBesideClone returns an empty directory whose sibling, ../parking, is a symlink to this repository.
func dirBesideClone(t *testing.T) string {
	t.Helper()
	clone, err := filepath.Abs(repoRoot)
	if err != nil {
		t.Fatal(err)
	}
	parent := t.TempDir()
	if err := os.Symlink(clone, filepath.Join(parent, "parking")); err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(parent, "hello")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	return dir
}
