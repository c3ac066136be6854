package repl

import (
	"strings"
	"testing"

	"parking/lot"
	"parking/node"
)

// If a value would make the next write fail, "set ack" must refuse it or print a warning.
func TestAckThatIsAcceptedWorks(t *testing.T) {
	hasCode := func(err error, code lot.Code) bool {
		return err == nil && code == "" || err != nil && lot.CodeOf(err) == code
	}
	for _, c := range []struct {
		ledger, line, says string
		code               lot.Code // expected from "set ack"
		next               lot.Code // expected from the next write
	}{
		{node.Ledger, "set ack 1", "ok   writes from this terminal wait for 1 other node", "", ""},
		{node.Ledger, "set ack 2", "warning: larry sees 1 other node, so writes answer unknown until it sees 2", "", lot.Unknown},
		{node.RaftLedger, "set ack 0", "ok   writes from this terminal wait for a majority", "", ""},
		{node.RaftLedger, "set ack 1", "", lot.Usage, ""},
	} {
		t.Run(c.ledger+" "+c.line, func(t *testing.T) {
			withCluster(t, func(t *testing.T, l *testCluster) {
				config := func(cfg *node.Config) { cfg.Ledger = c.ledger }
				larry, _ := l.start("larry", config), l.start("gary", config)
				larry.mustExec("await members 2")
				larry.mustExec("await gates 1 node")
				var out strings.Builder
				s := &Shell{Session: larry.Engine, Name: "larry", Options: Options{Format: Table}, Out: &out, Remarks: &out}
				if err := s.Exec(t.Context(), c.line); !hasCode(err, c.code) || !strings.HasPrefix(out.String(), c.says) {
					t.Errorf("the answer is %q, %v", out.String(), err)
				}
				if err := s.Exec(t.Context(), "track_entry A 1"); !hasCode(err, c.next) {
					t.Errorf("the next change: %v", err)
				}
			})
		})
	}
}
