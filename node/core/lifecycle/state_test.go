package lifecycle_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	. "parking/node/core/lifecycle"
)

func TestState(t *testing.T) {
	enter := func(p Phase, reason string) func(State) State {
		return func(s State) State { return s.Enter(p, reason) }
	}
	solve := func(p Phase) func(State) State {
		return func(s State) State { return s.Solve(p) }
	}
	join, ready := enter(Joining, "joining"), enter(Ready, "")
	leave, end := enter(Leaving, "leaving"), enter(Ended, "")
	sync, outdated := enter(Syncing, "catching up from gary"), enter(Outdated, "old cookie")
	conflict, isolate := enter(Conflicted, "name taken"), enter(Isolated, "nobody answers")
	for _, c := range []struct {
		what   string
		steps  []func(State) State
		phase  Phase
		reason string
	}{
		{"new", nil, Starting, "starting"},
		{"joins", []func(State) State{join}, Joining, "joining"},
		{"has another reason", []func(State) State{join, enter(Joining, "looking for others")}, Joining, "looking for others"},
		{"is ready", []func(State) State{join, ready}, Ready, ""},
		{"skips joining", []func(State) State{ready}, Ready, ""},
		{"never goes back", []func(State) State{join, ready, join}, Ready, ""},
		{"a problem while joining", []func(State) State{join, isolate}, Joining, "joining"},
		{"that problem later", []func(State) State{join, isolate, ready}, Isolated, "nobody answers"},
		{"solved", []func(State) State{join, isolate, ready, solve(Isolated)}, Ready, ""},
		{"solved before it was ready", []func(State) State{join, isolate, solve(Isolated), ready}, Ready, ""},
		{"several problems", []func(State) State{ready, isolate, conflict, outdated, sync}, Syncing, "catching up from gary"},
		{"one of them solved", []func(State) State{ready, isolate, conflict, outdated, sync, solve(Syncing)}, Outdated, "old cookie"},
		{"solved twice", []func(State) State{ready, sync, solve(Syncing), solve(Syncing)}, Ready, ""},
		{"leaves", []func(State) State{ready, leave}, Leaving, "leaving"},
		{"leaves with a problem", []func(State) State{ready, sync, leave}, Leaving, "leaving"},
		{"leaves while it joins", []func(State) State{join, leave, ready}, Leaving, "leaving"},
		{"has left", []func(State) State{ready, leave, end}, Ended, "leaving"},
		{"fails", []func(State) State{ready, end}, Ended, "ended"},
		{"does not start", []func(State) State{join, end}, Ended, "joining"},
	} {
		var s State
		for _, step := range c.steps {
			s = step(s)
		}
		if s.Phase() != c.phase || s.Reason() != c.reason {
			t.Errorf("%s: phase %d, %q, want %d, %q", c.what, s.Phase(), s.Reason(), c.phase, c.reason)
		}
	}
}

func TestAwait(t *testing.T) {
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()

	l := New("larry")
	if err := l.Await(cancelled); !errors.Is(err, context.Canceled) {
		t.Errorf("before the node is ready: %v", err)
	}
	time.AfterFunc(time.Millisecond, func() { l.Enter(Ready, "") })
	if err := l.Await(t.Context()); err != nil {
		t.Error(err)
	}
	if err := l.Await(cancelled); err != nil || l.Since(Ready).IsZero() {
		t.Errorf("once the node is ready: %v", err)
	}

	l, busy := New("larry"), errors.New("the port is taken")
	l.End(busy)
	if err := l.Await(t.Context()); !errors.Is(err, busy) || !errors.Is(l.Err(), busy) || l.IsReady() {
		t.Errorf("a node that did not start: %v", err)
	}
}

// When a ready node runs into a problem, State must report the problem and its reason. Solve must make the node ready
// again, even if the problem recurs.
func TestProblemsReturn(t *testing.T) {
	l := New("larry")
	if l.Enter(Starting, "") || !l.Enter(Joining, "joining") || l.Enter(Joining, "joining") || !l.Enter(Ready, "") {
		t.Error("Enter does not report the changes of the state")
	}
	for range 3 {
		for problem := Syncing; problem < Ready; problem++ {
			if !l.Enter(problem, "a problem") || l.State().Phase() != problem || l.State().Reason() != "a problem" {
				t.Errorf("with problem %d, the state is %+v", problem, l.State())
			}
			l.Solve(problem)
			if l.State().Phase() != Ready || l.State().Reason() != "" || !l.IsReady() {
				t.Errorf("without problem %d, the state is %+v", problem, l.State())
			}
		}
	}
	if err := l.Err(); err != nil {
		t.Errorf("while the node runs, it has the error %v", err)
	}
	l.End(nil)
	<-l.Done()
	if l.State().Phase() != Ended || l.State().Reason() != "ended" || l.Err() != nil {
		t.Errorf("after the end, the state is %+v, and the error %v", l.State(), l.Err())
	}
	l = New("larry")
	l.End(nil)
	if err := l.Await(t.Context()); err == nil || !strings.Contains(err.Error(), "larry was stopped") {
		t.Errorf("a node that was stopped while it started: %v", err)
	}
}
