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

	"parking/node/wait"
	"parking/repl/rundir"
)

const (
	// recordInterval is how often a node refreshes the record of an open page.
	recordInterval = 200 * time.Millisecond
	// takeoverPeriod is how long a node keeps trying to bind a port that another node is about to close.
	takeoverPeriod = 3 * time.Second
	// takeoverInterval is the delay between those attempts.
	takeoverInterval = 50 * time.Millisecond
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
}

// A record's file name is the page's IP:PORT followed by recordSuffix.
const recordSuffix = ".page"

// A pageKeeper maintains the records of a node's pages, and takes over orphaned ones. See Node.listenPage for how it is
// wired up.
type pageKeeper struct {
	dir       string           // the runtime directory
	id        func() rundir.ID // this node's current ID
	newServer func(l net.Listener, key string) *PageServer
	log       *slog.Logger
}

func (k *pageKeeper) path(port netip.AddrPort) string {
	return filepath.Join(k.dir, port.String()+recordSuffix)
}

// records returns this cluster's page records by address. It also deletes stale records of any cluster. A record is stale
// if none of its cluster's running nodes had started when it was last touched.
func (k *pageKeeper) records() map[netip.AddrPort]pageRecord {
	files, _ := os.ReadDir(k.dir) // best effort
	files = slices.DeleteFunc(files, func(f os.DirEntry) bool { return !strings.HasSuffix(f.Name(), recordSuffix) })
	if len(files) == 0 {
		return nil
	}
	nodes, err := rundir.List(k.dir)
	if err != nil {
		return nil
	}
	found := make(map[netip.AddrPort]pageRecord)
	own := k.id()
	for _, f := range files {
		path := filepath.Join(k.dir, f.Name())
		r, touched, err := readRecord(path)
		isSurvivor := func(n rundir.LiveNode) bool { return isSameCluster(n.ID, r.ID) && n.Started.Before(touched) }
		switch {
		case err != nil || k.path(r.Port) != path: // not one of our files
		case !slices.ContainsFunc(nodes, isSurvivor):
			_ = os.Remove(path)
		case isSameCluster(own, r.ID):
			found[r.Port] = r
		}
	}
	return found
}

// readRecord returns a record and its modification time. It rejects other users' files, because anyone who knows the key
// can control the cluster.
func readRecord(path string) (r pageRecord, touched time.Time, err error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return r, touched, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return r, touched, err
	}
	if int(info.Sys().(*syscall.Stat_t).Uid) != os.Getuid() {
		return r, touched, os.ErrPermission
	}
	err = json.NewDecoder(io.LimitReader(f, 4096)).Decode(&r)
	return r, info.ModTime(), err
}

// listen is like [ListenUI], but reclaims the port from a stand-in unless isDefault is set. If browsers still have an
// earlier node's page open on the port it gets, it returns that page's record so that this node can keep serving them.
func (k *pageKeeper) listen(ctx context.Context, at netip.AddrPort, isDefault bool) (l net.Listener, earlier pageRecord, err error) {
	records := k.records()
	// Include a record left by this node's previous process: a stand-in may hold the port without having rewritten it yet.
	standIns := slices.DeleteFunc(overlapping(records, at), func(r pageRecord) bool { return !r.IsStandIn && r.ID != k.id() })
	l, err = ListenUI(at, isDefault)
	deadline := time.Now().Add(takeoverPeriod)
	for errors.Is(err, errInUse) && len(standIns) > 0 && time.Now().Before(deadline) {
		for _, r := range standIns {
			_ = os.Remove(k.path(r.Port)) // tells the stand-in to close the port
		}
		if !wait.For(ctx, takeoverInterval) {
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

// takeOver runs until ctx is done. Each time the signal says that a member has failed or left, it tries to become the
// stand-in for every recorded page. Whichever node binds the port first wins.
func (k *pageKeeper) takeOver(ctx context.Context, ended *wait.Signal) {
	var serving sync.WaitGroup
	defer serving.Wait()
	next := ended.Next()
	for wait.Until(ctx, next) {
		next = ended.Next()
		records := k.records()
		// Keep trying, because a node may still hold its port when its peers see it leave.
		deadline := time.Now().Add(takeoverPeriod)
		for len(records) > 0 && time.Now().Before(deadline) && ctx.Err() == nil {
			for port, r := range records {
				l, err := listenTCP(port)
				if err != nil {
					continue // the owner is still running, or another node won
				}
				delete(records, port)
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
			wait.For(ctx, takeoverInterval)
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
