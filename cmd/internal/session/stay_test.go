package session

import (
	"bytes"
	"io"
	"strings"
	"syscall"
	"testing"

	"parking/cmd/internal/process"
	"parking/node/testkit"
	"parking/repl"
)

func namesOf(nodes []*process.Node) string {
	var names []string
	for _, n := range nodes {
		names = append(names, n.Name)
	}
	return strings.Join(names, " ")
}

func openPlayer(t *testing.T, script string) *Player {
	t.Helper()
	s, err := Parse("test.park", strings.NewReader(script))
	if err != nil {
		t.Fatal(err)
	}
	p, err := Open(testConfig(t, io.Discard), s)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestNodesStayAfterLastStep(t *testing.T) {
	testkit.NeedsLong(t, "waits a second for each node to end")
	for name, c := range map[string]struct{ script, running, outcome string }{
		"after a session that passed": {"start larry gary harry\nkill larry\n", "gary harry", "2 steps, 0 checks, 0.0 s, ok"},
		"after a step that failed":    {"start larry gary\nlarry> track_exit X\n", "larry gary", "1 step, 0 checks, 0.0 s, failed"},
		"without a node":              {"start larry\nkill larry\n", "", "2 steps, 0 checks, 0.0 s, ok"},
	} {
		t.Run(name, func(t *testing.T) {
			p := openPlayer(t, c.script)
			r := p.Play(t.Context())
			if running := namesOf(p.Group.Running()); running != c.running {
				t.Errorf("%q run, want %q", running, c.running)
			}
			if r.Took = 0; r.String() != "test: "+c.outcome {
				t.Errorf("the report is %q, want %q", r, c.outcome)
			}
			if err := p.Close(); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestRestartInGroup(t *testing.T) {
	testkit.NeedsLong(t, "waits a second for each node to end")
	p := openPlayer(t, "start larry gary --be good\n")
	if r := p.Play(t.Context()); r.Err != nil {
		t.Error(r.Err)
	}
	g, ctx := p.Group, t.Context()
	old := g.Find("larry")
	for range 2 { // restart larry while it's running, then after it has stopped
		if err := g.Restart(ctx, "larry"); err != nil {
			t.Fatal(err)
		}
		n := g.Find("larry")
		var status bytes.Buffer
		if err := n.Client.Exec(ctx, repl.Parse("status"), repl.Options{Format: repl.Table}, &status, io.Discard); err != nil || !strings.Contains(status.String(), "--be good]") {
			t.Errorf("larry has not started with its old flags: %v\n%s", err, status.String())
		}
		if !old.Exited() || n == old || namesOf(g.Running()) != "gary larry" {
			t.Errorf("after the restart %s run", namesOf(g.Running()))
		}
		if err := n.End(ctx, syscall.SIGTERM); err != nil {
			t.Error(err)
		}
		old = n
	}
	if err := g.Restart(ctx, "moe"); err == nil || err.Error() != "moe was never started" {
		t.Errorf("the restart of an unknown node gives %v", err)
	}
	if err := p.Close(); err != nil {
		t.Error(err)
	}
}
