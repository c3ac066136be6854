package exercise

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tidwall/gjson"

	"parking/node/wait"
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
	if faults := r.query(ctx, awake[0], "faults"); !faults.Get("error").Exists() {
		maps.DeleteFunc(r.now.paused, func(name string, _ bool) bool { return !listsPause(faults, name) })
	}
}

// forgetExpiredPauses calls forgetEndedPauses once a timed pause may be over. Asking sooner would use up the pause, because
// "faults" is slow while a node is paused.
func (r *run) forgetExpiredPauses(ctx context.Context) {
	for name := range r.now.paused {
		pause := r.steps[r.lastStep(func(s step) bool { return s.is("pause") && s.arg(0) == name })]
		duration, err := time.ParseDuration(pause.arg(1))
		if err == nil && time.Since(pause.began) >= duration {
			r.forgetEndedPauses(ctx)
			return
		}
	}
}

// awaitSelfPause waits until a node that paused itself has stopped. It answers first, so the next steps would race
// against the pause.
func (r *run) awaitSelfPause(ctx context.Context, name string) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second) // a short pause may be over before it is seen
	defer cancel()
	for wait.For(ctx, 20*time.Millisecond) {
		if listsPause(r.query(ctx, r.now.firstUnpaused(), "faults"), name) {
			return
		}
	}
}

// listsPause reports whether the JSON output of "faults" has a pause of the named node. Only its description tells a
// pause in a browser tab from an isolation.
func listsPause(faults gjson.Result, name string) bool {
	return slices.ContainsFunc(faults.Get("faults.#.what").Array(), func(what gjson.Result) bool {
		return strings.HasPrefix(what.String()+" ", "pause "+name+" ")
	})
}

// requireAwakeNode checks that the named node can answer: if it is paused, another node must be able to resume it.
func (r *run) requireAwakeNode(name string) error {
	if r.now.paused[name] && len(r.now.awake()) == 0 {
		return unsolved("%s is paused, and no other node is left to resume it; remove the pause, and rely on a network fault", name)
	}
	return nil
}
