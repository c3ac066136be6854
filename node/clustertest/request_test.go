package clustertest

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"parking/lot"
	"parking/lot/crdt"
)

// A request records one user operation: its input, its response, and the node's view of the plate before and after.
type request struct {
	node       *testNode
	plate      lot.Plate
	out        bool
	gate       lot.GateID
	byGate     bool // the request went through a gate, which may run on another node
	exclusive  bool // the plate enters at most once in the whole run
	acks       int  // requested number of acknowledgements
	begin, end time.Time

	before, after []crdt.Trace
	versions      [2]crdt.Version // the node's version vector before and after the request
	gateCounts    [2]int          // the number of gates before and after the request
	wasFull       bool            // the lot was full on some node during the request
	answered      bool            // false if the node crashed or the request timed out
	err           error
	dots          []crdt.Dot // if accepted, the changes that this request may have made
	lost          bool       // every node that had the request's change has lost it
}

func (x *request) accepted() bool { return x.answered && x.err == nil }

// refused reports whether x definitely had no effect.
func (x *request) refused() bool {
	return x.answered && x.err != nil && !errors.Is(x.err, lot.Unknown)
}

// trimmedDots returns the possible dots of an accepted exit that was trimmed from the log before checkSuccess saw it.
// These are the changes that x's node made during the request or, if x used a gate, made or received.
func (x *request) trimmedDots() (dots []crdt.Dot) {
	if !x.accepted() || !x.out || len(x.dots) > 0 {
		return nil
	}
	for replica, seqs := range x.versions[1].Seen() {
		if !x.byGate && replica.Node() != x.node.Name() {
			continue
		}
		for seq := x.versions[0].Max(replica) + 1; seq <= seqs.Last(); seq++ {
			d := crdt.Dot{Replica: replica, Seq: seq}
			if x.versions[1].Contains(d) && !x.versions[0].Contains(d) {
				dots = append(dots, d)
			}
		}
	}
	return dots
}

// code returns the response's error code, or "" on success.
func (x *request) code() lot.Code {
	switch {
	case !x.answered:
		return lot.Unknown
	case x.err != nil:
		return lot.CodeOf(x.err)
	}
	return ""
}

func (x *request) String() string {
	verb := "enter"
	if x.out {
		verb = "exit"
	}
	if !x.byGate {
		verb = "track_" + verb
	}
	answer := "not answered"
	switch {
	case x.accepted():
		answer = "ok"
	case x.answered:
		answer = x.err.Error()
	}
	if x.acks > 0 {
		verb += fmt.Sprint(" ack ", x.acks)
	}
	begin, end := x.begin.Format("04:05.000"), x.end.Format("04:05.000")
	s := fmt.Sprintf("%s %s gate %d at %s (%v to %v): %s", verb, x.plate, x.gate, x.node.Name(), begin, end, answer)
	if len(x.dots) > 0 {
		s += fmt.Sprint(" ", x.dots)
	}
	if x.lost {
		s += " (lost with its node)"
	}
	return s
}

func liveDots(all []crdt.Trace) (dots []crdt.Dot) {
	for _, t := range all {
		if t.Live {
			dots = append(dots, t.Dot)
		}
	}
	return dots
}

// couldRemove reports whether x could have removed the entry d, which was requested at time asked.
func (x *request) couldRemove(d crdt.Dot, asked time.Time) bool {
	switch {
	case !x.out || x.refused():
		return false
	case !x.accepted():
		return true
	case x.end.Before(asked):
		return false
	case x.byGate:
		return true
	}
	return slices.ContainsFunc(slices.Concat(x.before, x.after), func(t crdt.Trace) bool { return t.Dot == d && t.Seen })
}
