package exercise

import (
	"context"
	"maps"
	"slices"
	"strings"
)

// updatePauses advances r.now.paused past s. It can't see every way in which a pause ends; see forgetEndedPauses.
func (r *run) updatePauses(s step) {
	healsAll := s.is("heal") && len(s.Args) == 0
	maps.DeleteFunc(r.now.paused, func(name string, _ bool) bool {
		isResumed := s.is("resume", "heal", "restart") && slices.Contains(s.Args, name)
		return healsAll || isResumed || name == s.Node || !r.now.isRunning(name)
	})
	if s.is("pause") {
		r.now.paused[s.arg(0)] = true
	}
	if s.is("stop", "quit") && len(r.now.awake()) == 0 { // unlike a killed node, one that leaves resumes the others
		clear(r.now.paused)
	}
}

// forgetEndedPauses asks the nodes which pauses are still in force. A pause can expire, or end when its owner leaves.
func (r *run) forgetEndedPauses(ctx context.Context) {
	awake := r.now.awake()
	if len(r.now.paused) == 0 || len(awake) == 0 {
		return
	}
	faults := r.query(ctx, awake[0], "faults")
	if faults.Get("error").Exists() {
		return
	}
	maps.DeleteFunc(r.now.paused, func(name string, _ bool) bool {
		for _, what := range faults.Get("faults.#.what").Array() {
			if strings.HasPrefix(what.String()+" ", "pause "+name+" ") {
				return false
			}
		}
		return true
	})
}

// requireAwakeNode checks that the named node can answer: if it is paused, another node must be able to resume it.
func (r *run) requireAwakeNode(name string) error {
	if r.now.paused[name] && len(r.now.awake()) == 0 {
		return unsolved(`%s is paused, and no other node is left to resume it; use a network fault such as "isolate %[1]s" instead`, name)
	}
	return nil
}
