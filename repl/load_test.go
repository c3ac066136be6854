package repl

import (
	_ "embed"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"parking/lot"
	"parking/node"
	"parking/repl/lotfile"
	"parking/repl/safefile"
)

//go:embed lotfile/testdata/example.json
var exampleLot string

// vehicleLines returns a saved lot without its first and last lines, which vary from one save to the next.
func vehicleLines(file string) string {
	return file[strings.Index(file, "\n"):strings.LastIndex(file, "]")]
}

// If two nodes load the same file concurrently, each vehicle must be restored only once. The CRDT ledger must also
// restore conflicting entries.
func TestSaveAndLoad(t *testing.T) {
	for _, ledger := range []string{"crdt", "raft"} {
		t.Run(ledger, func(t *testing.T) {
			dir := t.TempDir()
			withCluster(t, func(t *testing.T, l *testCluster) {
				history := withHistory(t)
				config := func(c *node.Config) { history(c); c.Ledger = ledger }
				larry, harry := l.start("larry", config), l.start("harry", config)
				larry.mustExec("await members 2")
				file, letter := filepath.Join(dir, "lot.json"), filepath.Join(dir, "letter")
				saved := strings.ReplaceAll(exampleLot, "2026-", "2000-") // virtual time starts in 2000
				for path, text := range map[string]string{file: saved, letter: "Dear Harry"} {
					if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
						t.Fatal(err)
					}
				}
				run := func(node *terminal, line string) error {
					out := new(strings.Builder)
					s := &Shell{Session: node.Engine, Name: node.node.Name(), Out: out, Remarks: out}
					return s.Exec(t.Context(), line)
				}
				mustRun := func(node *terminal, line string) {
					if err := run(node, line); err != nil {
						t.Errorf("running %q on %s: unexpected error: %v", line, node.node.Name(), err)
					}
				}
				var loading sync.WaitGroup
				loading.Go(func() { mustRun(larry, "load "+file) })
				loading.Go(func() { mustRun(harry, "load "+file) })
				loading.Wait()
				mustSave := func(when string) {
					t.Helper()
					harry.mustExec("await converged")
					mustRun(harry, "save "+file)
					text, err := os.ReadFile(file)
					if err != nil {
						t.Fatal(err)
					}
					want := vehicleLines(saved)
					if ledger == "raft" {
						want = strings.Replace(want, `{"gate":2,"node":"gary","since":"2000-03-01T11:58:21Z"}`, "", 1)
					}
					if vehicles := vehicleLines(string(text)); vehicles != want {
						t.Errorf("%s, the lot is%s\nwant%s", when, vehicles, want)
					}
				}
				mustSave("after two nodes have loaded it")
				if err := os.WriteFile(file, []byte(saved), 0o600); err != nil {
					t.Fatal(err)
				}
				larry.mustExec(`track_exit "ABC 123"`)
				harry.mustExec(`await no vehicle "ABC 123"`)
				mustRun(harry, "load "+file)
				mustSave("after an exit and another load")
				if text := larry.mustExec("verdict"); !strings.HasPrefix(text, "kept") || strings.Contains(text, detailsOption) {
					t.Errorf("the verdict is\n%s", text)
				}
				if text := larry.mustExec("story"); !strings.Contains(text, "> track_entry \"ABC 123\" ") {
					t.Errorf("the story is\n%s", text)
				}
				if err := run(larry, "save "+letter); err == nil || !strings.Contains(err.Error(), "not a saved lot") {
					t.Errorf("save replaces a letter: %v", err)
				}
				if _, _, err := larry.exec("load " + file); err == nil || !strings.Contains(err.Error(), "only a prompt in a terminal") {
					t.Errorf("without a terminal: %v", err)
				}
			})
		})
	}
}

// "save" and "load" must agree on what counts as a saved lot, even if another program has reordered its fields.
func TestSaveReplacesWhatLoadReads(t *testing.T) {
	fields := strings.Replace(exampleLot, `"format":"parking lot",`, "", 1)
	file := filepath.Join(t.TempDir(), "lot.json")
	for text, want := range map[string]bool{
		exampleLot: true,
		strings.TrimSuffix(fields, "}\n") + `,"format":"parking lot"}`: true,
		"\ufeff" + exampleLot:   true,
		fields:                  false,
		`{"name":"page"}`:       false,
		`["parking lot"]`:       false,
		`{"format":"postcard"}`: false,
	} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		_, loadErr := lotfile.Read("x", strings.NewReader(text))
		saveErr := safefile.Check(file, "a saved lot", lotfile.Recognize)
		if (loadErr == nil) != want || (saveErr == nil) != want {
			t.Errorf("%.80q: load says %v, and save says %v", text, loadErr, saveErr)
		}
	}
}

func TestLoadNormalizesPlates(t *testing.T) {
	dir := t.TempDir()
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry")
		larry.mustExec(`track_entry "ABC Ü" 1`)
		load := func(plates ...string) string {
			vehicles := ""
			for _, p := range plates {
				vehicles += fmt.Sprintf(`,{"plate":%q,"gate":1,"node":"larry","since":"2000-01-01T00:00:00Z"}`, p)
			}
			file := filepath.Join(dir, "lot.json")
			text := `{"format":"parking lot","version":1,"spaces":20,"gates":4,"vehicles":[` + strings.TrimPrefix(vehicles, ",") + "]}"
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			out := new(strings.Builder)
			s := &Shell{Session: larry.Engine, Name: "larry", Out: out, Remarks: out}
			if err := s.Exec(t.Context(), "load "+file); err != nil {
				t.Errorf("loading a file with plates %+q: unexpected error: %v", plates, err)
			}
			return out.String()
		}
		if got := load("ABC U\u0308"); !strings.Contains(got, "0 vehicles loaded, 1 vehicle already in the lot") {
			t.Errorf("the plate in the lot, decomposed: %s", got)
		}
		if got := load(" MO\u0308\u00a01 "); !strings.Contains(got, "1 vehicle loaded; 18 of 20 spaces free") {
			t.Errorf("a new plate, decomposed and with odd spaces: %s", got)
		}
		if got := larry.mustExec("read \"M\u00d6 1\""); strings.Contains(got, "is not in the lot") {
			t.Errorf("the lot has\n%s", got)
		}
	})
}

// Without a majority, "save" on a Raft node must write the node's own copy and warn that it may be stale. It must fail
// if the lot hasn't opened yet.
func TestSaveWithoutMajority(t *testing.T) {
	file := filepath.Join(t.TempDir(), "lot.json")
	withCluster(t, func(t *testing.T, l *testCluster) {
		save := func(n *terminal, f Format) (string, error) {
			out := new(strings.Builder)
			s := &Shell{Session: n.Engine, Name: n.node.Name(), Options: Options{Format: f}, Out: out, Remarks: out}
			err := s.Exec(t.Context(), "save "+file)
			return out.String(), err
		}
		config := func(c *node.Config) { c.Ledger = node.RaftLedger }
		larry := l.start("larry", config)
		if text, err := save(larry, Table); lot.CodeOf(err) != lot.Unreachable {
			t.Errorf("without a lot: %q, %v", text, err)
		}
		gary, harry := l.start("gary", config), l.start("harry", config)
		larry.mustExec("await members 3")
		larry.mustExec(`track_entry "ABC 123" 1`)
		if text, err := save(larry, JSON); err != nil || text != `{"ok":true,"stale":false,"age_seconds":0}`+"\n" {
			t.Errorf("with a majority: %q, %v", text, err)
		}
		var document strings.Builder
		both := &Shell{Session: larry.Engine, Name: "larry", Options: Options{Document: &document}, Out: io.Discard, Remarks: io.Discard}
		// The JSON must not include the answers to the queries that "save" runs internally.
		if err := both.Exec(t.Context(), "save "+file); err != nil || document.String() != `{"ok":true,"stale":false,"age_seconds":0}`+"\n" {
			t.Errorf("the JSON beside the text is %q, %v", document.String(), err)
		}
		gary.crash()
		harry.crash()
		time.Sleep(time.Minute)
		want := "ok   1 vehicle saved in " + file + ", as larry knew the lot 1m00s ago; larry has no majority, so other nodes may have later changes\n"
		if text, err := save(larry, Table); err != nil || text != want {
			t.Errorf("without a majority: %q, %v, want %q", text, err, want)
		}
		if text, err := save(larry, JSON); err != nil || !strings.HasPrefix(text, `{"ok":true,"stale":true,"age_seconds":6`) {
			t.Errorf("without a majority: %q, %v", text, err)
		}
		if text, err := os.ReadFile(file); err != nil || !strings.Contains(string(text), `"plate":"ABC 123"`) {
			t.Errorf("the file contains %q, %v", text, err)
		}
	})
}

func TestLoadRefusesDirectory(t *testing.T) {
	dir := t.TempDir()
	if err := newTestShell(Options{}).Exec(t.Context(), "load "+dir); err == nil || !strings.Contains(err.Error(), `is a directory; name a file that "save" has written`) {
		t.Errorf("a directory: %v", err)
	}
}
