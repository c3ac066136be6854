// Package audit gathers the evidence that package verdict checks.
//
// Every node has an [Auditor], which writes the node's events to its history (recorder.go) and serves that history and
// the node's state to peers (report.go). For a verdict, one node fetches these from all members, bypassing injected
// faults, and adds the histories of exited processes on its host (collect.go). It then reconstructs the changes that no
// process recorded (complete.go). [Measure] reads the same histories from outside the nodes.
//
// Start with [Auditor.Verdict] in auditor.go.
package audit

import (
	"context"
	"log/slog"
	"runtime"
	"slices"
	"sync"
	"time"

	"parking/lot"
	"parking/lot/wire"
	"parking/lot/wire/wireconnect"
	"parking/node/core/cluster"
	"parking/node/core/replica"
	"parking/node/lab/fault"
	"parking/node/lab/history"
	"parking/node/lab/story"
	"parking/node/lab/verdict"
	"parking/node/wait"
)

const (
	convergenceTimeout = 6 * time.Second       // how long a verdict waits for the cluster to settle
	pollInterval       = 50 * time.Millisecond // how often it checks meanwhile
	stateTimeout       = time.Second           // for one poll, or for Past
	reportTimeout      = 30 * time.Second      // for fetching all full states, or all histories
	// parallelHistories limits concurrent history transfers, since each can take 32 MiB.
	parallelHistories = 2
)

// An Auditor records this node's history and collects evidence from the cluster. See node.Node.attachLab for how a node
// wires it up.
type Auditor struct {
	Self   lot.Host
	Ready  func(context.Context) error
	Ledger *replica.Store
	Kind   string // "crdt" or "raft"
	Data   string // history.CreatedData or history.RecoveredData; empty without a data directory
	View   *cluster.View
	Direct fault.Direct
	// HasMajority reports whether this node is part of a Raft quorum. It is always false for the CRDT ledger.
	HasMajority func() bool
	IsHindered  func() bool          // reports whether this node is degraded; see [history.Hindered]
	Running     func() []lot.GateID  // returns the local gates
	Faults      func() []fault.Fault // returns the faults active on this node
	Links       *fault.Table         // its link faults; unlike Faults, safe to read in a bus listener
	History     *history.Log         // set by OpenHistory; nil if recording is off or failed to start
	Archive     history.Archive      // shared by this host's nodes; nil turns recording off
	Log         *slog.Logger

	inSync  sync.Map   // set of lot.Host whose history.InSync record is still current
	shapeMu sync.Mutex // keeps the records of concurrent faults and heals apart
}

// A Server adds the Testify RPC to a peer handler.
type Server struct {
	wireconnect.PeerHandler // handles all other RPCs
	Auditor                 *Auditor
}

// Testify streams this node's state or history; see [Auditor.Report].
func (s Server) Testify(_ context.Context, req *wire.TestifyRequest, stream wireconnect.PeerTestifyServerStream) error {
	return s.Auditor.Report(req, stream.Send)
}

// Verdict checks whether the ledger has kept its promises since the cluster started. The evidence comes from all
// reachable nodes and from this host's archive. Unless a fault is active, Verdict first waits a few seconds for
// convergence.
func (a *Auditor) Verdict(ctx context.Context) (r verdict.Report, err error) {
	if err := a.Ready(ctx); err != nil {
		return r, err
	}
	defer runtime.GC() // the histories are large, and the next collection could be minutes away
	e := verdict.Evidence{Ledger: a.Kind}
	e.Waited, e.Writing = a.awaitConvergence(ctx)
	e.HasMajority = a.HasMajority()
	if err := a.collect(ctx, &e); err != nil {
		return r, err
	}
	return verdict.Judge(e), nil
}

// Story returns a session script that replays the cluster's history.
func (a *Auditor) Story(ctx context.Context) (string, error) {
	if err := a.Ready(ctx); err != nil {
		return "", err
	}
	var e verdict.Evidence
	if err := a.collect(ctx, &e); err != nil {
		return "", err
	}
	return story.Write(e.Histories, e.Running)
}

// Past returns the session's histories and the set of running processes. For speed, it prefers this host's archive even
// for running processes, and fetches only the histories that it doesn't find there.
func (a *Auditor) Past(ctx context.Context) ([]history.History, map[lot.Host]bool) {
	e := verdict.Evidence{Running: make(map[lot.Host]bool), Local: make(map[lot.Host]bool)}
	histories := newHistorySet()
	histories.mentions[a.Self] = true
	a.addStoredHistories(&e, histories)
	hosts := make(map[string]lot.Host)
	for _, m := range a.View.All() {
		hosts[m.Name] = m.Host()
	}
	isStored := func(m cluster.Member) bool {
		return slices.ContainsFunc(histories.all, func(h history.History) bool { return h.Host == m.Host() })
	}
	add := func(name string, r *nodeReport) {
		histories.add(hosts[name], r.segments())
		e.Running[hosts[name]] = true
	}
	a.fetchReports(ctx, &wire.TestifyRequest{History: true}, stateTimeout, parallelHistories, isStored, add)
	return a.completeHistories(histories.all, nil, e.Running), e.Running
}

func (a *Auditor) collect(ctx context.Context, e *verdict.Evidence) error {
	// Fetch the states first, so that the histories cover every change in them.
	e.Requested = time.Now()
	states := a.fetchStates(ctx, &wire.TestifyRequest{Live: true}, reportTimeout)
	histories := newHistorySet()
	unreached := func(m cluster.Member) bool { return states[m.Name] == nil }
	add := func(name string, r *nodeReport) { histories.add(states[name].Host, r.segments()) }
	a.fetchReports(ctx, &wire.TestifyRequest{History: true}, reportTimeout, parallelHistories, unreached, add)
	if err := ctx.Err(); err != nil {
		return err
	}
	e.Now = time.Now()
	e.Running = make(map[lot.Host]bool)
	e.Local = map[lot.Host]bool{a.Self: true}
	for _, m := range a.View.All() {
		if s := states[m.Name]; s != nil {
			e.States = append(e.States, s.NodeState)
			e.Running[s.Host] = true
			for _, l := range s.liveHosts {
				e.Running[l] = true
			}
		}
	}
	a.addStoredHistories(e, histories)
	e.Histories = a.completeHistories(histories.all, e.States, e.Running)
	return nil
}

// awaitConvergence polls the reachable nodes until isSettled holds. If it times out or ctx is done, writing reports
// whether any node's state differs from the first poll.
func (a *Auditor) awaitConvergence(ctx context.Context) (timedOut, writing bool) {
	end := time.Now().Add(convergenceTimeout)
	var first map[string]*nodeReport
	for {
		now := a.fetchStates(ctx, &wire.TestifyRequest{}, stateTimeout)
		if first == nil {
			first = now
		}
		if isSettled(now) {
			return false, false
		}
		if time.Now().After(end) || !wait.For(ctx, pollInterval) {
			for name, r := range now {
				if first[name] == nil || first[name].Digest != r.Digest {
					writing = true
				}
			}
			return true, writing
		}
	}
}

// isSettled reports whether there is no point in waiting: either a fault is active, or all digests match and the right
// number of gates is running.
func isSettled(reports map[string]*nodeReport) bool {
	digests := make(map[string]bool)
	gates, running := 0, 0
	for _, r := range reports {
		if len(r.Faults) > 0 {
			return true
		}
		digests[r.Digest] = true
		gates = r.Gates
		running += len(r.Running)
	}
	return len(digests) < 2 && running == gates
}
