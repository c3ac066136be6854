package host

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"parking/node"
	"parking/node/testkit"
	"parking/repl/rundir"
	"parking/repl/settings"
)

// Stored lots that a node may find in --data. A foreign lot belongs to another cluster.
var (
	larrysLot     = storedLot{name: "larry", cluster: "ours"}
	garysLot      = storedLot{name: "gary", cluster: "ours"}
	larrysForeign = storedLot{name: "larry", cluster: "theirs"}
)

// RunUnderFreeName must try the next name if one is taken or its stored lot can't be opened. After skipping a lot, it
// must not start an empty one.
func TestFreeNameRetries(t *testing.T) {
	errOther := errors.New("something else")
	errLot := refusedLotError{errors.New("bad lot")}
	errSecondLot := refusedLotError{errors.New("another bad lot")}
	tests := map[string]struct {
		lots    []storedLot
		flags   []string
		results []error  // each attempt's result, in order; any further attempt succeeds
		want    []string // the names tried and notes printed, in order
		wantErr error
	}{
		"the name is free": {
			want: []string{"larry"},
		},
		"a member has the name": {
			results: []error{&node.NameTakenError{Members: []string{"gary"}}},
			want:    []string{"larry", "harry"},
		},
		"a local node has the name": {
			results: []error{rundir.ErrNameTaken, rundir.ErrNameTaken},
			want:    []string{"larry", "gary", "harry"},
		},
		"any other error is final": {
			results: []error{errOther},
			want:    []string{"larry"},
			wantErr: errOther,
		},
		"a damaged lot is skipped for another stored lot": {
			lots:    []storedLot{larrysLot, garysLot},
			results: []error{errLot},
			want:    []string{"larry", "note: skipping the name larry: bad lot", "gary"},
		},
		"a damaged lot is not replaced while the --join nodes are down": {
			lots:    []storedLot{garysLot},
			flags:   []string{"--join", reservedAt(t, "127.0.0.1"), "--join", reservedAt(t, "127.0.0.1")},
			results: []error{errLot},
			want:    []string{"gary"},
			wantErr: errLot,
		},
		"a damaged lot is not replaced by an empty one": {
			lots:    []storedLot{garysLot},
			results: []error{errLot},
			want:    []string{"gary"},
			wantErr: errLot,
		},
		"nor is a foreign one": {
			lots:    []storedLot{larrysForeign},
			results: []error{errLot},
			want:    []string{"larry"},
			wantErr: errLot,
		},
		"the error is about the last lot": {
			lots:    []storedLot{larrysForeign, garysLot},
			results: []error{errLot, errSecondLot},
			want:    []string{"larry", "note: skipping the name larry: bad lot", "gary"},
			wantErr: errSecondLot,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			s := unnamedSettings(t, test.lots, test.flags...)
			var got []string
			record := func(text string) { got = append(got, text) }
			results := test.results
			err := RunUnderFreeName(t.Context(), s, record, func(func(string)) error {
				record(s.Name)
				if len(results) == 0 {
					return nil
				}
				result := results[0]
				results = results[1:]
				return result
			})
			if !slices.Equal(got, test.want) || !errors.Is(err, test.wantErr) {
				t.Errorf("got %q, %v; want %q, %v", got, err, test.want, test.wantErr)
			}
		})
	}
}

// When the --join node is down, an unnamed node must wait, start or fail, depending on its flags and stored lots.
func TestFreeNameWithUnreachableJoin(t *testing.T) {
	down := reservedAt(t, "127.0.0.1")
	_, busy := listenAndLoopback(t, "tcp", "127.0.0.1:0")
	tests := map[string]struct {
		lots  []storedLot
		flags []string
		want  string // a substring of the outcome
	}{
		"no lot":             {want: "waits"},
		"larry's lot":        {lots: []storedLot{larrysLot}, want: "waits"},
		"another lot":        {lots: []storedLot{garysLot}, want: "starts as gary"},
		"several addresses":  {flags: []string{"--join", reservedAt(t, "127.0.0.1")}, want: "starts as larry"},
		"a script":           {lots: []storedLot{garysLot}, flags: []string{"-c", "read"}, want: down},
		"a port in use":      {flags: []string{"--metrics", busy.String()}, want: "already in use"},
		"an unusable --data": {flags: []string{"--data", os.DevNull}, want: os.DevNull},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			s := unnamedSettings(t, test.lots, append(test.flags, "--join", down)...)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			outcome := ""
			note := func(text string) {
				if strings.Contains(text, "trying again") {
					outcome = "waits"
					cancel()
				}
			}
			err := RunUnderFreeName(ctx, s, note, func(func(string)) error {
				outcome = "starts as " + s.Name
				return nil
			})
			if outcome == "" {
				outcome = fmt.Sprint("fails: ", err)
			}
			if !strings.Contains(outcome, test.want) {
				t.Errorf("the node %s; want %q", outcome, test.want)
			}
		})
	}
}

func TestFreeNameTriesAgainAfterWaiting(t *testing.T) {
	t.Parallel()
	s := unnamedSettings(t, nil, "--join", reservedAt(t, "127.0.0.1"))
	dropJoin := func(string) { s.Join = nil } // runs when the retry is announced, so the second attempt has no --join
	errRan := errors.New("the node ran")
	err := RunUnderFreeName(t.Context(), s, dropJoin, func(func(string)) error { return errRan })
	if !errors.Is(err, errRan) || s.Join != nil || s.Name != "larry" {
		t.Errorf("got %v as %s with --join %v; want larry to run after a note", err, s.Name, s.Join)
	}
}

func TestFreeNameStopsWhenCancelled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	isFirst := true
	err := RunUnderFreeName(ctx, unnamedSettings(t, nil), func(string) {}, func(func(string)) error {
		if !isFirst {
			return errors.New("a second attempt")
		}
		isFirst = false
		cancel()
		return rundir.ErrNameTaken
	})
	if !errors.Is(err, rundir.ErrNameTaken) {
		t.Errorf("got %v; want the first attempt's error", err)
	}
}

type storedLot struct{ name, cluster string }

// create writes just enough of a data directory for disk.Lots to list it.
func (l storedLot) create(t *testing.T, parent string) {
	t.Helper()
	dir := filepath.Join(parent, l.name)
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	format := fmt.Sprintf("parking data 1\ncluster %s\nnode %s\nledger crdt\n", l.cluster, l.name)
	if err := os.WriteFile(filepath.Join(dir, "format"), []byte(format), 0o600); err != nil {
		t.Fatal(err)
	}
}

// unnamedSettings returns settings for a node in cluster "ours" with no --sname, and creates the given lots in its
// --data directory.
func unnamedSettings(t *testing.T, lots []storedLot, args ...string) *settings.Settings {
	t.Helper()
	data := t.TempDir()
	for _, l := range lots {
		l.create(t, data)
	}
	s := &settings.Settings{Sources: settings.Sources{}}
	s.Env = settings.Env{runtimeDirVariable + "=" + testkit.ShortDir(t)}
	flags := pflag.NewFlagSet("parking", pflag.ContinueOnError)
	s.AddNodeFlags(flags)
	if err := flags.Parse(append([]string{"--cluster", "ours", "--cookie", "secret", "--data", data}, args...)); err != nil {
		t.Fatal(err)
	}
	flags.Visit(func(f *pflag.Flag) { s.Sources[f.Name] = "flag --" + f.Name })
	if err := s.Check(); err != nil {
		t.Fatal(err)
	}
	if s.Scripted() {
		hasCommand := make(chan struct{})
		close(hasCommand)
		s.FirstCommand = hasCommand
	}
	return s
}
