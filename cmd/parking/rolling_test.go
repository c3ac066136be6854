package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"parking/lot"
	"parking/node/testkit"
	"parking/repl"
	"parking/repl/attach"
	"parking/repl/rundir"
)

// A rolling restart under load must not lose an acknowledged change. A leaving node must stop reporting ready before
// its gates move, and its replacement must not report ready until it has caught up.
func TestRollingRestart(t *testing.T) {
	h := newHost(t)
	names := []string{"larry", "gary", "harry"}
	services, readiness := make(map[string]*service), make(map[string]func() (string, time.Time))
	for _, name := range names {
		services[name] = h.serve(name, "--ack", "1", "--spaces", "100000").awaitReady()
		readiness[name] = services[name].watchReadiness()
	}
	h.run("attach", "larry", "-c", "await members 3", "-c", "rebalance", "-c", "await gates 3 nodes")

	ctx, stop := context.WithCancel(t.Context())
	var load sync.WaitGroup
	acked := make([]plateList, len(names))
	for i, name := range names {
		load.Go(func() { h.recordVehicles(ctx, name, &acked[i]) })
	}
	all := func() (plates []string) {
		for i := range acked {
			plates = append(plates, acked[i].plates()...)
		}
		return plates
	}
	for _, name := range names {
		s := services[name]
		begin := time.Now()
		s.terminate()
		gone := time.Since(begin)
		got, ready := readiness[name]()
		if got != "ok, leaving" {
			t.Errorf("while %s left, /readyz answered: %s", name, got)
		}
		if moved := h.gatesMovedAt(services, name+" left"); ready.After(moved) {
			t.Errorf("%s was ready at %v, after its gates had moved at %v", name, ready, moved)
		}
		if !strings.Contains(s.Log.String(), `"msg":"left"`) {
			t.Errorf("%s did not log that it left", name)
		}
		for _, other := range names {
			if other != name {
				services[other].expectProbe("/readyz", 200, "ok")
			}
		}
		begin = time.Now()
		before := all()
		services[name] = h.serve(name, "--ack", "1")
		readiness[name] = services[name].watchReadiness()
		services[name].awaitReady()
		if missing := h.missingPlates(name, before); len(missing) > 0 {
			t.Errorf("%s is ready without the acknowledged vehicles %v", name, missing)
		}
		t.Logf("%s ended %v after TERM, and was ready %v after its start", name, gone, time.Since(begin))
		h.run("attach", name, "-c", "await members 3", "-c", "rebalance", "-c", "await gates 3 nodes")
	}
	stop()
	load.Wait()
	h.run("attach", "larry", "-c", "await converged 20s")
	for _, name := range names {
		if got, _ := readiness[name](); !regexp.MustCompile(`^((starting|joining|catching up from [a-z ]+|meeting [a-z ]+), )*ok$`).MatchString(got) {
			t.Errorf("after the restart of %s, /readyz answered: %s", name, got)
		}
	}

	total := len(all())
	for _, name := range names {
		if missing := h.missingPlates(name, all()); len(missing) > 0 {
			t.Errorf("%s lacks the acknowledged vehicles %v", name, missing)
		}
	}
	if total < 100 {
		t.Errorf("the nodes have acknowledged only %d changes", total)
	}
	var report struct {
		Outcome string
		Checks  []struct{ Name, Word, Text string }
	}
	if err := json.Unmarshal([]byte(h.run("attach", "larry", "--format", "json", "-c", "verdict")), &report); err != nil {
		t.Fatal(err)
	}
	if report.Outcome != "kept" {
		t.Errorf("the verdict is %+v", report)
	}
	for _, c := range report.Checks {
		if c.Name == "gates" { // only log gate downtime, since the virtual-time tests check it
			t.Logf("%d acknowledged changes; gates %s: %s", total, c.Word, c.Text)
		}
	}
}

// recordVehicles enters vehicles at the named node until ctx is done, alternating between "track_entry" and "gate", and
// reconnecting after restarts. It adds acknowledged plates to acked.
func (h *testHost) recordVehicles(ctx context.Context, name string, acked *plateList) {
	dir := filepath.Join(h.dir, "run")
	for n := 0; ctx.Err() == nil; {
		c, err := h.dial(ctx, dir, name)
		if err != nil {
			select {
			case <-ctx.Done():
			case <-time.After(10 * time.Millisecond):
			}
			continue
		}
		for ctx.Err() == nil {
			n++
			plate := fmt.Sprintf("%s %d", strings.ToUpper(name), n)
			line := fmt.Sprintf("track_entry %q %d", plate, 1+n%4)
			if n%2 == 0 {
				line = fmt.Sprintf("gate %d enter %q", 1+n/2%4, plate)
			}
			var out bytes.Buffer
			err := c.Exec(context.WithoutCancel(ctx), repl.Parse(line), repl.Options{Format: repl.Table}, &out, io.Discard)
			if err == nil {
				acked.add(plate)
			}
			if errors.Is(err, repl.ErrGone) || errors.Is(err, repl.ErrLeaving) {
				break
			}
			if lot.CodeOf(err) == lot.Full {
				h.t.Errorf("running %q on %s: got %v, want the lot to have room for the whole test", line, name, err)
			}
		}
		c.Close()
	}
}

type plateList struct {
	mu  sync.Mutex
	all []string
}

func (w *plateList) add(plate string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.all = append(w.all, plate)
}

func (w *plateList) plates() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.all)
}

// gatesMovedAt waits for any of the services to log that gates moved for the given reason, such as "larry left", and
// returns the time of the earliest such record.
func (h *testHost) gatesMovedAt(services map[string]*service, why string) (first time.Time) {
	h.t.Helper()
	for late := time.Now().Add(testkit.Patience); first.IsZero(); time.Sleep(5 * time.Millisecond) {
		for _, s := range services {
			for _, r := range s.parseLog(s.Log.String()) {
				if r["owner"] == nil || !strings.Contains(fmt.Sprint(r["msg"]), "("+why+")") {
					continue
				}
				at, err := time.Parse(time.RFC3339Nano, fmt.Sprint(r["time"]))
				if err != nil {
					h.t.Fatal(err)
				}
				if first.IsZero() || at.Before(first) {
					first = at
				}
			}
		}
		if time.Now().After(late) {
			h.t.Fatalf("no log says that gates moved because %s", why)
		}
	}
	return first
}

func (h *testHost) missingPlates(name string, plates []string) (missing []string) {
	h.t.Helper()
	var doc struct{ Vehicles []struct{ Plate string } }
	if err := json.Unmarshal([]byte(h.run("attach", name, "--format", "json", "-c", "read")), &doc); err != nil {
		h.t.Fatal(err)
	}
	here := make(map[string]bool, len(doc.Vehicles))
	for _, v := range doc.Vehicles {
		here[v.Plate] = true
	}
	for _, p := range plates {
		if !here[p] {
			missing = append(missing, p)
		}
	}
	return missing
}

func (h *testHost) dial(ctx context.Context, dir, name string) (*attach.Client, error) {
	all, err := rundir.List(dir)
	if err != nil {
		return nil, err
	}
	for _, e := range all {
		if e.Name == name {
			return attach.Dial(ctx, e.Socket)
		}
	}
	return nil, errors.New("the node does not run")
}
