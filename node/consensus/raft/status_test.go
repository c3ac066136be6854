package raft

import (
	"slices"
	"testing"
	"time"
)

func commandsIn(batches []Batch) (all []string) {
	for _, b := range batches {
		for _, command := range b.Commands {
			all = append(all, string(command))
		}
	}
	return all
}

// An isolated leader's status must show its write as uncommitted and, once the partition heals, as replaced. The other
// members' statuses must show how they voted in electing the new leader.
func TestStatus(t *testing.T) {
	w := newWorld(t, 1)
	for range 3 {
		w.start()
	}
	w.runUntil(2*time.Second, "three voters", func() bool {
		return !slices.ContainsFunc(w.procs, func(p *proc) bool { return len(p.conf.voters) != 3 || p.leader == 0 })
	})
	i := slices.IndexFunc(w.procs, func(p *proc) bool { return p.leader == p.id })
	old, others := w.procs[i], slices.Delete(slices.Clone(w.procs), i, i+1)
	term := old.status().Term

	w.isolate(old, 3*time.Second, true, true)
	w.step(old, Input{Writes: []*Write{{Command: []byte("+lonely"), Answer: func(any, error) {}}}})
	if got := commandsIn(old.status().Uncommitted()); !slices.Equal(got, []string{"+lonely"}) {
		t.Errorf("the isolated leader has the uncommitted commands %q", got)
	}
	w.runUntil(2*time.Second, "another leader", func() bool { return others[0].leader != old.id && others[0].leader != 0 })
	w.run(10 * time.Millisecond) // until the last vote has arrived
	for j, p := range others {
		s, rival := p.status(), others[1-j].id
		if s.Term <= term || s.Vote != s.Leader {
			t.Errorf("%d voted for %x in term %d, but %x leads", p.number, s.Vote, s.Term, s.Leader)
		}
		if want := s.Leader == s.Self.ID; slices.Equal(s.Votes, []ID{rival}) != want {
			t.Errorf("%d has the votes of %x", p.number, s.Votes)
		}
	}
	w.runUntil(5*time.Second, "equal logs", func() bool { return old.leader == others[0].leader })
	w.runUntil(time.Second, "a log without the lonely command", func() bool { return len(old.status().Uncommitted()) == 0 })
	for range 3 { // later appends must not clear Replaced
		if old.state.plates["lonely"] || !slices.Contains(commandsIn(old.status().Replaced()), "+lonely") {
			t.Error("the new leader has not replaced the command of the isolated one")
		}
		w.enter(old, "1")
	}
}
