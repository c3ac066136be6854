package raft

import (
	"math/rand/v2"
	"slices"
	"time"
)

// A network configures message delivery. Delays are random, so messages can be reordered.
type network struct {
	delay     time.Duration // maximum latency
	least     time.Duration // minimum latency
	loss, dup float64       // probability that a message is lost, or duplicated
	cut       map[[2]int]int
	isLost    func(from *proc, f Frame) bool // optional; reports whether to drop f
}

// randomNetwork returns a reliable network half the time, and otherwise one that delays, loses and duplicates messages.
func randomNetwork(r *rand.Rand) network {
	n := network{delay: time.Millisecond, cut: make(map[[2]int]int)}
	if r.IntN(2) == 0 {
		n.delay = time.Duration(1+r.IntN(30)) * time.Millisecond
		n.loss, n.dup = 0.1*r.Float64(), 0.1*r.Float64()
	}
	return n
}

func (w *world) isCut(from, to *proc) bool { return w.network.cut[[2]int{from.number, to.number}] > 0 }

func (w *world) send(from *proc, f Frame) {
	data := f.Encode()
	i := slices.IndexFunc(w.procs, func(o *proc) bool { return o.id == f.To && (!o.isDead || o.disk == nil) })
	if i < 0 || w.rng.Float64() < w.network.loss || w.network.isLost != nil && w.network.isLost(from, f) {
		return
	}
	to := w.procs[i]
	arrive := func() {
		f := f
		if err := f.Decode(data); err != nil {
			w.t.Fatal(err)
		}
		if !to.isDead && !w.isCut(from, to) {
			w.step(to, Input{Frames: []Frame{f}})
		}
	}
	for range 1 + int(w.rng.Float64()+w.network.dup) {
		w.after(max(200*time.Microsecond, w.network.least)+time.Duration(w.rng.Int64N(int64(w.network.delay-w.network.least))), arrive)
	}
}

func (w *world) kill(p *proc) {
	w.logf("%d dies", p.number)
	p.isDead = true
	news := Input{Lost: []ID{p.id}}
	if p.disk == nil {
		news.Ended = news.Lost
	}
	for _, o := range w.living() {
		w.after(time.Millisecond, func() { w.step(o, news) })
	}
}

func (w *world) leave(p *proc) {
	w.logf("%d leaves", p.number)
	p.isEnding = true
	w.step(p, Input{IsLeaving: true})
	w.after(time.Second, func() { w.kill(p) })
}

// pause freezes p for d, like SIGSTOP. Its inputs queue up until it resumes.
func (w *world) pause(p *proc, d time.Duration) {
	w.logf("%d pauses for %v", p.number, d)
	p.pauses++
	p.pausedAt = w.now
	w.after(d, func() {
		if p.pauses--; p.pauses > 0 {
			return
		}
		p.resumed = w.now
		for _, in := range p.missed {
			w.step(p, in)
		}
		p.missed = nil
		w.step(p, Input{})
	})
}

// isolate cuts p's inbound links, outbound links or both for d.
func (w *world) isolate(p *proc, d time.Duration, to, from bool) {
	w.logf("%d is isolated for %v: to %v, from %v", p.number, d, to, from)
	change := func(by int) {
		for number := range 100 {
			if to {
				w.network.cut[[2]int{number, p.number}] += by
			}
			if from {
				w.network.cut[[2]int{p.number, number}] += by
			}
		}
	}
	change(1)
	w.after(d, func() { change(-1) })
}

// disturb injects a random fault, which may overlap with earlier ones.
func (w *world) disturb() {
	all := w.living()
	p, d := all[w.rng.IntN(len(all))], time.Duration(w.rng.IntN(4000))*time.Millisecond
	switch kind := w.rng.IntN(6); {
	case kind == 0:
		w.pause(p, d)
	case kind < 4:
		w.isolate(p, d, kind != 1, kind != 2)
	case !w.isWhole(): // skip the fault, since losing another process could cost the quorum
	case kind == 4:
		w.kill(p)
		w.start()
	default:
		w.leave(p)
		w.start()
	}
}

// isWhole reports whether it is safe to kill a voter: there are at least three voters, all of which are alive and agree
// on the configuration.
func (w *world) isWhole() bool {
	all := w.living()
	latest := slices.MaxFunc(all, func(a, b *proc) int { return int(a.applied) - int(b.applied) })
	for _, id := range latest.conf.voters {
		if !slices.ContainsFunc(all, func(p *proc) bool {
			return p.id == id && !p.isEnding && p.hashVoters() == latest.hashVoters()
		}) {
			return false
		}
	}
	return len(latest.conf.voters) >= fewVoters && !latest.conf.isJoint()
}
