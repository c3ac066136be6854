package repl

import (
	"bytes"
	"encoding/json"
	"io"
	"slices"
	"strings"
	"testing"

	"parking/lot"
)

// No command may mistake an unknown option for a plate, node or file name.
func TestCommandsRefuseUnknownOptions(t *testing.T) {
	for _, c := range commands {
		for _, option := range []string{"--all", "-x", "—all"} {
			w, err := parse(c.Name + " " + option + " 1")
			if err != nil {
				t.Fatal(err)
			}
			err = c.checkArguments(w)
			if lot.CodeOf(err) != lot.Usage {
				t.Errorf("passing %s to %q: got error %v, want code %q", option, c.Name, err, lot.Usage)
				continue
			}
			if want := `"` + c.Name + `" has no option ` + w.Args[0] + "; "; !strings.HasPrefix(err.Error(), want) {
				t.Errorf("passing %s to %q: got error %#q, want prefix %#q", option, c.Name, err, want)
			}
		}
	}
	for line, want := range map[string]string{
		"read --help":             `"read" has no option --help; type "help read"`,
		"track_entry -h":          `"track_entry" has no option -h; type "help track_entry"`,
		"spaces --all":            `"spaces" has no option --all; see "help spaces"`,
		"gate 1 enter --all":      `"gate" has no option --all; quote a plate that begins with a dash`,
		"read -x":                 `"read" has no option -x; its options are --limit N and --stale`,
		`track_entry "--all" 1`:   "",
		`track_entry -X1 1`:       "",
		"read --limit 5":          "",
		"read --stale ABC*":       "",
		"clock larry -30s":        "",
		"watch read --limit 5":    "",
		"watch 1s read --limit 5": "",
	} {
		w, err := parse(line)
		if err != nil {
			t.Fatal(err)
		}
		i := slices.IndexFunc(commands, func(c *Command) bool { return c.Name == w.name })
		got := ""
		if err := commands[i].checkArguments(w); err != nil {
			got = err.Error()
		}
		checkEqual(t, line, got, want)
	}
}

func TestQuotedPlateCanLookLikeAnOption(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry")
		larry.mustExec(`track_entry "--all" 1`)
		if got := larry.mustExec(`read "--all"`); !strings.Contains(got, "\n --all ") {
			t.Errorf("read does not list the plate:\n%s", got)
		}
		larry.mustExec(`track_exit "--all"`)
	})
}

func TestReadTakesQuotedWordsAsPlates(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry")
		for _, plate := range []string{"--limit", "--stale", "A*", "A*B", "AB", "B 1", "B 2"} {
			larry.mustExec(`track_entry "` + plate + `" 1`)
		}

		for line, want := range map[string]string{
			`read "--stale"`:           "--stale",
			`read "--stale" --stale`:   "--stale",
			`read --limit 5 '--limit'`: "--limit",
			`read("--stale")`:          "--stale",
			`read --stale --limit "3"`: "--limit|--stale|A*",
			`read "A*"`:                "A*",
			`read A*`:                  "A*|A*B|AB",
			`read "A**"`:               "A*|A*B",
			`read "B *"`:               "B 1|B 2",
		} {
			if got := strings.Join(readPlates(t, larry, line), "|"); got != want {
				t.Errorf("%s lists %s, want %s", line, got, want)
			}
		}
		for before, want := range map[string]string{
			"read --l":       `--limit|"--limit"`,
			"track_exit --s": `"--stale"`,
			"read A":         `"A*"|A*B|AB`,
		} {
			if got := strings.Join(suggestionTexts(larry.Complete(t.Context(), before)), "|"); got != want {
				t.Errorf("completing %q: got %s, want %s", before, got, want)
			}
		}
	})
}

// readPlates runs a "read" command and returns the plates that it lists.
func readPlates(t *testing.T, n Session, line string) (plates []string) {
	t.Helper()
	var out bytes.Buffer
	if err := n.Exec(t.Context(), Parse(line), Options{Format: JSON}, &out, io.Discard); err != nil {
		t.Fatalf("%s: %v", line, err)
	}
	var reading struct{ Vehicles []struct{ Plate string } }
	if err := json.Unmarshal(out.Bytes(), &reading); err != nil {
		t.Fatalf("decoding the answer of %s: %v", line, err)
	}
	for _, v := range reading.Vehicles {
		plates = append(plates, v.Plate)
	}
	return plates
}

// A user can't type a new plate with ignorable characters, but can still refer to a stored one.
func TestStoredPlatesKeepIgnorableCharacters(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry")
		stored := []string{"KA\u034f7", "\u3164"}
		larry.mustExec("track_entry KA\ufe0f7 1")
		for _, plate := range stored {
			if _, err := larry.node.TrackEntry(t.Context(), lot.Plate(plate), 1); err != nil {
				t.Fatal(err)
			}
		}

		for _, plate := range stored {
			if got := readPlates(t, larry, "read "+plate); !slices.Equal(got, []string{plate}) {
				t.Errorf("reading %+q: got %+q, want only that plate", plate, got)
			}
			larry.mustExec("track_exit " + plate)
		}

		if got := readPlates(t, larry, "read"); !slices.Equal(got, []string{"KA7"}) {
			t.Errorf("after the stored plates left: got %+q, want only KA7", got)
		}
		err := larry.Exec(t.Context(), Parse("track_entry \u3164 1"), Options{}, io.Discard, io.Discard)
		if lot.CodeOf(err) != lot.Usage {
			t.Errorf("entering a blank plate: got error %v, want code %q", err, lot.Usage)
		}
	})
}
