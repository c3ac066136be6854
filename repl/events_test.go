package repl

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parking/lot"
	"parking/node"
	"parking/node/event"
	"parking/node/event/news"
)

func passing(kind node.Kind, by string, i int) node.Event {
	return node.Event{Kind: kind, Node: by, Plate: lot.Plate(fmt.Sprintf("P%d", i)), Parked: kind == node.VehicleCame, Gate: 1}
}

// A single vehicle event must be printed after 100 ms. A burst must be coalesced into summary lines, delayed by at most
// a second.
func TestManyVehiclesShareALine(t *testing.T) {
	came := func(by string, n int) (all []node.Event) {
		for i := range n {
			all = append(all, passing(node.VehicleCame, by, i))
		}
		return all
	}
	for name, c := range map[string]struct {
		events []node.Event
		pause  time.Duration
		want   string
	}{
		"one":      {came("gary", 1), 0, "100ms > P0 came by gate 1               gary"},
		"three":    {came("gary", 3), 0, "100ms > P0 came by gate 1               gary|100ms > P1 came by gate 1               gary|100ms > P2 came by gate 1               gary"},
		"a burst":  {came("gary", 37), 0, "100ms +37 vehicles by gary"},
		"slowly":   {came("gary", 2), 150 * time.Millisecond, "100ms > P0 came by gate 1               gary|250ms > P1 came by gate 1               gary"},
		"a stream": {came("gary", 30), 50 * time.Millisecond, "1s +20 vehicles by gary|1.55s +10 vehicles by gary"},
		"two nodes": {slices.Concat(came("gary", 5), []node.Event{passing(node.VehicleLeft, "gary", 9), passing(node.VehicleLeft, "harry", 8)}), 0,
			"100ms +5 -1 vehicles by gary|100ms -1 vehicle by harry"},
		"five nodes": {slices.Concat(came("a", 5), came("b", 1), came("c", 1), came("d", 1), came("e", 1)), 0, "100ms +9 vehicles by 5 nodes"},
		"over the limit": {slices.Concat(came("gary", 4), []node.Event{{Kind: node.LotOver, Count: 1}}, came("gary", 1), []node.Event{{Kind: node.LotOver, Count: 2}}), 0,
			"100ms +5 vehicles by gary|100ms ! the lot is over by 2"},
		"another event": {append(came("gary", 4), node.Event{Kind: node.NodeLeft, Node: "gary", Count: 1}), 0,
			"0s +4 vehicles by gary|0s - gary left                       1 node"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				feed := news.NewFeed(new(event.Bus))
				begin := time.Now()
				var lines []string
				events, ended := feed.Follow(false), make(chan error)
				go func() {
					ended <- showEvents(t.Context(), events, "larry", Options{Events: GroupedEvents}, func(line string) {
						lines = append(lines, time.Since(begin).String()+" "+line[14:])
					})
				}()
				for _, e := range c.events {
					feed.Publish(e)
					time.Sleep(c.pause)
				}
				time.Sleep(time.Second)
				feed.Close()
				if err := <-ended; !errors.Is(err, ErrGone) {
					t.Errorf("ended with %v", err)
				}
				if got := strings.Join(lines, "|"); got != c.want {
					t.Errorf("the prompt shows\n%s\nwant\n%s", got, c.want)
				}
			})
		})
	}
}

func TestMissedEventsAreCounted(t *testing.T) {
	const queueSize = 1 << 16
	for name, form := range map[string]struct {
		opt  Options
		note string // matches the notice and captures its count
	}{
		"lines":     {Options{}, `^\.\.\. (\d+) events not shown$`},
		"documents": {Options{Events: AllEvents, Format: JSON}, `^{"type":"events_missed",.*"count":(\d+)}$`},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				feed := news.NewFeed(new(event.Bus))
				isNote, isSlow, turn := regexp.MustCompile(form.note), false, make(chan struct{})
				var shown int
				var missed []string
				events, ended := feed.Follow(true), make(chan error)
				go func() {
					ended <- showEvents(t.Context(), events, "larry", form.opt, func(line string) {
						if isSlow {
							<-turn
						}
						if note := isNote.FindStringSubmatch(line); note != nil {
							missed = append(missed, note[1])
						} else {
							shown++
						}
					})
				}()
				for _, surplus := range []int{2, 3} {
					synctest.Wait()
					isSlow, shown, missed = true, 0, nil
					feed.Publish(node.Event{Kind: node.NodeJoined, Node: "gary"})
					synctest.Wait() // the reader is now blocked on the first event
					for range queueSize + surplus {
						feed.Publish(node.Event{Kind: node.NodeJoined, Node: "gary"})
					}
					isSlow = false
					turn <- struct{}{}
					synctest.Wait()
					if want := []string{fmt.Sprint(surplus)}; shown != 1+queueSize || !slices.Equal(missed, want) {
						t.Errorf("%d events were shown and %q missed, want %d and %q", shown, missed, 1+queueSize, want)
					}
				}
				feed.Close()
				if err := <-ended; !errors.Is(err, ErrGone) {
					t.Errorf("ended with %v", err)
				}
			})
		})
	}
}

// docs/commands.md must list every event type with its fields, and the JSON stream must include the node's own changes.
func TestEventDocuments(t *testing.T) {
	page, err := os.ReadFile("../docs/commands.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## Events\n")
	for kind := node.NodeJoined; kind <= node.LeaderElected; kind++ {
		d := describeEvent(node.Event{Kind: kind}, Options{})
		row := "| `" + d.kind + "` |"
		_, rest, found := strings.Cut(section, row)
		rest, _, _ = strings.Cut(rest, "\n")
		for _, f := range d.fields {
			found = found && strings.Contains(rest, "`"+f.name+"`")
		}
		if !found || kind != node.Notice && d.kind == "notice" {
			t.Errorf("docs/commands.md has no row for %q with %v", d.kind, d.fields)
		}
	}

	withCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry")
		opt := Options{Format: JSON, Events: AllEvents}
		forward := larry.Watch(t.Context(), opt)
		larry.mustExec(`track_entry "ABC 123" 1`)
		larry.mustExec("set spaces 30")
		var got []string
		go func() {
			_ = forward(func(line string) {
				var e struct {
					Type, Observer, Node, Plate string
					At                          time.Time
				}
				switch err := json.Unmarshal([]byte(line), &e); {
				case err != nil:
					t.Errorf("cannot decode event %s as JSON: %v", line, err)
				case e.Observer != "larry":
					t.Errorf(`event %s has observer %q, want "larry"`, line, e.Observer)
				case e.At.IsZero():
					t.Errorf(`event %s has no timestamp, want a nonzero time in "at"`, line)
				}
				if e.Type != "gates_started" { // ignored, since larry may still be announcing its gates
					got = append(got, strings.TrimSpace(e.Type+" "+e.Node+" "+e.Plate))
				}
			})
		}()
		synctest.Wait()
		want := []string{"stream_started", "vehicle_entered larry ABC 123", "setting_changed larry"}
		if !slices.Equal(got, want) {
			t.Errorf("the stream has %q, want %q", got, want)
		}
	})
}

func TestWatchShowsEventsOfOtherNodes(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry")
		ctx, cancel := context.WithCancel(t.Context())
		var lines []string
		ended := make(chan error, 1)
		time.Sleep(time.Second) // let the startup events pass
		forward := larry.Watch(ctx, larry.opt)
		gary := l.start("gary")
		larry.mustExec("track_entry MINE 1")
		larry.mustExec("await converged")
		gary.mustExec("track_entry THEIRS 2")
		larry.mustExec("await vehicle THEIRS")
		go func() { ended <- forward(func(line string) { lines = append(lines, line[14:]) }) }()
		synctest.Wait()
		cancel()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Errorf("Watch ended with %v", err)
		}
		want := []string{"+ gary joined                     2 nodes", "> THEIRS came by gate 2           gary"}
		if len(lines) != 2 || lines[0] != want[0] || lines[1] != want[1] {
			t.Errorf("events: %q, want %q", lines, want)
		}
	})
}

// A stalled terminal must not block the node. Once the terminal resumes, it must get all its events, followed by
// ErrGone if the node has stopped.
func TestWatchDoesNotWaitForSlowTerminals(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry, gary := l.start("larry"), l.start("gary")
		larry.mustExec("await members 2")
		slow := make(chan string)
		ended := make(chan error, 1)
		go func() { ended <- larry.Watch(t.Context(), larry.opt)(func(line string) { slow <- line }) }()
		synctest.Wait()
		for i := range 100 {
			plate := fmt.Sprint("X", i)
			gary.mustExec("track_entry " + plate + " 1")
			larry.mustExec("await vehicle " + plate) // if the exit arrived before the entry, larry would report neither
			gary.mustExec("track_exit " + plate)
		}
		larry.mustExec("await converged")
		larry.crash()
		for passages := 0; ; {
			select {
			case line := <-slow:
				if strings.Contains(line, " X") {
					passages++
				}
				continue
			case err := <-ended:
				if !errors.Is(err, ErrGone) || passages != 200 {
					t.Errorf("Watch ended with %v after %d vehicles, want 200", err, passages)
				}
			}
			break
		}
	})
}

// Scripts can't tell a missing field from one that an older node doesn't know, so "parked" must be there even if false.
func TestVehicleDocumentsHaveParked(t *testing.T) {
	for _, kind := range []node.Kind{node.VehicleCame, node.VehicleLeft} {
		for _, parked := range []bool{false, true} {
			d := describeEvent(node.Event{Kind: kind, Plate: "A", Parked: parked}, Options{})

			if want := (field{"parked", parked}); !slices.Contains(d.fields, want) {
				t.Errorf("describing %s: got the fields %v, want %v among them", d.kind, d.fields, want)
			}
		}
	}
}
