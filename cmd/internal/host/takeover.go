package host

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"parking/cmd/internal/page"
	"parking/node/wait"
	"parking/repl/rundir"
)

const (
	// recordInterval is how often a node touches the record of an open page, and looks for other records that have gone
	// quiet. A takeover then beats the browser's first reconnect, which comes after 250 ms.
	recordInterval = 100 * time.Millisecond
	// quietAfter is how long a record must go untouched before other nodes check on its node.
	quietAfter = recordInterval * 3 / 2
	// reclaimPeriod is how long a starting node keeps trying to bind a port that a stand-in is about to close.
	reclaimPeriod = 3 * time.Second
)

// A pageRecord lets a live page fail over. It is stored in the runtime directory while a browser has the page open. If the
// serving node exits, another local node in the cluster becomes its stand-in: it serves the page on the same port with
// the same key, and the browsers reconnect on their own.
type pageRecord struct {
	rundir.ID                // the node that serves the page
	Port      netip.AddrPort `json:"port"`
	Key       string         `json:"key"`
	Tickets   []string       `json:"tickets,omitempty"` // tickets that browsers have redeemed
	IsStandIn bool           `json:"standIn"`           // the serving node took the page over from another
	touched   time.Time      // the file's modification time
}

func (r pageRecord) age() time.Duration { return time.Since(r.touched).Abs() } // the clock may have been set back

// A record's file name is the page's IP:PORT followed by recordSuffix.
const recordSuffix = ".page"

// A pageKeeper maintains the records of a node's pages, and takes over orphaned ones. See Node.listenPage for how it is
// wired up.
type pageKeeper struct {
	dir       string           // the runtime directory
	started   time.Time        // when this node started
	id        func() rundir.ID // this node's current ID
	newServer func(l net.Listener, key string) *PageServer
	log       *slog.Logger
}

func (k *pageKeeper) path(port netip.AddrPort) string {
	return filepath.Join(k.dir, port.String()+recordSuffix)
}

// scan returns the page records of all clusters.
func (k *pageKeeper) scan() (all []pageRecord) {
	files, _ := os.ReadDir(k.dir) // best effort
	for _, f := range files {
		if !strings.HasSuffix(f.Name(), recordSuffix) {
			continue
		}
		path := filepath.Join(k.dir, f.Name())
		if r, err := readRecord(path); err == nil && k.path(r.Port) == path {
			all = append(all, r)
		}
	}
	return all
}

// records returns this cluster's page records by address. It also deletes stale records of any cluster. A record is stale
// once its node has exited, if it has expired or no node that was running when it was last touched has survived.
func (k *pageKeeper) records() map[netip.AddrPort]pageRecord {
	all := k.scan()
	if len(all) == 0 {
		return nil
	}
	nodes, err := rundir.List(k.dir)
	if err != nil {
		return nil
	}
	found := make(map[netip.AddrPort]pageRecord)
	for _, r := range all {
		isSurvivor := func(n rundir.LiveNode) bool { return isSameCluster(n.ID, r.ID) && n.Started.Before(r.touched) }
		isOwner := func(n rundir.LiveNode) bool { return isSurvivor(n) && n.Name == r.Name }
		if slices.ContainsFunc(nodes, isOwner) {
			_ = os.Chtimes(k.path(r.Port), time.Time{}, time.Now()) // a paused node can't keep its record from expiring
		} else if r.age() > page.IdleTimeout || !slices.ContainsFunc(nodes, isSurvivor) {
			_ = os.Remove(k.path(r.Port))
			continue
		}
		if isSameCluster(k.id(), r.ID) {
			found[r.Port] = r
		}
	}
	return found
}

// readRecord rejects other users' files, because anyone who knows the key can control the cluster.
func readRecord(path string) (r pageRecord, err error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return r, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return r, err
	}
	if int(info.Sys().(*syscall.Stat_t).Uid) != os.Getuid() {
		return r, os.ErrPermission
	}
	r.touched = info.ModTime()
	err = json.NewDecoder(io.LimitReader(f, 4096)).Decode(&r)
	return r, err
}

// listen is like [ListenUI], but reclaims the port from a stand-in unless isDefault is set. If browsers still have an
// earlier node's page open on the port it gets, it returns that page's record so that this node can keep serving them.
func (k *pageKeeper) listen(ctx context.Context, at netip.AddrPort, isDefault bool) (l net.Listener, earlier pageRecord, err error) {
	records := k.records()
	// Include a record left by this node's previous process: a stand-in may hold the port without having rewritten it yet.
	standIns := slices.DeleteFunc(overlapping(records, at), func(r pageRecord) bool { return !r.IsStandIn && r.ID != k.id() })
	l, err = ListenUI(at, isDefault)
	deadline := time.Now().Add(reclaimPeriod)
	for errors.Is(err, errInUse) && len(standIns) > 0 && time.Now().Before(deadline) {
		for _, r := range standIns {
			_ = os.Remove(k.path(r.Port)) // tells the stand-in to close the port
		}
		if !wait.For(ctx, recordInterval) {
			break
		}
		l, err = ListenUI(at, isDefault)
	}
	if err != nil {
		return nil, earlier, err
	}
	for _, r := range overlapping(records, netip.MustParseAddrPort(l.Addr().String())) {
		if earlier.Key == "" {
			earlier = r
		}
		_ = os.Remove(k.path(r.Port)) // or a stand-in might later reopen an address that the user has given up
	}
	return l, earlier, nil
}

// overlapping returns the records whose addresses conflict with at, sorted by address. Go treats both 0.0.0.0 and [::] as
// the dual-stack wildcard, and reports either as [::].
func overlapping(records map[netip.AddrPort]pageRecord, at netip.AddrPort) (found []pageRecord) {
	ip := at.Addr().Unmap()
	for _, port := range slices.SortedStableFunc(maps.Keys(records), netip.AddrPort.Compare) {
		sharesIP := port.Addr() == ip || port.Addr().IsUnspecified() || ip.IsUnspecified()
		if port.Port() == at.Port() && sharesIP {
			found = append(found, records[port])
		}
	}
	return found
}

// takeOver makes this node the stand-in for any page whose node exits, until ctx is done. Whichever node binds the port
// first wins. It polls rather than waiting for a member to fail, because a node that is cut off or paused fails long
// before its process exits.
func (k *pageKeeper) takeOver(ctx context.Context) {
	var serving sync.WaitGroup
	defer serving.Wait()
	isQuiet := func(r pageRecord) bool { return r.age() > quietAfter }
	for wait.For(ctx, recordInterval) {
		if !slices.ContainsFunc(k.scan(), isQuiet) {
			continue // unlike records, scan doesn't lock the directory
		}
		for port, r := range k.records() {
			if r.touched.Before(k.started) {
				continue // the user may have restarted the page's node to give up this address
			}
			l, err := listenTCP(port)
			if err != nil {
				continue // the owner is still running, or another node won
			}
			if _, err := os.Stat(k.path(port)); err != nil { // a new node has reclaimed the port
				_ = l.Close()
				continue
			}
			k.log.Info("this node serves the live page of a node that has ended", "ui", port)
			p := k.newServer(l, r.Key)
			p.InheritTickets(r.Tickets)
			p.MarkUsed() // give the browsers time to reconnect
			serving.Go(func() { _ = k.serve(ctx, p, true) })
		}
	}
}

// serve serves p and maintains its record until ctx is done or maintainRecord returns.
func (k *pageKeeper) serve(ctx context.Context, p *PageServer, isStandIn bool) error {
	ctx, stop := context.WithCancel(ctx)
	var keeping sync.WaitGroup
	defer keeping.Wait()
	defer stop()
	keeping.Go(func() {
		defer stop()
		k.maintainRecord(ctx, p, isStandIn)
	})
	return p.Serve(ctx)
}

// maintainRecord keeps p's record on disk whenever a browser has the page open, until ctx is done. For a stand-in, it
// returns early once the last browser has gone, or a new node has deleted the record to reclaim the port.
func (k *pageKeeper) maintainRecord(ctx context.Context, p *PageServer, isStandIn bool) {
	r := pageRecord{Port: netip.MustParseAddrPort(p.Listener.Addr().String()), Key: p.Key(), IsStandIn: isStandIn}
	path := k.path(r.Port)
	for ctx.Err() == nil {
		opened := p.Opened()
		now := time.Now()
		if !p.IsUsed() {
			_ = os.Remove(path)
			if isStandIn {
				return
			}
			wait.Until(ctx, opened)
			continue
		}
		isWritten := r.ID == k.id()
		tickets := p.TakenTickets()
		isGone := false
		if isWritten {
			err := os.Chtimes(path, now, now)
			isGone = err != nil
		}
		if isGone && isStandIn {
			return
		}
		if !isWritten || isGone || !slices.Equal(r.Tickets, tickets) {
			r.ID = k.id()
			r.Tickets = tickets
			content, _ := json.Marshal(r)                      // cannot fail
			_ = rundir.ReplaceFile(path, path+".tmp", content) // best effort: only failover needs the record
		}
		wait.For(ctx, recordInterval)
	}
}
