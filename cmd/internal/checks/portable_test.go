package checks

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"parking/node/testkit"
)

// linuxOnly matches common commands and syntax that don't work on macOS, which ships bash 3.2 and BSD tools.
var linuxOnly = regexp.MustCompile(`(?m)^[^#\n]*?(\b(nproc|readarray|mapfile|realpath|tac|unshare|apt-get|inherit_errexit|globstar|` +
	`timeout \d|wait -n|(declare|local) -[An]|sed -i|stat -c|date -d|grep -P|cp --\w+)|/proc/|\$\{\w+(,,|\^\^|@Q)|&>>)`)

// writeFiles creates a temporary directory of executable files, and returns its path. files maps relative paths to contents.
func writeFiles(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		testkit.WriteScript(t, path, text)
	}
	return dir
}

// On macOS, a script that uses Linux-only features must report that it needs Linux, and exit before doing anything else.
func TestScriptsOnMacOS(t *testing.T) {
	testkit.NeedsProgram(t, "bash", "-c", ":")
	bin := writeFiles(t, map[string]string{"uname": "#!/bin/sh\necho Darwin\n"})
	repo, refusing := os.DirFS(repoRoot), 0
	check := func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := fs.ReadFile(repo, path)
		use := linuxOnly.FindSubmatch(text)
		if !strings.HasPrefix(string(text), "#!") || use == nil {
			return err
		}
		refusing++
		c := exec.Command("bash", filepath.Join(repoRoot, path))
		c.Env = []string{"PATH=" + bin} // holds only the fake uname, so a script that fails to exit can't run other programs
		if out, err := c.CombinedOutput(); err == nil || !regexp.MustCompile(`^`+path+` needs Linux.*\n$`).Match(out) {
			t.Errorf("%s uses %s, and on macOS it prints %q, %v", path, use[1], out, err)
		}
		return nil
	}
	for _, dir := range []string{".ci", "scripts", "deploy"} {
		if err := fs.WalkDir(repo, dir, check); err != nil {
			t.Error(err)
		}
	}
	if refusing == 0 {
		t.Error("the test has found no script that needs Linux")
	}
}

// scripts/licences must find Go's licence, which each package manager puts in a different place.
func TestLicenceOfPackagedGo(t *testing.T) {
	const fakeGo = `#!/bin/sh
case "$1 $2" in
"env GOROOT") echo "$HOME/go/libexec" ;;
"list -m") echo "$HOME/sys" ;;
*) echo "golang.org/x/sys v1 $HOME/sys" ;;
esac`
	for system, licence := range map[string]string{"go.dev": "go/libexec/LICENSE", "Homebrew": "go/LICENSE", "Debian": "sys/LICENSE"} {
		files := map[string]string{"bin/go": fakeGo, "go/libexec/PATENTS": "patents", "sys/LICENSE": "another"}
		files[licence] = "licence"
		home := writeFiles(t, files)
		dir, err := copyLicences(t, "HOME="+home, "PATH="+filepath.Join(home, "bin")+":"+os.Getenv("PATH"))
		if err != nil {
			t.Errorf("running scripts/licences with Go installed from %s: got %v, want success", system, err)
		}
		for name, want := range map[string]string{"LICENSE": "licence", "PATENTS": "patents"} {
			if text, err := os.ReadFile(filepath.Join(dir, "go", name)); string(text) != want {
				t.Errorf("%s: %s has %q, %v", system, name, text, err)
			}
		}
	}
}
