package audit

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"parking/lot"
	"parking/node/core/replica"
	"parking/node/event"
	"parking/node/lab/history"
	"parking/node/member"
	"parking/node/saved"
)

// A machine's archive can hold histories from unrelated runs of a cluster. A verdict must use only the current run's
// histories, including those of processes that no live node remembers.
func TestStoredHistoriesOfSession(t *testing.T) {
	inSession(t, 2, func(t *testing.T, s *session) {
		host := func(name string) lot.Host { return lot.Host{Node: name, Incarnation: 1} }
		// write stores a history in which the named process has seen each of the known hosts.
		write := func(name string, isAlive bool, known ...lot.Host) {
			log, err := history.NewLog(s.archive, host(name), replica.DefaultLedger)
			if err != nil {
				t.Fatal(err)
			}
			for i, h := range known {
				if i%2 == 0 {
					log.Add(history.Record{Kind: history.Member, Host: h, Text: "alive"})
				} else {
					log.Add(history.Record{Kind: history.Saw, Host: h, First: 1, Last: 2})
				}
				log.Add(history.Record{Kind: history.GateStarted, Gate: 1})
			}
			if !isAlive {
				_ = log.Close()
			}
		}
		loaded := saved.Author("moe", "test")
		s.nodes[0].bus.Applied.Emit(event.Applied{Changes: []lot.Change{{ChangeID: lot.ChangeID{Host: loaded, Seq: 1}, Kind: lot.Entered}}})
		want := []lot.Host{s.nodes[0].Self, s.nodes[1].Self, loaded}
		for i := range 11 { // each process knows only the next, and the last knows n1
			next := host(fmt.Sprintf("chain-%02d", i+1))
			if i == 10 {
				next = s.nodes[0].Self
			}
			name := fmt.Sprintf("chain-%02d", i)
			write(name, false, loaded, next)
			want = append(want, host(name))
		}
		write("mute", false, host("chain-00"), host("still-alive"))
		want = append(want, host("mute"))
		write("still-alive", true)
		want = append(want, host("still-alive"))
		write("stranger-1", false, host("stranger-2"), loaded) // another run, which loaded the same saved lot
		write("stranger-2", false, host("stranger-1"), host("stranger-3"))
		write("stranger-3", true)
		slices.SortFunc(want, lot.Host.Compare)
		for range 2 {
			e := s.nodes[0].evidence()
			var got []lot.Host
			for _, h := range e.Histories {
				got = append(got, h.Host)
			}
			if !slices.Equal(got, want) {
				t.Errorf("the verdict uses the histories of %v, want %v", got, want)
			}
			if len(e.Running) != 3 || !e.Running[host("still-alive")] {
				t.Errorf("%v run, want both nodes and still-alive", e.Running)
			}
			for _, name := range []string{"chain-00", "mute", "still-alive"} {
				if !e.Local[host(name)] {
					t.Errorf("%s ran on another computer", name)
				}
			}
		}
		r, err := s.nodes[0].Verdict(t.Context())
		if err != nil || !slices.Equal(r.Unreached, []string{"still-alive"}) {
			t.Errorf("the verdict could not reach %v, %v", r.Unreached, err)
		}
	})
}

// Under Raft, the survivors may commit a process's last requests after it dies. A verdict must add those changes to the
// dead process's history and to no other. With the CRDT ledger, it must add nothing.
func TestHistoryOfDeadProcessIsCompleted(t *testing.T) {
	for _, kind := range []string{"raft", replica.DefaultLedger} {
		synctest.Test(t, func(t *testing.T) {
			s := newSession(t, kind, 4)
			defer s.close()
			dead, judge := s.nodes[3], s.nodes[0]
			s.enter(dead, "A")
			s.exchange()
			history := dead.History
			_ = history.Close()
			before := dead.Ledger.OwnChanges()
			s.enter(dead, "B") // the history is closed, so it misses this entry and the exit
			s.exit(dead, "A")
			s.exchange()
			dead.cutOff()
			time.Sleep(time.Second) // wait out the keep-alive that hides a new member's failure
			s.setStatus("n4", member.Failed)
			want := before
			if kind != replica.DefaultLedger {
				want += 2
			}
			for range 2 {
				e := judge.evidence()
				if len(e.Histories) != 4 {
					t.Errorf("%s: the evidence has %d histories, want 4", kind, len(e.Histories))
				}
				for _, h := range e.Histories {
					n := s.nodes[h.Host.Incarnation-1]
					if n != dead && uint64(h.Records.Changes()) != n.Ledger.OwnChanges() {
						t.Errorf("%s: the history of %s has %d changes, want %d", kind, h.Host.Node, h.Records.Changes(), n.Ledger.OwnChanges())
					}
					if n == dead {
						checkCompleted(t, h, want)
					}
				}
			}
		})
	}
}

// A verdict must not add changes to a history that is damaged or truncated, or whose process is still running.
func TestOtherHistoriesAreNotCompleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSession(t, "raft", 1)
		defer s.close()
		n := s.nodes[0]
		recorded, ok := history.Read(n.History.Segments())
		if !ok {
			t.Fatal("the history cannot be read")
		}
		s.enter(n, "A") // the history read above is missing this change
		for _, c := range []struct {
			running, damaged bool
			missing, added   int
		}{{added: 1}, {running: true}, {damaged: true}, {missing: 1}, {running: true, missing: 1}} {
			h := recorded
			h.Damaged, h.Missing = c.damaged, c.missing
			all := n.completeHistories([]history.History{h}, nil, map[lot.Host]bool{n.Self: c.running})
			if got := all[0].Records.Changes() - recorded.Records.Changes(); got != c.added {
				t.Errorf("a history with %+v got %d more changes", c, got)
			}
		}
	})
}

// checkCompleted fails the test unless h holds the changes numbered 1 to last. An exit that the verdict added must be
// dated h.LastSeen.
func checkCompleted(t *testing.T, h history.History, last uint64) {
	t.Helper()
	next := uint64(1)
	var latest history.Record
	for _, r := range h.Records.All() {
		if r.Kind.IsChange() {
			if r.First != next || r.Real.After(h.LastSeen) {
				t.Errorf("the record %+v follows change %d", r, next-1)
			}
			next, latest = r.First+1, *r
		}
	}
	if next != last+1 {
		t.Errorf("the history of the dead process has %d changes, want %d", next-1, last)
	}
	if last <= 3 || latest.Kind != history.Exited {
		return
	}
	if latest.Plate != "A" {
		t.Errorf("the dead process's last change is the exit of %q, want \"A\"", latest.Plate)
	}
	if latest.Gate != 11 {
		t.Errorf("the dead process's last change is an exit at gate %d, want gate 11", latest.Gate)
	}
	if want := h.LastSeen.Truncate(time.Microsecond); !latest.Real.Equal(want) {
		t.Errorf("the dead process's last change is dated %v, want %v, when the process was last seen", latest.Real, want)
	}
}

// A failingArchive can't create segments. Its Stored method returns an error along with the histories.
type failingArchive struct{ history.Archive }

func (a failingArchive) Begin(lot.Host, uint64) (history.Segment, error) {
	return nil, errors.New("test: no space left")
}

func (a failingArchive) Stored() ([]history.Stored, error) {
	all, _ := a.Archive.Stored()
	return all, errors.New("test: a file cannot be read")
}

// A node must keep working without a history if its archive is broken or absent. Verdicts must use whichever histories
// are readable.
func TestArchiveFails(t *testing.T) {
	inSession(t, 3, func(t *testing.T, s *session) {
		s.nodes[2].leave()
		s.setStatus("n3", member.Left)
		for _, archive := range []history.Archive{failingArchive{s.archive}, nil} {
			n := s.nodes[1]
			n.Archive, n.History = archive, nil
			n.OpenHistory(event.NewBus(n.Self))
			n.Run(t.Context()) // returns immediately, with no history to write
			if n.History != nil {
				t.Error("the node has a history")
			}
			want := 2 // histories: n1's, plus n3's from the archive
			if archive == nil {
				want = 1
			}
			if e := n.evidence(); len(e.States) != 2 || len(e.Histories) != want {
				t.Errorf("with the archive %T, the evidence has %d states and %d histories, want 2 and %d", archive, len(e.States), len(e.Histories), want)
			}
			if e := s.nodes[0].evidence(); len(e.States) != 2 || len(e.Histories) != 2 {
				t.Errorf("the other node has %d states and %d histories, want 2 and 2", len(e.States), len(e.Histories))
			}
			n.Close()
		}
	})
}

// A running node must write heartbeats to its history, so that a verdict can tell when it was last alive.
func TestHeartbeats(t *testing.T) {
	inSession(t, 1, func(t *testing.T, s *session) {
		n := s.nodes[0]
		archive := history.NewDir(t.TempDir(), "another")
		n.Archive = archive
		n.OpenHistory(event.NewBus(n.Self))
		stored, err := archive.Stored() // read the files, as another process would
		if err != nil || len(stored) != 1 {
			t.Fatalf("stored %v, %v", stored, err)
		}
		for range 3 {
			ctx, stop := context.WithTimeout(t.Context(), 2*time.Second)
			n.Run(ctx)
			stop()
			h, _ := history.Read(stored[0].Segments())
			if age := time.Since(h.LastSeen); age > 2*heartbeatInterval || age < 0 {
				t.Errorf("the latest heartbeat was %v ago", age)
			}
		}
		n.Close()
	})
}
