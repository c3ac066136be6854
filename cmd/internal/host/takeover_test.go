package host

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parking/cmd/internal/page"
	"parking/node/lab/watch"
	"parking/node/testkit"
	"parking/node/wait"
	"parking/repl/rundir"
	"parking/repl/settings"
)

type pageCluster struct {
	page.Cluster
	hub *watch.Hub
}

func (c pageCluster) Hub() *watch.Hub { return c.hub }

// A keeperTest simulates nodes that share a runtime directory, each with a pageKeeper.
type keeperTest struct {
	*testing.T
	dir string
}

func newKeeperTest(t *testing.T) keeperTest {
	t.Helper()
	return keeperTest{t, testkit.ShortDir(t)}
}

// start registers a fake node, which counts as running until the returned function is called.
func (t keeperTest) start(name, cluster string) (k *pageKeeper, end func()) {
	t.Helper()
	id := rundir.ID{Name: name, Cluster: cluster, Fingerprint: "0123456789abcdef"}
	r, err := rundir.ReserveName(t.dir, id)
	if err != nil {
		t.Fatal(err)
	}
	if err := r.Publish("127.0.0.1:1", 1); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Release() })
	return &pageKeeper{t.dir, time.Now(), func() rundir.ID { return id }, func(l net.Listener, key string) *PageServer {
		c := pageCluster{hub: &watch.Hub{Sources: func() []watch.Source { return nil }, Log: slog.New(slog.DiscardHandler)}}
		return newPageServer(l, netip.Addr{}, c, page.Info{Node: name}, key)
	}, slog.New(slog.DiscardHandler)}, func() { _ = r.Release() }
}

// reservedAt returns ip:port, with a port reserved for this test so that no other process takes it while nothing is
// listening.
func reservedAt(t testing.TB, ip string) string {
	t.Helper()
	return net.JoinHostPort(ip, strconv.Itoa(testkit.ReservePorts(t)))
}

// serve serves a page with the key "KEY" on a reserved port, and marks it as open in a browser.
func (t keeperTest) serve(k *pageKeeper) (p *PageServer, stop func()) {
	t.Helper()
	l, _, err := k.listen(t.Context(), netip.MustParseAddrPort(reservedAt(t, "127.0.0.1")), false)
	if err != nil {
		t.Fatal(err)
	}
	p = k.newServer(l, "KEY")
	p.MarkUsed()
	return p, t.run(func(ctx context.Context) { _ = k.serve(ctx, p, false) })
}

// run calls f in a goroutine. The returned function, which also runs at cleanup, cancels f's context and waits for f to
// return.
func (t keeperTest) run(f func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		f(ctx)
	}()
	stop = func() { cancel(); <-done }
	t.Cleanup(stop)
	return stop
}

// runTakeOver runs k.takeOver, and returns once k would take over the page at port, whose node must still be running.
func (t keeperTest) runTakeOver(k *pageKeeper, port netip.AddrPort) (stop func()) {
	t.Helper()
	stop = t.run(k.takeOver)
	testkit.Await(t, "the record is younger than the node", func() bool { return k.records()[port].touched.After(k.started) })
	return stop
}

// get requests path from the page at port, authenticating with "KEY".
func (t keeperTest) get(port netip.AddrPort, path string) (*http.Response, error) {
	r, err := http.NewRequestWithContext(t.Context(), "GET", "http://"+port.String()+"/ui/"+path, nil)
	if err != nil {
		return nil, err
	}
	return testkit.BearerClient("KEY").Do(r)
}

// serverAt returns the name of the node serving the page at port, or "" if there is none or it rejects the key.
func (t keeperTest) serverAt(port netip.AddrPort) string {
	answer, err := t.get(port, "info")
	if err != nil {
		return ""
	}
	defer answer.Body.Close()
	var info page.Info
	_ = json.NewDecoder(answer.Body).Decode(&info)
	return info.Node
}

func portOf(p *PageServer) netip.AddrPort { return netip.MustParseAddrPort(p.Listener.Addr().String()) }

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// When a node exits, another must take over its live page with the same port and key. If that stand-in exits too, a
// third must take over. The original node must get the port and key back when it restarts.
func TestPageMovesOn(t *testing.T) {
	k := newKeeperTest(t)
	larry, endLarry := k.start("larry", "parking")
	p, stop := k.serve(larry)
	port := portOf(p)
	testkit.Await(k, "larry has written a record", func() bool { return exists(larry.path(port)) })
	if info, err := os.Stat(larry.path(port)); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("other users can read the key: %v %v", info.Mode(), err)
	}
	stops := make(map[string]func())
	for _, name := range []string{"gary", "harry"} {
		// Start these nodes before larry exits. A page record counts as stale unless some running node started before
		// its last update.
		other, end := k.start(name, "parking")
		stopOther := k.runTakeOver(other, port)
		stops[name] = func() { stopOther(); end() }
	}
	stop()
	endLarry()
	for len(stops) > 0 {
		var server string
		testkit.Await(k, "another node serves the page", func() bool { server = k.serverAt(port); return stops[server] != nil })
		if len(stops) == 1 {
			break
		}
		testkit.Await(k, "it has written the record", func() bool { return larry.records()[port].Name == server })
		stops[server]()
		delete(stops, server)
	}
	again, _ := k.start("larry", "parking")
	testkit.Await(k, "the record says that the page has moved", func() bool { return again.records()[port].IsStandIn })
	l, earlier, err := again.listen(t.Context(), port, false)
	if err != nil || earlier.Key != "KEY" {
		t.Fatalf("the new process of larry gets the key %q: %v", earlier.Key, err)
	}
	_ = l.Close()
}

// A browser that got in with a single-use ticket must keep its access when another node takes over the page. Using the
// ticket a second time must still revoke that access.
func TestTicketsMoveWithPage(t *testing.T) {
	k := newKeeperTest(t)
	gary, _ := k.start("gary", "parking")
	larry, endLarry := k.start("larry", "parking")
	p, stop := k.serve(larry)
	port := portOf(p)
	testkit.Await(k, "larry has written a record", func() bool { return exists(larry.path(port)) })
	ticket, err := page.RequestTicket(t.Context(), p.Address())
	if err != nil {
		t.Fatal(err)
	}
	login, err := http.Get(ticket)
	if err != nil {
		t.Fatal(err)
	}
	defer login.Body.Close()
	browser := testkit.BearerClient(strings.TrimPrefix(login.Request.URL.Fragment, "key="))
	status := func(address string) int {
		answer, err := browser.Get(address)
		if err != nil {
			return 0
		}
		defer answer.Body.Close()
		return answer.StatusCode
	}
	testkit.Await(k, "the record has the ticket", func() bool { r, _ := readRecord(larry.path(port)); return len(r.Tickets) == 1 })
	k.runTakeOver(gary, port)
	stop()
	endLarry()
	testkit.Await(k, "gary serves the page", func() bool { return k.serverAt(port) == "gary" })
	info := "http://" + port.String() + "/ui/info"
	if got := []int{status(info), status(ticket), status(info)}; !slices.Equal(got, []int{200, 410, 403}) {
		t.Errorf("the pass, the ticket and the pass again get %v", got)
	}
}

// A user may restart a node to move its page off the network. The new process must not reopen the old address.
func TestNewNodeIgnoresEarlierOrphan(t *testing.T) {
	k := newKeeperTest(t)
	k.start("gary", "parking") // runs without a page, so the record isn't stale
	larry, endLarry := k.start("larry", "parking")
	old, stop := k.serve(larry)
	testkit.Await(k, "there is a record", func() bool { return larry.records()[portOf(old)].touched.After(larry.started) })
	stop()
	endLarry()
	larry, _ = k.start("larry", "parking")
	harry, endHarry := k.start("harry", "parking")
	later, stop := k.serve(harry)
	k.runTakeOver(larry, portOf(later))

	stop()
	endHarry()
	testkit.Await(k, "larry has taken over harry's page", func() bool { return k.serverAt(portOf(later)) == "larry" })

	if got := k.serverAt(portOf(old)); got != "" {
		t.Errorf("after larry restarted, %q serves its old address, want nobody", got)
	}
}

// A record that nobody has taken over must expire, so that its key never works again. A paused node doesn't touch its
// record either, but its page must survive for a later takeover.
func TestRecordExpiresOnlyAfterItsNodeExits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newKeeperTest(t)
		gary, _ := k.start("gary", "parking")
		larry, endLarry := k.start("larry", "parking")
		port := netip.MustParseAddrPort("127.0.0.1:4000")
		content, _ := json.Marshal(pageRecord{ID: larry.id(), Port: port, Key: "KEY"})
		time.Sleep(time.Second)
		if err := errors.Join(os.WriteFile(larry.path(port), content, 0o600), os.Chtimes(larry.path(port), time.Now(), time.Now())); err != nil {
			t.Fatal(err)
		}

		time.Sleep(2 * page.IdleTimeout)
		if got := gary.records()[port].Key; got != "KEY" {
			t.Fatalf("after a long pause of larry, gary found the key %q, want KEY", got)
		}

		endLarry()
		time.Sleep(page.IdleTimeout)
		if got := gary.records()[port].Key; got != "KEY" {
			t.Fatalf("%v after larry exited, gary found the key %q, want KEY", page.IdleTimeout, got)
		}

		time.Sleep(time.Second)
		if got := gary.records(); len(got) > 0 || exists(larry.path(port)) {
			t.Errorf("a second later, gary found %v (file exists: %v), want no record and no file", got, exists(larry.path(port)))
		}
	})
}

// standIn serves a page on ip as if k had taken it over. It returns once the page's record is visible to other nodes.
// The returned channel is closed when k gives up the port.
func (t keeperTest) standIn(k *pageKeeper, ip string) (port netip.AddrPort, ended <-chan struct{}) {
	t.Helper()
	l, err := net.Listen("tcp", reservedAt(t, ip))
	testkit.Needs(t, "the address "+ip, err)
	p, done := k.newServer(l, "KEY"), make(chan struct{})
	p.MarkUsed()
	t.run(func(ctx context.Context) { _ = k.serve(ctx, p, true); close(done) })
	// Touch the record. File timestamps are coarse, so it could otherwise seem to predate its node and be deleted as stale.
	testkit.Await(t, "the stand-in has written a record", func() bool { return os.Chtimes(k.path(portOf(p)), time.Now(), time.Now()) == nil })
	return portOf(p), done
}

// A restarted node must reclaim its page's port and key from the node that took over, even if its address is spelt
// differently or changes to or from a wildcard.
func TestNodeReturnsWithAnySpelling(t *testing.T) {
	for _, c := range []struct{ before, after string }{
		{"0.0.0.0", "0.0.0.0"}, {"0.0.0.0", "::"}, {"::", "0.0.0.0"}, {"0.0.0.0", "127.0.0.1"}, {"127.0.0.1", "0.0.0.0"},
		{"::1", "::1"}, {"::1", "0.0.0.0"}, {"127.0.0.1", "::ffff:127.0.0.1"},
	} {
		t.Run(c.before+" then "+c.after, func(t *testing.T) {
			k := newKeeperTest(t)
			gary, _ := k.start("gary", "parking")
			port, ended := k.standIn(gary, c.before)
			larry, _ := k.start("larry", "parking")
			l, earlier, err := larry.listen(t.Context(), netip.AddrPortFrom(netip.MustParseAddr(c.after), port.Port()), false)
			if err != nil {
				t.Fatal(err)
			}
			_ = l.Close()
			if earlier.Key != "KEY" {
				t.Fatalf("larry gets the key %q", earlier.Key)
			}
			<-ended
		})
	}
}

// A node that restarts on another address before its page is taken over must still recover the page's key, and delete
// the old failover record.
func TestNodeReturnsBeforeTakeover(t *testing.T) {
	k := newKeeperTest(t)
	gary, _ := k.start("gary", "parking")
	larry, _ := k.start("larry", "parking")
	l, err := net.Listen("tcp", reservedAt(t, "0.0.0.0"))
	if err != nil {
		t.Fatal(err)
	}
	p := larry.newServer(l, "KEY")
	p.MarkUsed()
	stop := k.run(func(ctx context.Context) { _ = larry.serve(ctx, p, false) })
	testkit.Await(k, "there is a record", func() bool { return gary.records()[portOf(p)].Key == "KEY" })
	stop()
	l, earlier, err := larry.listen(t.Context(), netip.AddrPortFrom(settings.Loopback, portOf(p).Port()), false)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if left := gary.records(); earlier.Key != "KEY" || len(left) > 0 {
		t.Errorf("larry gets the key %q, and leaves the records %v", earlier.Key, left)
	}
}

// A node that restarts immediately must reclaim its page's port, even if another node is midway through a takeover and
// has bound the port but not yet recorded that.
func TestNodeReturnsDuringTakeover(t *testing.T) {
	k := newKeeperTest(t)
	gary, _ := k.start("gary", "parking")
	larry, _ := k.start("larry", "parking")
	p, stop := k.serve(larry)
	testkit.Await(k, "there is a record", func() bool { return gary.records()[portOf(p)].Key == "KEY" })
	stop()
	standIn, err := net.Listen("tcp", portOf(p).String())
	if err != nil {
		t.Fatal(err)
	}
	k.run(func(ctx context.Context) {
		for exists(gary.path(portOf(p))) && wait.For(ctx, time.Millisecond) {
		}
		_ = standIn.Close() // as takeOver does once the record is gone
	})
	l, earlier, err := larry.listen(t.Context(), portOf(p), false)
	if err != nil || earlier.Key != "KEY" {
		t.Fatalf("larry gets the key %q: %v", earlier.Key, err)
	}
	_ = l.Close()
}

// A node that took over a page must keep it when a starting node asks for the same port, if their addresses don't
// conflict or the newcomer can't bind its address anyway.
func TestStandInStays(t *testing.T) {
	for _, c := range []struct{ standIn, node string }{{"0.0.0.0", "192.0.2.77"}, {"::1", "127.0.0.1"}} {
		t.Run(c.standIn, func(t *testing.T) {
			k := newKeeperTest(t)
			gary, _ := k.start("gary", "parking")
			port, _ := k.standIn(gary, c.standIn)
			larry, _ := k.start("larry", "parking")
			l, earlier, err := larry.listen(t.Context(), netip.AddrPortFrom(netip.MustParseAddr(c.node), port.Port()), false)
			if err == nil {
				_ = l.Close()
			}
			if earlier.Key != "" || !exists(gary.path(port)) {
				t.Errorf("a node at %s takes the page with the key %q: %v", c.node, earlier.Key, err)
			}
		})
	}
}

func TestPageOfLiveNodeStays(t *testing.T) {
	k := newKeeperTest(t)
	larry, _ := k.start("larry", "parking")
	p, _ := k.serve(larry)
	gary, _ := k.start("gary", "parking")
	testkit.Await(k, "gary finds the record", func() bool { return gary.records()[portOf(p)].Key == "KEY" })
	if _, _, err := gary.listen(t.Context(), portOf(p), false); err == nil || !strings.Contains(err.Error(), "in use") {
		t.Errorf("gary listens at the port of larry: %v", err)
	}
	if l, earlier, err := gary.listen(t.Context(), portOf(p), true); err != nil || earlier.Key != "" {
		t.Errorf("the next free port has the key %q: %v", earlier.Key, err)
	} else {
		_ = l.Close()
	}
	if name := k.serverAt(portOf(p)); name != "larry" {
		t.Errorf("the page of larry is served by %q", name)
	}
}

// A node must ignore another cluster's failover records, and must not delete a record just because another program
// holds the page's port. Once a whole cluster has stopped, the next node to start must delete its leftover records.
func TestOtherRecords(t *testing.T) {
	k := newKeeperTest(t)
	old, endOld := k.start("old", "parking")
	p, stop := k.serve(old)
	port := portOf(p)
	testkit.Await(k, "there is a record", func() bool { return exists(old.path(port)) })
	stop()
	stranger, _ := k.start("larry", "another")
	if got := stranger.records(); len(got) > 0 {
		t.Errorf("a node of another cluster finds %v", got)
	}
	heir, endHeir := k.start("heir", "parking")
	if got := heir.records(); got[port].Key != "KEY" {
		t.Errorf("while a node of the cluster runs, its records are %v", got)
	}
	program, err := net.Listen("tcp", port.String())
	if err != nil {
		t.Fatal(err)
	}
	defer program.Close()
	if _, _, err := heir.listen(t.Context(), port, false); err == nil || !exists(old.path(port)) {
		t.Errorf("the port of another program: %v", err)
	}
	endHeir()
	endOld()
	larry, _ := k.start("larry", "parking")
	if got := larry.records(); len(got) > 0 || exists(old.path(port)) {
		t.Errorf("after the end of the cluster, there are still records: %v", got)
	}
}

// A page must have no failover record until a browser opens it, so that unused pages aren't taken over. A node that
// took over a page must release the port if no browser has it open.
func TestUnusedPagesEnd(t *testing.T) {
	k := newKeeperTest(t)
	larry, _ := k.start("larry", "parking")
	l, _, err := larry.listen(t.Context(), netip.MustParseAddrPort(reservedAt(t, "127.0.0.1")), false)
	if err != nil {
		t.Fatal(err)
	}
	p := larry.newServer(l, "KEY")
	if err := larry.serve(t.Context(), p, true); err != nil || exists(larry.path(portOf(p))) {
		t.Errorf("a stand-in without a browser ends with %v", err)
	}
	testkit.Await(k, "the port is free again", func() bool {
		l, err = net.Listen("tcp", portOf(p).String())
		return err == nil
	})
	p = larry.newServer(l, "KEY")
	k.run(func(ctx context.Context) { _ = larry.serve(ctx, p, false) })
	testkit.Await(k, "larry serves the page", func() bool { return k.serverAt(portOf(p)) == "larry" })
	if exists(larry.path(portOf(p))) {
		t.Error("there is a record, although no browser shows the page")
	}
	answer, err := k.get(portOf(p), "events")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	testkit.Await(k, "a browser shows the page, so there is a record", func() bool { return exists(larry.path(portOf(p))) })
}
