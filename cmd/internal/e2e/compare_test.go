package e2e

import (
	"context"
	"os/exec"
	"strings"
	"testing"

	"parking/node/testkit"
)

// compareSession runs "parking compare" on a session, and returns its output with single spaces between the words.
func compareSession(t *testing.T, session string, flags ...string) (out string, exitCode int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 4*testkit.Patience)
	defer cancel()
	compare := exec.CommandContext(ctx, parking, append([]string{"compare", sessionFile(t, session)}, flags...)...)
	compare.Dir = t.TempDir()
	compare.Env = testkit.Env(t, "TMPDIR="+testkit.ShortDir(t), "PARKING_ACK=1") // a node's setting, which must add no column
	text, _ := compare.CombinedOutput()
	return strings.Join(strings.Fields(string(text)), " "), compare.ProcessState.ExitCode()
}

func TestCompareCountsTheWholeRun(t *testing.T) {
	testkit.NeedsLong(t, "plays each session under both ledgers")
	t.Parallel()
	const (
		start     = "start ann ben cay --spaces 2\nann> await members 3\n"
		withDisks = "start ann ben cay --data disks\nann> await members 3\n"
		enterTwo  = "ann> track_entry ONE 1\nann> track_entry TWO 1\nann> await converged\n"
		killAll   = "kill ann\nkill ben\nkill cay\n"
	)
	for name, c := range map[string]struct {
		session string
		flags   []string
		want    []string
	}{
		"all nodes start again": {
			session: start + enterTwo + "ann> set spaces 1\n" + killAll + start + "ann> track_entry THREE 1\n",
			want:    []string{"in or out 3 3 confirmed changes that were lost 3 3", "at the peak 1 1"},
		},
		"all nodes are dead": {
			session: start + enterTwo + killAll,
			want:    []string{"in or out 2 2 confirmed changes that were lost 2 2"},
		},
		"the disks have the lot": {
			session: withDisks + enterTwo + killAll,
			want:    []string{"in or out 2 2 confirmed changes that were lost 0 0"},
		},
		"the nodes start over on other disks": {
			session: withDisks + enterTwo + killAll + "start ann ben cay --data others\n",
			want:    []string{"confirmed changes that were lost 2 2"},
		},
		"the cluster has another name": {
			session: "start ann ben cay --cluster east\nann> await members 3\n" + enterTwo,
			want:    []string{"in or out 2 2"},
		},
		"the owner of all gates stays paused": {
			session: "start ann\nstart ben cay\nben> await members 3\nben> pause ann\nben> await members 2\nben> await gates\n",
			want:    []string{"on two nodes at once 0s 0s"},
		},
		"a node is killed just after the peak": {
			session: start + enterTwo + "ann> isolate cay\ncay> track_entry THREE 1\nann> track_entry FOUR 1\nkill cay\n",
			want:    []string{"at the peak 2 0"},
		},
		"loaded vehicles take spaces": {
			session: start + enterTwo + "ann> save lot.json\n" + killAll + start +
				"ann> load lot.json\nann> track_exit ONE\nann> track_entry THREE 1\nann> track_entry FOUR 1\n",
			want: []string{"requests refused 0 1", "at the peak 1 0"},
		},
		"an isolated node confirms an entry and dies": {
			session: start + "ann> isolate cay\ncay> track_entry GONE 1\nkill cay\n",
			flags:   []string{"--ack", "1"},
			want:    []string{"crdt raft crdt --ack 1 vehicles let in or out 1 0 0 confirmed changes that were lost 1 0 0"},
		},
		"the leader dies before its followers learn of the commit": {
			session: "start ann\nstart ben cay\nann> await members 3\n" +
				"ann> link ann>ben delay 100ms\nann> link ann>cay delay 100ms\nann> link ben<>cay cut\nann> track_entry LAST 1\nkill ann\n",
			want: []string{"in or out 1 1 confirmed changes that were lost 1 0"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			out, exitCode := compareSession(t, c.session, c.flags...)
			for _, want := range c.want {
				if exitCode != 0 || !strings.Contains(out, want) {
					t.Errorf("parking compare exited with %d and printed\n%s\nwant 0 and %q", exitCode, out, want)
				}
			}
		})
	}
}

func TestCompareRefusesUselessAck(t *testing.T) {
	t.Parallel()
	for flags, want := range map[string]string{
		"--ack 0":      "--ack must be from 1 to",
		"--ack 999":    "--ack must be from 1 to",
		"--ack 1 --ui": "--ack and --ui can't be combined",
	} {
		if out, exitCode := compareSession(t, "start ann\n", strings.Fields(flags)...); exitCode != 2 || !strings.Contains(out, want) {
			t.Errorf("parking compare %s exited with %d and printed %q, want 2 and %q", flags, exitCode, out, want)
		}
	}
}

func TestDemoNamesChosenLedger(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		session string
		flags   []string
		want    bool
	}{
		"chosen by the flag":    {"start ann\n", []string{"--ledger", "raft"}, true},
		"the default":           {"start ann\n", nil, false},
		"chosen by the session": {"start ann --ledger crdt\n", []string{"--ledger", "raft"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			out := startDemo(t, append(c.flags, sessionFile(t, c.session))...).awaitExit(t, 0)
			if got := strings.Contains(out, "playing with --ledger"); got != c.want {
				t.Errorf("parking demo %v printed %q; naming the ledger: got %v, want %v", c.flags, out, got, c.want)
			}
		})
	}
}
