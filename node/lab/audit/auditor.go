// Package audit records what happens on a node, and reports it to other nodes. It also collects
// the reports of all nodes, and judges whether the cluster was consistent since its start.
package audit

import (
	"context"
	"log/slog"
	"runtime"
	"slices"
	"sync"
	"time"

	"connectrpc.com/connect"

	"parking/lot"
	"parking/lot/wire"
	"parking/lot/wire/wireconnect"
	"parking/node/core/cluster"
	"parking/node/core/replica"
	"parking/node/core/wait"
	"parking/node/lab/fault"
	"parking/node/lab/history"
	"parking/node/lab/story"
	"parking/node/lab/verdict"
)

const (
	convergenceTimeout = 6 * time.Second       // how long a verdict waits at most for all nodes to agree
	pollInterval       = 50 * time.Millisecond // the time between two checks whether all nodes agree
	stateTimeout       = time.Second           // how long nodes may take to report their states
	reportTimeout      = 30 * time.Second      // how long nodes may take to report all entries, or their histories
	// parallelHistories limits the number of histories that are in transfer at the same time,
	// because one history may take 32 MiB.
	parallelHistories = 2
)

// An Auditor records what happens on this node. From the records of all nodes, it can judge whether the cluster was
// consistent since its start.
type Auditor struct {
	Self   lot.Host
	Ready  func(context.Context) error
	Ledger *replica.Store
	Kind   string // the kind of ledger that the cluster runs
	Data   string // history.CreatedData or history.RecoveredData; empty if this node keeps the lot only in memory
	View   *cluster.View
	Direct fault.Direct
	// HasMajority reports whether this node has a replicated log, and belongs to the majority of its Raft group.
	HasMajority func() bool
	IsHindered  func() bool          // see history.Hindered
	Running     func() []lot.GateID  // the gates that run on this node
	Faults      func() []fault.Fault // the faults in force on this node
	History     *history.Log         // what has happened on this node; nil if nothing is recorded
	Archive     history.Archive      // the histories of all nodes on this host; nil if nothing is recorded
	Log         *slog.Logger

	inSync sync.Map // by lot.Host, the members for which the history needs no new record of history.InSync
}

// A Server answers other nodes that request a report from this node.
type Server struct {
	wireconnect.PeerHandler // answers all other calls
	Auditor                 *Auditor
}

// Testify sends this node's report to the caller.
func (s Server) Testify(_ context.Context, req *connect.Request[wire.TestifyRequest], stream *connect.ServerStream[wire.Testimony]) error {
	return s.Auditor.Report(req.Msg, stream.Send)
}

// Verdict judges whether the cluster was consistent since its start. It compares the states and histories of all nodes
// that it can reach, and the histories of nodes that have died on this host. If no fault is in force, it first gives
// the nodes a few seconds to agree.
func (a *Auditor) Verdict(ctx context.Context) (r verdict.Report, err error) {
	if err := a.Ready(ctx); err != nil {
		return r, err
	}
	defer runtime.GC() // otherwise the memory for the histories could stay in use for minutes
	e := verdict.Evidence{Ledger: a.Kind}
	e.Waited, e.Writing = a.awaitConvergence(ctx)
	e.HasMajority = a.HasMajority()
	if err := a.collect(ctx, &e); err != nil {
		return r, err
	}
	return verdict.Judge(e), nil
}

// Story returns a scripted session that repeats what has happened in the cluster.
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

// Past returns the histories of all processes in this session, and the processes that still run. To be fast, it reads
// the histories of this host from the archive, even if their processes run. It only asks nodes on other hosts.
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

// collect fills the evidence with the states and the histories of all nodes.
func (a *Auditor) collect(ctx context.Context, e *verdict.Evidence) error {
	// Fetch the states before the histories, so that the histories contain every change in the states.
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

// awaitConvergence waits until the states of all reachable nodes have the same digest, and each gate runs on one of them.
// It does not wait if a fault is in force. timedOut is true if the nodes did not agree in time. In this case, writing
// says whether the state of a node changed during the wait.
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

// isSettled reports whether awaitConvergence can stop waiting. It can stop if a fault is in force, or if the states of
// all nodes have the same digest, and the nodes together run as many gates as the lot has.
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
