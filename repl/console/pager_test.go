package console

import (
	"os"
	"path/filepath"
	"testing"

	"parking/repl/settings"
)

func TestRunPager(t *testing.T) {
	const coloured, plain = "\x1b[38;5;28mok\x1b[0m\n", "ok\n"
	dir := t.TempDir()
	for name, mode := range map[string]os.FileMode{"less": 0o700, "my pager": 0o700, "text": 0o600} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n{ echo $LESS \"$@\"; cat; } >~/shown\n"), mode); err != nil {
			t.Fatal(err)
		}
	}
	for pager, want := range map[string]string{ // want is "" if the caller must print the output itself
		"less":            "FX -R\n" + coloured,
		"~/less --tabs=4": "FX -R --tabs=4\n" + coloured,
		"'my pager'":      "FX\n" + plain,
		"command less":    "FX\n" + plain,
		"LESS=S less":     "S\n" + plain,
		"cat | less":      "FX\n" + plain,
		"missing | cat":   "",
		"true":            "",
		"~/missing":       "",
		"~/text":          "",
		"false --flag":    "",
		"less 'unclosed":  "",
	} {
		_ = os.Remove(filepath.Join(dir, "shown"))
		env := settings.Env{"PAGER=" + pager, "LESS=FX", "HOME=" + dir, "PATH=" + dir + ":" + os.Getenv("PATH")}
		ok := runPager(t.Context(), env, []byte(coloured))
		if shown, _ := os.ReadFile(filepath.Join(dir, "shown")); ok != (want != "") || string(shown) != want {
			t.Errorf("PAGER=%s: got %v and %q, want %q", pager, ok, shown, want)
		}
	}
}
