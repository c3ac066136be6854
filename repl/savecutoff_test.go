package repl

import (
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"parking/lot"
	"parking/node"
	"parking/node/testkit"
)

// save runs "save" through a Shell, and returns the answer and remarks together.
func (a *terminal) save(path string) (string, error) {
	out := new(strings.Builder)
	s := &Shell{Session: a.Engine, Name: a.node.Name(), Options: a.opt, Out: out, Remarks: out}
	err := s.Exec(a.t.Context(), "save "+path)
	return out.String(), err
}

func (a *terminal) mustSave(path, want string) {
	a.t.Helper()
	if text, err := a.save(path); err != nil || !strings.HasSuffix(text, want+"\n") {
		a.t.Errorf("save answers %q, %v, want %q at the end", text, err, want)
	}
}

func (a *terminal) mustRefuseToSave(path string) {
	a.t.Helper()
	before := readFiles(a.t, filepath.Dir(path))

	text, err := a.save(path)

	if lot.CodeOf(err) != lot.Unreachable || !strings.Contains(err.Error(), "cut off from the lot") {
		a.t.Errorf("saving to %s: got %q, %v; want a refusal because the node is cut off", path, text, err)
	}
	if after := readFiles(a.t, filepath.Dir(path)); !maps.Equal(after, before) {
		a.t.Errorf("after the refused save: got the files %q, want %q", after, before)
	}
}

// A node that restarts during a partition comes back empty. Until it catches up, it must not replace a file that has
// vehicles, or is too damaged to tell. It may save to any other file, and must report that the result is stale.
func TestSaveWhileCutOff(t *testing.T) {
	dir := t.TempDir()
	backup := filepath.Join(dir, "lot.json")
	writeFiles(t, dir, map[string]string{"empty": "", "no-vehicles": fileWith(), "damaged": `{"format":"parking lot","vers`})
	withCluster(t, func(t *testing.T, l *testCluster) {
		ann, ben := l.start("ann"), l.start("ben")
		ann.mustExec("track_entry ONE 1")
		ann.mustExec("await converged")
		ann.mustExec("partition ann | ben --keep")
		ann.mustExec("await members 1")
		ann.mustSave(backup, "lot.json")
		ann.mustSave(backup, "lot.json") // ann has the lot, so it may overwrite the file despite the cut
		ben.crash()
		ben = l.start("ben")
		ben.mustExec("track_entry TWO 1")
		ben.mustRefuseToSave(backup)
		ben.mustSave(filepath.Join(dir, "new.json"), "; ben is cut off from the lot, so the file has only its own copy")
		ben.mustRefuseToSave(filepath.Join(dir, "new.json"))
		ben.mustRefuseToSave(filepath.Join(dir, "damaged"))
		ben.mustExec("track_entry THREE 1")
		ben.json().mustSave(filepath.Join(dir, "empty"), `"stale":true,"age_seconds":0}`)
		ben.json().mustSave(filepath.Join(dir, "no-vehicles"), `"stale":true,"age_seconds":0}`)
		ann.mustExec("heal")
		ben.mustExec("await members 2")
		ben.mustExec("await vehicle ONE")
		testkit.Await(t, "the lot at ben", func() bool { return !ben.node.Status().IsCutOff })
		ben.mustSave(backup, "3 vehicles saved in "+backup)
	})
}

// If a node's --join address doesn't answer, the node may be its cluster's last survivor. "save" must therefore let it
// overwrite a saved lot, unless it started empty and has never held a vehicle.
func TestSaveWhileJoinIsSilent(t *testing.T) {
	backup := filepath.Join(t.TempDir(), "lot.json")
	withCluster(t, func(_ *testing.T, l *testCluster) {
		ann := l.start("ann")
		ann.mustExec("track_entry ONE 1")
		ann.mustSave(backup, "lot.json")
		ann.crash()
		ben := l.start("ben", func(c *node.Config) { c.Join = []string{ann.node.Addr()} })
		ben.mustRefuseToSave(backup)
		ben.mustExec("track_entry TWO 1")
		ben.mustSave(backup, "1 vehicle saved in "+backup)
		ben.mustExec("track_exit TWO 1")
		ben.mustSave(backup, "0 vehicles saved in "+backup)
	})
}
