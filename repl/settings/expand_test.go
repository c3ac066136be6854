package settings

import (
	"os"
	"strings"
	"testing"
)

// inNewDirectory changes to a new directory with the given subdirectories, and returns an environment for Expand.
func inNewDirectory(t *testing.T, existing ...string) Env {
	t.Helper()
	t.Chdir(t.TempDir())
	for _, dir := range existing {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	return Env{"HOME=home", "USER=larry", "place=there", "EMPTY="}
}

func TestExpandFindsWhatUsersMean(t *testing.T) {
	env := inNewDirectory(t, "home", "srv", "“old”", "$OLD", `odd\dir`)
	for typed, want := range map[string]string{
		"":                   "",
		"“lots”":             "lots",
		"„my lots“":          "my lots",
		"‘lots’":             "lots",
		"«\u00a0lots\u00a0»": "lots",
		`"srv/lots"`:         "srv/lots",
		`“srv/lots"`:         "srv/lots",
		`'lots'`:             "lots",
		"srv/“lots”":         "srv/lots",
		"\u200blots \r":      "lots",
		"~":                  "home",
		"~/lots":             "home/lots",
		"“~/my lots”":        "home/my lots",
		"$HOME/lots":         "home/lots",
		"srv/$USER/${place}": "srv/larry/there",

		// Expand must leave these unchanged.
		"larry's lots": "larry's lots",
		`my "lots"`:    `my "lots"`,
		"a$b,c:d #1":   "a$b,c:d #1",
		"~lot.json":    "~lot.json",
		"srv/~":        "srv/~",

		// These directories exist, so Expand must leave them unchanged: an earlier release took such names literally
		// and may have stored data there.
		"“old”":        "“old”",
		"$OLD/lots":    "$OLD/lots",
		`odd\dir/lots`: `odd\dir/lots`,
	} {
		if got, err := env.Expand(typed); got != want || err != nil {
			t.Errorf("%q: %q, %v; want %q", typed, got, err, want)
		}
	}
}

func TestExpandNamesMistakes(t *testing.T) {
	env := inNewDirectory(t, "home")
	for typed, want := range map[string]string{
		"“lots":              "has a stray quote",
		"lots”":              "has a stray quote",
		`"$HOME"/lots`:       "has a stray quote",
		"“”":                 "is empty",
		"my\u00a0lots":       "has an invisible character or non-breaking space",
		`C:\lots`:            "is a Windows path",
		"%USERPROFILE%/lots": "is a Windows path",
		`~/my\ lots`:         "contains a backslash",
		`.\lots`:             "contains a backslash",
		"file:///srv/lots":   "is a URL",
		"~gary/lots":         "starts with an unsupported form of ~",
		"˜/lots":             "starts with an unsupported form of ~",
		"$EMPTY/lots":        "contains $EMPTY, which is not set",
		"$(pwd)/lots":        "uses $ in a way that only a shell can expand",
		"--no-faults":        "looks like a flag",
	} {
		if got, err := env.Expand(typed); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %q, %v; want an error with %q", typed, got, err, want)
		}
	}
}
