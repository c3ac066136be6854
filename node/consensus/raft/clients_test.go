package raft

import (
	"errors"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/anishathalye/porcupine"
)

// An operation is a client request, as recorded for the Porcupine linearizability checker. Its Input is a plate
// prefixed with + (enter), - (exit) or ? (read).
type operation = porcupine.Operation

// plateModel is the sequential specification for a single plate. Whether the lot is full depends on the other plates,
// so the model accepts "full" whenever the vehicle is absent.
var plateModel = porcupine.Model{
	Partition: func(history []operation) (parts [][]operation) {
		byPlate := make(map[string][]operation)
		for _, o := range history {
			plate := o.Input.(string)[1:]
			byPlate[plate] = append(byPlate[plate], o)
		}
		return slices.Collect(maps.Values(byPlate))
	},
	Init: func() any { return false },
	Step: func(in, input, output any) (bool, any) {
		isIn, command := in.(bool), input.(string)[0]
		switch output {
		case nil: // outcome unknown; assume success, since Porcupine can order a lost write last
			return true, command == '+'
		case "ok":
			return isIn == (command == '-'), command == '+'
		case "full":
			return command == '+' && !isIn, in
		case "in":
			return command == '+' && isIn, in
		case "out":
			return command == '-' && !isIn, in
		}
		return output == in, in // a read must report whether the vehicle is in the lot
	},
}

// client sends random requests to random processes, one at a time, until the given time.
func (w *world) client(id int, until time.Time) {
	all := w.living()
	if w.now.After(until) {
		return
	}
	if len(all) == 0 {
		w.after(100*time.Millisecond, func() { w.client(id, until) })
		return
	}
	p := all[w.rng.IntN(len(all))]
	o := operation{ClientId: id, Call: w.tick(), Return: math.MaxInt64}
	isDone := false
	finish := func(answer any, err error) {
		if isDone {
			return
		}
		isDone = true
		if err == nil {
			o.Output, o.Return = answer, w.tick()
		}
		if err == nil || errors.Is(err, ErrUnknown) && o.Input.(string)[0] != '?' {
			w.history = append(w.history, o)
		}
		w.after(time.Duration(w.rng.IntN(50))*time.Millisecond, func() { w.client(id, until) })
	}
	began := w.now
	w.after(6*time.Second, func() {
		if !isDone && !p.isDead && p.pauses == 0 && p.resumed.Before(began) {
			w.fail("%d does not answer", p.number)
		}
		finish(nil, ErrUnknown) // the request timed out, so its outcome is unknown
	})
	plate := strconv.Itoa(w.rng.IntN(8))
	if w.rng.IntN(3) == 0 {
		o.Input = "?" + plate
		w.step(p, Input{Reads: []*Read{{Answer: func(err error) { finish(p.state.plates[plate], err) }}}})
	} else {
		o.Input = string("+-"[w.rng.IntN(2)]) + plate
		w.step(p, Input{Writes: []*Write{{Command: []byte(o.Input.(string)), Answer: finish}}})
	}
}

// tick returns the next logical timestamp. Virtual time can't order calls and returns, because several may happen at
// the same instant.
func (w *world) tick() int64 {
	w.count++
	return int64(w.count)
}

// checkHistory fails the test unless the history is linearizable and includes at least the given number of answered requests.
func (w *world) checkHistory(wanted int) {
	w.t.Helper()
	answered := 0
	for _, o := range w.history {
		if o.Output != nil {
			answered++
		}
	}
	if answered < wanted {
		w.fail("only %d of %d requests were answered", answered, len(w.history))
	}
	if result := porcupine.CheckOperationsTimeout(plateModel, w.history, 20*time.Second); result != porcupine.Ok {
		writes := slices.DeleteFunc(slices.Clone(w.history), func(o operation) bool { return o.Input.(string)[0] == '?' })
		w.fail("checking that the clients' reads and writes are linearizable: got %v, want Ok; the writes alone are %v",
			result, porcupine.CheckOperationsTimeout(plateModel, writes, 20*time.Second))
	}
}
