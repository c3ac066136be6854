package audit

import (
	"cmp"
	"context"
	"maps"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"connectrpc.com/connect"
	"golang.org/x/sync/errgroup"

	"parking/lot"
	"parking/lot/wire"
	"parking/node/core/cluster"
	"parking/node/lab/history"
	"parking/node/lab/saved"
	"parking/node/lab/verdict"
	"parking/node/member"
)

// fetchStates returns the reports of all reachable members, by node name.
func (a *Auditor) fetchStates(
	ctx context.Context, req *wire.TestifyRequest, timeout time.Duration,
) map[string]*nodeReport {
	reports := make(map[string]*nodeReport)
	hasLeft := func(m cluster.Member) bool { return m.Status == member.Left && !m.Self }
	a.fetchReports(ctx, req, timeout, -1, hasLeft, func(name string, r *nodeReport) { reports[name] = r })
	return reports
}

// fetchReports requests a report from each member for which skip returns false. It calls use with each
// report, one call at a time. limit is the maximum number of parallel requests; -1 means no limit.
func (a *Auditor) fetchReports(ctx context.Context, req *wire.TestifyRequest, timeout time.Duration, limit int,
	skip func(cluster.Member) bool, use func(name string, r *nodeReport)) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var mu sync.Mutex
	var calls errgroup.Group
	calls.SetLimit(limit)
	// Call skip for all members before the first request, because skip may read data that the function use changes.
	for _, m := range slices.DeleteFunc(slices.Clone(a.View.All()), skip) {
		calls.Go(func() error {
			r, err := a.fetchReport(ctx, m, req)
			if err != nil {
				a.Log.Info("no report from a node", "node", m.Name, "history", req.GetHistory(), "err", err)
				return nil // ignore the error: a verdict is possible without this report
			}
			mu.Lock()
			defer mu.Unlock()
			use(m.Name, r)
			return nil
		})
	}
	_ = calls.Wait()
}

// fetchReport returns the report of one member. Injected faults do not affect the call.
func (a *Auditor) fetchReport(ctx context.Context, m cluster.Member, req *wire.TestifyRequest) (*nodeReport, error) {
	r := &nodeReport{}
	if m.Self {
		return r, a.Report(req, func(part *wire.Testimony) error { return r.add(m.Name, part) })
	}
	link := a.Direct.Link(m)
	defer link.Close()
	stream, err := link.Testify(ctx, connect.NewRequest(req))
	if err != nil {
		return nil, err
	}
	defer stream.Close()
	for stream.Receive() {
		if err := r.add(m.Name, stream.Msg()); err != nil {
			return nil, err
		}
	}
	if err := stream.Err(); err != nil {
		return nil, err
	}
	if !req.GetHistory() && r.Digest == "" {
		return nil, errMalformedReport
	}
	return r, nil
}

// addStoredHistories adds the histories of dead and unreachable processes from this host's archive. The archive may
// also have histories of other sessions. A history belongs to this session if it mentions a process that another
// history of this session mentions. addStoredHistories also notes in the evidence which processes belong to this host,
// and which of them still run.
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
	rest := slices.DeleteFunc(slices.Clone(stored), func(s history.Stored) bool {
		return slices.ContainsFunc(e.States, func(st verdict.NodeState) bool { return st.Host == s.Host })
	})
	addMentioned := func(s history.Stored) bool {
		segments := s.Segments()
		h, ok := history.Read(segments)
		if !ok {
			return false
		}
		for p := range mentionedBy(h) {
			if into.mentions[p] {
				into.add(s.Host, segments)
				return true
			}
		}
		return false
	}
	for { // an added history can show that more histories belong to this session
		before := len(rest)
		rest = slices.DeleteFunc(rest, addMentioned)
		if len(rest) == before {
			break
		}
	}
	for _, s := range stored {
		if s.Alive && into.mentions[s.Host] { // a process can run although no member regards it as alive
			e.Running[s.Host] = true
		}
	}
}

// mentionedBy returns the processes that a history mentions. The process that wrote the history is one of them.
func mentionedBy(h history.History) map[lot.Host]bool {
	all := map[lot.Host]bool{h.Host: true}
	for _, r := range h.Records.All() {
		namesProcess := r.Kind == history.Saw || r.Kind == history.Member
		// Users can load the same saved lot in two sessions. So the author of a saved entry does not show to which session a
		// history belongs.
		if namesProcess && !saved.IsAuthor(r.Host) {
			all[r.Host] = true
		}
	}
	return all
}

const (
	maxHistorySize = 256 << 20 // the maximum memory for the histories of one verdict, in bytes
	bytesPerChange = 165       // the memory that a verdict needs for each change, in bytes; measured with 300,000 changes
)

// historySet collects the histories for one verdict. If they need too much memory, it drops the
// oldest segments, and the verdict says which histories are incomplete.
type historySet struct {
	max      int // the maximum memory in bytes
	all      []history.History
	mentions map[lot.Host]bool // the processes that the histories mention, even in dropped segments
}

// newHistorySet returns an empty collection. Its histories may take at most half of the memory
// that the environment variable GOMEMLIMIT allows.
func newHistorySet() *historySet {
	limit := min(maxHistorySize, debug.SetMemoryLimit(-1)/2) // -1 only reads the limit
	return &historySet{max: int(limit), mentions: make(map[lot.Host]bool)}
}

// add adds the history of a process, unless its segments are invalid.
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

// size returns the estimated memory that all histories need.
func (hs *historySet) size() (sum int) {
	for _, h := range hs.all {
		sum += sizeOf(h)
	}
	return sum
}

// sizeOf returns the estimated memory that a history needs.
func sizeOf(h history.History) int {
	size := bytesPerChange * h.Records.Changes()
	for _, s := range h.Segments {
		size += len(s)
	}
	return size
}

// dropOldest drops one segment. Among the histories with two segments it chooses the largest, and drops the older
// segment. If all histories have only one segment, it drops the largest history.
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
