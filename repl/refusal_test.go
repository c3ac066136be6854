package repl

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"parking/lot"
	"parking/node"
)

func TestErrorsExplainWhatToDo(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry")
		waitForMinute()
		larry.mustExec(`track_entry "ABC 123" 1`)
		long := strings.Repeat("X", 17)
		for _, c := range []struct {
			line string
			code lot.Code
			text string
		}{
			{`track_entry "ABC 123" 2`, lot.Present, "ABC 123 is already in the lot (gate 1 on larry, since 00:01:00)"},
			{`gate 2 enter "ABC 123"`, lot.Present, "ABC 123 is already in the lot (gate 1 on larry, since 00:01:00)"},
			{`track_exit NOPE`, lot.Absent, `NOPE is not in the lot; "read" lists the vehicles`},
			{`gate 2 exit NOPE`, lot.Absent, `NOPE is not in the lot; "read" lists the vehicles`},
			{`gate 9 enter "ABC 123"`, lot.Range, "gate 9: this lot has gates 1-4"},
			{`gate 9 enter`, lot.Range, "gate 9: this lot has gates 1-4"},
			{`gate 9 crash`, lot.Range, "gate 9: this lot has gates 1-4"},
			{`gate 0 crash`, lot.Range, "gate 0: this lot has gates 1-4"},
			{`track_entry X 9`, lot.Range, "gate 9: this lot has gates 1-4"},
			{`track_entry X 0`, lot.Range, "gate 0: this lot has gates 1-4"},
			{`track_entry X -1`, lot.Range, "gate -1: this lot has gates 1-4"},
			{`track_exit "ABC 123" 9`, lot.Range, "gate 9: this lot has gates 1-4"},
			{`track_exit "ABC 123" 0`, lot.Range, "gate 0: this lot has gates 1-4"},
			{`track_entry X one`, lot.Usage, `a gate must be a number, not "one"`},
			{`track_entry X 1.5`, lot.Usage, `a gate must be a number, not "1.5"`},
			{`gate one crash`, lot.Usage, `a gate must be a number, not "one"`},
			{`track_entry "" 1`, lot.Usage, "the plate is empty; use 1 to 16 printable characters"},
			{`track_entry "  " 1`, lot.Usage, "the plate is empty; use 1 to 16 printable characters"},
			{`gate 1 enter ""`, lot.Usage, "the plate is empty; use 1 to 16 printable characters"},
			{`track_entry ` + long + ` 1`, lot.Usage, "the plate is too long (17 characters); use at most 16"},
			{"track_entry A\aB 1", lot.Usage, "the plate has the unprintable character U+0007; it has 1 to 16 printable ones"},
			{"track_entry A\xffB 1", lot.Usage, "the plate is not valid UTF-8; it has 1 to 16 printable characters"},
			{`track_entry ABC 123 1`, lot.Usage, `too many arguments: track_entry PLATE GATE; quote a plate that contains spaces, as in "ABC 123"`},
			{`track_entry ABC`, lot.Usage, `missing argument: track_entry PLATE GATE; for example: track_entry "ABC 123" 1`},
			{`track_exit`, lot.Usage, `missing argument: track_exit PLATE [GATE]; for example: track_exit "ABC 123" 1`},
			{`track_entry "ABC`, lot.Usage, `unclosed quote "; close it, as in "ABC 123"`},
			{`trak_entry X 1`, lot.Usage, `unknown command trak_entry; did you mean "track_entry"?`},
			{`gate 1`, lot.Usage, `missing argument: gate N enter PLATE | N exit PLATE | N crash | N move NODE; for example: gate 2 enter "ABC 123"`},
			{`gate 1 enter`, lot.Usage, "missing argument: gate 1 enter PLATE"},
			{`gate 1 move`, lot.Usage, "missing argument: gate 1 move NODE"},
			{`gate 1 enter A B`, lot.Usage, `too many arguments: gate N enter PLATE | N exit PLATE | N crash | N move NODE; quote a plate that contains spaces, as in "ABC 123"`},
			{`gate 1 crash now`, lot.Usage, `too many arguments: "gate 1 crash" takes no more`},
			{`gate 1 open`, lot.Usage, "unknown gate command open; a gate can enter, exit, crash or move"},
			{`gate 1 entr X`, lot.Usage, `unknown gate command entr; did you mean "enter"?`},
			{`gate 1 move harry`, lot.Unreachable, `unknown node harry; type "members" to list nodes`},
			{`gate 1 move larry`, lot.Refused, "gate 1 runs on larry already"},
			{`gates now`, lot.Usage, `too many arguments: "gates" takes none`},
			{`read A B`, lot.Usage, `"read" takes one plate; quote a plate that contains spaces, as in "ABC 123"`},
			{`read --limit`, lot.Usage, `"read" takes a plate or a prefix as in ABC*, and --limit N, or nothing`},
			{`read --all`, lot.Usage, `"read" has no option --all; its options are --limit N and --stale`},
			{`read ABC --limt 3`, lot.Usage, `"read" has no option --limt; its options are --limit N and --stale`},
			{`read ""`, lot.Usage, `"read" takes a plate or a prefix as in ABC*, and --limit N, or nothing`},
			{`read --limit x`, lot.Usage, `a limit must be a number, not "x"`},
			{`set spaces`, lot.Usage, "missing argument: set spaces N | gates N | ack N; for example: set spaces 120"},
			{`set spaces x`, lot.Usage, `the number of spaces must be a number, not "x"`},
			{`set spaces 0`, lot.Range, "spaces 0: a lot has 1 to 100000000 spaces"},
			{`set gates 257`, lot.Range, "gates 257: a lot has 1 to 256 gates"},
			{`set spaces 99999999999999999999`, lot.Range, "spaces 99999999999999999999: a lot has 1 to 100000000 spaces"},
			{`gate 99999999999999999999 crash`, lot.Range, "gate 99999999999999999999: this lot has gates 1-4"},
			{`set colour 1`, lot.Usage, `unknown setting colour; try "set spaces N", "set gates N" or "set ack N"`},
			{`set space 1`, lot.Usage, `unknown setting space; did you mean "spaces"?`},
			{`set ack 1`, lot.Usage, `"set ack" works only at a prompt in a terminal; or start the node with --ack N`},
			{`kill-node harry`, lot.Unreachable, `unknown node harry; type "members" to list nodes`},
			{`help frobnicate`, lot.Usage, `unknown command frobnicate; "help" lists the commands`},
			{`quit`, lot.Usage, `"quit" works only at a prompt in a terminal`},
		} {
			larry.mustFail(c.line, c.code, c.text)
		}
		if got := larry.mustExec("spaces"); got != "100 spaces: 1 taken, 99 free\n" {
			t.Errorf("after all that: %s", got)
		}
	})
}

// When the lot is full, a gate must refuse a vehicle, but "track_entry" must record it with a warning.
func TestFullLot(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry", func(c *node.Config) { c.Spaces.Value = 2 })
		larry.mustExec("gate 1 enter A")
		larry.mustExec("gate 1 enter B")
		larry.mustFail("gate 1 enter C", lot.Full, `the lot is full: 2 of 2 spaces are taken; wait for a vehicle to leave, or add room with "set spaces N"`)
		out, remarks, err := larry.exec("track_entry C 1")
		if out != "ok   0 of 2 spaces free, over by 1\n" || remarks != "warning: the lot is over capacity by 1: 3 vehicles in 2 spaces\n" || err != nil {
			t.Errorf("track_entry on a full lot: %q, %q, %v", out, remarks, err)
		}
		checkEqual(t, "spaces", larry.mustExec("spaces"), "2 spaces: 3 taken, 0 free, over by 1\n")
		checkEqual(t, "spaces", larry.json().mustExec("spaces"), `{"total":2,"taken":3,"free":0,"over":1}`+"\n")
		if got := larry.mustExec("read --limit 0"); !strings.Contains(got, "   3 of 2 taken, over by 1\n") || !strings.HasSuffix(got, "\n and 3 more\n") {
			t.Errorf("read: %s", got)
		}
		out, remarks, err = larry.exec("set spaces 1")
		if out != "ok   spaces 1, for all nodes\n" ||
			remarks != "warning: the lot is over capacity by 2; parked vehicles can stay\n" || err != nil {
			t.Errorf("fewer spaces than vehicles: %q, %q, %v", out, remarks, err)
		}
		if _, remarks, _ = larry.exec("set gates 3"); remarks != "" {
			t.Errorf("set gates on a full lot: %q", remarks)
		}
		checkEqual(t, "an exit", larry.mustExec("gate 1 exit A"), "ok   0 of 1 spaces free, over by 1\n")
		for _, plate := range []string{"B", "C"} {
			larry.mustExec("gate 1 exit " + plate)
		}
		checkEqual(t, "spaces", larry.mustExec("spaces"), "1 space: 0 taken, 1 free\n")
	})
}

func TestNodesWithoutFaultsRefuseThem(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry", func(c *node.Config) { c.NoFaults = true })
		gary := l.start("gary")
		larry.mustFail("kill-node", lot.Refused, "larry was started with --no-faults")
		larry.mustFail("kill-node larry", lot.Refused, "larry was started with --no-faults")
		larry.mustFail("kill-node gary", lot.Refused, "larry was started with --no-faults")
		gary.mustExec("await members 2")
		gary.mustFail("kill-node larry", lot.Refused, "larry was started with --no-faults")
		for _, line := range []string{"partition larry", "partition bob", "isolate gary", "link larry>gary cut", "heal", "clock gary +5m", "clock larry +5m"} {
			larry.mustFail(line, lot.Refused, "larry was started with --no-faults")
		}
		for _, line := range []string{"partition larry", "isolate gary", "link larry<>gary drop 5%", "clock larry +5m"} {
			gary.mustFail(line, lot.Refused, "larry was started with --no-faults")
		}
		for _, a := range []*terminal{larry, gary} { // "faults" is read-only, so it's still allowed
			checkEqual(t, "faults", a.mustExec("faults"), "ok   there are no active faults\n")
		}
		checkEqual(t, "heal", gary.mustExec("heal"), "ok   there was nothing to heal\n")
	})
}

func TestKillNode(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		var gary *terminal
		larry := l.start("larry")
		gary = l.start("gary", func(c *node.Config) { c.Die = func() { gary.crash() } })
		larry.mustExec("await members 2")
		for _, line := range []string{"kill-node", "kill_node larry"} {
			out, _, err := larry.exec(line)
			if out != "ok   larry dies\n" || !errors.Is(err, ErrDie) {
				t.Errorf(`running %q on larry: got %q, %v; want "ok   larry dies\n", ErrDie`, line, out, err)
			}
		}
		checkEqual(t, "kill-node", larry.mustExec("kill-node gary"), "ok   gary was killed\n")
		larry.mustExec("await members 1 5s")
		larry.mustFail("kill-node gary", lot.Unreachable, `gary has failed; "members" lists the nodes`)
	})
}

func TestCancelledCommandsFailWithTheReason(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry")
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		var out strings.Builder
		err := larry.Exec(ctx, Parse("await members 9"), larry.opt, &out, &out)
		if err == nil || err.Error() != "interrupted" {
			t.Errorf(`await with a context that expires: got error %v, want "interrupted"`, err)
		}
		if out.Len() > 0 {
			t.Errorf("await with a context that expires printed %q, want no output", out.String())
		}

		leaving, leave := context.WithCancelCause(t.Context())
		time.AfterFunc(100*time.Millisecond, func() { leave(ErrLeaving) })
		err = larry.Exec(leaving, Parse("await members 9"), larry.opt, &out, &out)
		if lot.CodeOf(err) != lot.Unreachable || err.Error() != "interrupted: the node is leaving" {
			t.Errorf("while the node leaves: %v", err)
		}
	})
}

func TestGateAdmitsExactlyAsManyVehiclesAsSpaces(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		l.start("larry")
		gary := l.start("gary")
		admitted, full := 0, 0
		for i := range 110 {
			_, _, err := gary.exec(fmt.Sprintf("gate 1 enter CAR%d", i))
			switch {
			case err == nil:
				admitted++
			case lot.CodeOf(err) == lot.Full:
				full++
			default:
				t.Errorf("vehicle %d: %v", i, err)
			}
		}
		if admitted != 100 || full != 10 {
			t.Errorf("%d admitted and %d refused, want 100 and 10", admitted, full)
		}
		checkEqual(t, "spaces", gary.mustExec("spaces"), "100 spaces: 100 taken, 0 free\n")
	})
}
