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

	"parking/node/core/wait"
	"parking/node/discover"
)

const (
	// recordInterval is the interval at which a node checks the record of an open page.
	recordInterval = 200 * time.Millisecond
	// takeoverPeriod is how long a node tries to listen at a port that another node still uses, but is about to close.
	takeoverPeriod = 3 * time.Second
	// takeoverInterval is the interval between two such attempts.
	takeoverInterval = 50 * time.Millisecond
)

// A pageRecord is a file in the runtime directory. It exists while browsers show a page. If the node that serves the
// page ends, another node of the cluster on this host finds the record, and serves the page at the same port with the
// same key. So the browsers connect again by themselves.
type pageRecord struct {
	discover.ID                // the node that serves the page
	Port        netip.AddrPort `json:"port"`
	Key         string         `json:"key"`
	Tickets     []string       `json:"tickets,omitempty"` // those by which browsers have come in
	IsStandIn   bool           `json:"standIn"`           // this node has taken the page over from another one
}

// recordSuffix is the end of a record's file name, which begins with the port.
const recordSuffix = ".page"

// A pageKeeper keeps the records of the pages that a node serves, and takes over the pages of other nodes.
type pageKeeper struct {
	dir       string                                       // the runtime directory
	id        func() discover.ID                           // returns the present ID of this node
	newServer func(l net.Listener, key string) *PageServer // returns a server for the page of this node
	log       *slog.Logger
}

func (k *pageKeeper) path(port netip.AddrPort) string {
	return filepath.Join(k.dir, port.String()+recordSuffix)
}

// records returns the records of this cluster by their ports. It removes the records of clusters that have ended. A
// cluster has ended if all its present nodes started after a node last touched the record.
func (k *pageKeeper) records() map[netip.AddrPort]pageRecord {
	files, _ := os.ReadDir(k.dir) // after an error, the node finds no pages to take over
	files = slices.DeleteFunc(files, func(f os.DirEntry) bool { return !strings.HasSuffix(f.Name(), recordSuffix) })
	if len(files) == 0 {
		return nil
	}
	nodes, err := discover.List(k.dir)
	if err != nil {
		return nil
	}
	found := make(map[netip.AddrPort]pageRecord)
	own := k.id()
	for _, f := range files {
		path := filepath.Join(k.dir, f.Name())
		r, touched, err := readRecord(path)
		isSurvivor := func(n discover.LiveNode) bool { return isSameCluster(n.ID, r.ID) && n.Started.Before(touched) }
		switch {
		case err != nil || k.path(r.Port) != path: // another program has written this file
		case !slices.ContainsFunc(nodes, isSurvivor):
			_ = os.Remove(path)
		case isSameCluster(own, r.ID):
			found[r.Port] = r
		}
	}
	return found
}

// readRecord reads a record, and returns when a node last touched it. It accepts only a file of this user, because
// everybody who knows the key can control the cluster.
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

// listen listens for browsers, as ListenUI does. If browsers still show the page of an earlier node at this port, listen
// returns the record of that page, so that they go on with this one. If another node has taken the port over, it gives the
// port back.
func (k *pageKeeper) listen(ctx context.Context, at netip.AddrPort, isDefault bool) (l net.Listener, earlier pageRecord, err error) {
	records := k.records()
	// A record of this node's earlier process counts, too: its stand-in may have opened the port a moment ago.
	standIns := slices.DeleteFunc(overlapping(records, at), func(r pageRecord) bool { return !r.IsStandIn && r.ID != k.id() })
	l, err = ListenUI(at, isDefault)
	deadline := time.Now().Add(takeoverPeriod)
	for errors.Is(err, errInUse) && len(standIns) > 0 && time.Now().Before(deadline) {
		for _, r := range standIns {
			_ = os.Remove(k.path(r.Port)) // asks the other node to close the port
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
		_ = os.Remove(k.path(r.Port)) // otherwise a stand-in could later open an address that the user has given up
	}
	return l, earlier, nil
}

// overlapping returns the records whose listeners compete with a listener at the given address, sorted by address. Go
// listens on all addresses of IPv4 and IPv6 for both 0.0.0.0 and [::], and such a listener calls itself [::].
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

// takeOver serves the pages of other nodes on this host after these nodes have ended. It looks for such pages each time
// that it gets the signal ended.
func (k *pageKeeper) takeOver(ctx context.Context, ended *wait.Signal) {
	var serving sync.WaitGroup
	defer serving.Wait()
	next := ended.Next()
	for wait.Until(ctx, next) {
		next = ended.Next()
		records := k.records()
		// A node that leaves closes its port shortly after the other nodes have noticed this. So try several times.
		deadline := time.Now().Add(takeoverPeriod)
		for len(records) > 0 && time.Now().Before(deadline) && ctx.Err() == nil {
			for port, r := range records {
				l, err := listenTCP(port)
				if err != nil {
					continue // the node still runs, or another one was faster
				}
				delete(records, port)
				if _, err := os.Stat(k.path(port)); err != nil { // a new node needs the port
					_ = l.Close()
					continue
				}
				k.log.Info("this node serves the live page of a node that has ended", "ui", port)
				p := k.newServer(l, r.Key)
				p.InheritTickets(r.Tickets)
				p.MarkUsed() // the browsers need a moment to connect
				serving.Go(func() { _ = k.serve(ctx, p, true) })
			}
			wait.For(ctx, takeoverInterval)
		}
	}
}

// serve serves a page until ctx ends, and keeps its record. It also ends if maintainRecord does.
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

// maintainRecord keeps the record of a page while browsers show the page, until ctx ends. The record of a stand-in ends
// earlier if no browser shows the page any more, or if a new node has removed the record because it needs the port.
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
			content, _ := json.Marshal(r)                        // cannot fail
			_ = discover.ReplaceFile(path, path+".tmp", content) // without a record, the page works, but nobody takes it over
		}
		wait.For(ctx, recordInterval)
	}
}
