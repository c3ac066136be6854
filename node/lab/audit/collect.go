package audit

import (
	"cmp"
	"context"
	"maps"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"parking/lot"
	"parking/lot/wire"
	"parking/node/core/cluster"
	"parking/node/core/peer"
	"parking/node/lab/history"
	"parking/node/lab/verdict"
	"parking/node/member"
	"parking/node/saved"
)

// fetchStates returns the reachable members' reports, keyed by node name.
func (a *Auditor) fetchStates(
	ctx context.Context, req *wire.TestifyRequest, timeout time.Duration,
) map[string]*nodeReport {
	reports := make(map[string]*nodeReport)
	hasLeft := func(m cluster.Member) bool { return m.Status == member.Left && !m.Self }
	a.fetchReports(ctx, req, timeout, -1, hasLeft, func(name string, r *nodeReport) { reports[name] = r })
	return reports
}

// fetchReports sends req to every member that isn't skipped, with at most limit requests in flight (-1 for no limit).
// It passes each successful report to use. Calls to use are serialized.
func (a *Auditor) fetchReports(ctx context.Context, req *wire.TestifyRequest, timeout time.Duration, limit int,
	skip func(cluster.Member) bool, use func(name string, r *nodeReport)) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var mu sync.Mutex
	var calls errgroup.Group
	calls.SetLimit(limit)
	// Filter before the first request, because skip may read what use writes.
	for _, m := range slices.DeleteFunc(slices.Clone(a.View.All()), skip) {
		calls.Go(func() error {
			r, err := a.fetchReport(ctx, m, req)
			if err != nil {
				a.Log.Info("no report from a node", "node", m.Name, "history", req.GetHistory(), "err", err)
				return nil // a verdict can cope with missing reports
			}
			mu.Lock()
			defer mu.Unlock()
			use(m.Name, r)
			return nil
		})
	}
	_ = calls.Wait()
}

// fetchReport bypasses injected faults, so that a verdict can see both sides of a partition.
func (a *Auditor) fetchReport(ctx context.Context, m cluster.Member, req *wire.TestifyRequest) (*nodeReport, error) {
	r := &nodeReport{}
	add := func(part *wire.Testimony) error { return r.add(m.Name, part) }
	if m.Self {
		return r, a.Report(req, add)
	}
	link := a.Direct.Link(m)
	defer link.Close()
	stream, err := link.Testify(ctx, req)
	if err != nil {
		return nil, err
	}
	if err := peer.Consume(stream, add); err != nil {
		return nil, err
	}
	if !req.GetHistory() && r.Digest == "" {
		return nil, errMalformedReport
	}
	return r, nil
}

// addStoredHistories adds the archived histories of processes that aren't in e.States, and updates e.Local and
// e.Running. It leaves out unrelated sessions.
func (a *Auditor) addStoredHistories(e *verdict.Evidence, into *historySet) {
	if a.Archive == nil {
		return
	}
	stored, err := a.Archive.Stored()
	if err != nil {
		a.Log.Warn("stored histories cannot be read", "err", err)
	}
	for _, s := range stored {
		e.Local[s.Host] = true
	}
	into.addRelated(slices.DeleteFunc(slices.Clone(stored), func(s history.Stored) bool {
		return slices.ContainsFunc(e.States, func(st verdict.NodeState) bool { return st.Host == s.Host })
	}))
	for _, s := range stored {
		if s.Alive && into.mentions[s.Host] { // even if no member considers it alive
			e.Running[s.Host] = true
		}
	}
}

// mentionedBy returns the processes that appear in h, including its writer.
func mentionedBy(h history.History) map[lot.Host]bool {
	all := map[lot.Host]bool{h.Host: true}
	for _, r := range h.Records.All() {
		namesProcess := r.Kind == history.Saw || r.Kind == history.Member
		// Synthetic authors would connect unrelated sessions that loaded the same file.
		if namesProcess && !saved.IsAuthor(r.Host) {
			all[r.Host] = true
		}
	}
	return all
}

const (
	maxHistorySize = 256 << 20 // memory budget for one verdict's histories
	bytesPerChange = 165       // the verdict's own overhead, measured with 300,000 changes
)

// A historySet collects histories within a memory budget. It drops old segments to fit, and the verdict then reports
// those histories as incomplete.
type historySet struct {
	max      int // budget in bytes
	all      []history.History
	mentions map[lot.Host]bool // processes mentioned so far, even in dropped segments
}

// newHistorySet returns an empty set whose budget is at most half of GOMEMLIMIT.
func newHistorySet() *historySet {
	limit := min(maxHistorySize, debug.SetMemoryLimit(-1)/2) // -1 queries the limit without changing it
	return &historySet{max: int(limit), mentions: make(map[lot.Host]bool)}
}

// add adds host's history. It ignores segments that are unreadable or belong to another process.
func (hs *historySet) add(host lot.Host, segments []string) {
	h, ok := history.Read(segments)
	if !ok || h.Host != host {
		return
	}
	maps.Copy(hs.mentions, mentionedBy(h))
	hs.all = append(hs.all, h)
	for hs.size() > hs.max {
		hs.dropOldest()
	}
}

// addRelated adds the histories that belong to the set's lot, and removes them from stored. A lot is the transitive
// closure of the histories that mention a process in common.
func (hs *historySet) addRelated(stored []history.Stored) (rest []history.Stored) {
	addMentioned := func(s history.Stored) bool {
		segments := s.Segments()
		h, ok := history.Read(segments)
		if !ok {
			return false
		}
		for p := range mentionedBy(h) {
			if hs.mentions[p] {
				hs.add(s.Host, segments)
				return true
			}
		}
		return false
	}
	for { // iterate to a fixed point: each added history can connect others
		before := len(stored)
		stored = slices.DeleteFunc(stored, addMentioned)
		if len(stored) == before {
			return stored
		}
	}
}

func (hs *historySet) size() (sum int) {
	for _, h := range hs.all {
		sum += sizeOf(h)
	}
	return sum
}

// sizeOf estimates the memory needed to check h.
func sizeOf(h history.History) int {
	size := bytesPerChange * h.Records.Changes()
	for _, s := range h.Segments {
		size += len(s)
	}
	return size
}

// dropOldest evicts the older segment of the largest two-segment history. If there is none, it evicts the largest
// history entirely.
func (hs *historySet) dropOldest() {
	slices.SortStableFunc(hs.all, func(a, b history.History) int {
		return cmp.Or(cmp.Compare(len(a.Segments), len(b.Segments)), cmp.Compare(sizeOf(a), sizeOf(b)))
	})
	last := len(hs.all) - 1
	rest := hs.all[last].Segments[1:]
	hs.all = hs.all[:last]
	if h, ok := history.Read(rest); ok {
		hs.all = append(hs.all, h)
	}
}
