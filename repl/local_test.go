package repl

import (
	"strings"
	"testing"
	"time"
)

func readLine(answer string) string {
	first, _, _ := strings.Cut(answer, "\n")
	return digest.ReplaceAllString(first, "digest X")
}

func TestReadComparesNodes(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry, gary, harry := l.start("larry"), l.start("gary"), l.start("harry")
		for _, a := range []*terminal{larry, gary, harry} {
			a.mustExec("await members 3")
		}
		larry.mustExec("await converged")
		larry.mustExec("link larry>gary drop pushes")
		larry.mustExec("link harry>gary drop pushes")
		larry.mustExec("partition harry | larry gary")
		larry.mustExec("track_entry A 1")
		checkEqual(t, "read", readLine(larry.mustExec("read")), "crdt on larry   digest X   differs on gary   no answer from harry   1 of 100 taken")
		checkEqual(t, "read", readLine(harry.mustExec("read")), "crdt on harry   digest X   no answer from gary larry   0 of 100 taken")
		harry.mustExec("await members 2 30s")
		checkEqual(t, "read", readLine(harry.mustExec("read")), "crdt on harry   digest X   no answer from gary larry   0 of 100 taken")
		harry.mustExec("await members 1 30s")
		checkEqual(t, "read", readLine(harry.mustExec("read")), "crdt on harry   digest X   no answer from gary larry   0 of 100 taken")
		larry.mustExec("heal")
		larry.mustExec("await converged")
		checkEqual(t, "read", readLine(larry.mustExec("read")), "crdt on larry   digest X   same on gary harry   1 of 100 taken")
	})
}

// If a peer has missed only a change of settings, "read" must report that the vehicles are the same.
func TestReadTellsVehiclesFromOtherChanges(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry, _ := l.start("larry"), l.start("gary")
		for _, line := range []string{"await members 2", "track_entry A 1", "await converged", "link larry>gary drop pushes", "set gates 5"} {
			larry.mustExec(line)
		}
		checkEqual(t, "read", readLine(larry.mustExec("read")), "crdt on larry   digest X   same vehicles on gary   1 of 100 taken")
		larry.mustExec("await converged")
		checkEqual(t, "read", readLine(larry.mustExec("read")), "crdt on larry   digest X   same on gary   1 of 100 taken")
	})
}

// Commands that use local state must not hang on unreachable peers, even before the node notices that it's cut off.
func TestLocalCommandsDoNotWait(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry")
		l.start("gary")
		l.start("harry")
		larry.mustExec("await members 3")
		larry.mustExec("track_entry A 1")
		larry.mustExec("await converged")
		for _, line := range []string{
			"read", "read A", "read --stale", "spaces", "track_entry B 2", "track_exit B", "gates", "members", "status", "why A",
			"set spaces 90", "faults", "help", "ui", "await vehicle A",
		} {
			larry.mustExec("isolate larry")
			begin := time.Now()
			larry.mustExec(line)
			if took := time.Since(begin); took > digestTimeout {
				t.Errorf("%s took %v", line, took)
			}
			larry.mustExec("heal")
		}
	})
}
