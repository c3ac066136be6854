package fault_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"parking/node/lab/fault"
	"parking/node/member"
)

// The timer of an earlier pause must not cut a later pause short.
func TestPauseAfterPause(t *testing.T) {
	inLab(t, "larry gary harry", func(t *testing.T, l *lab, nodes []*node) {
		larry, gary := nodes[0], nodes[1]
		for range 3 {
			l.set(func() { l.signals, larry.reconnects = nil, 0 })
			_, err := larry.Pause(t.Context(), "gary", 10*time.Second, "pause gary 10s")
			l.wantNoError(err)
			l.sleep(6 * time.Second)
			l.wantNoError(nodes[2].Resume(t.Context(), "gary"))
			_, err = larry.Pause(t.Context(), "gary", 10*time.Second, "pause gary 10s")
			l.wantNoError(err)
			l.sleep(9 * time.Second) // past the first pause's deadline
			l.want("during the second pause", larry.inForce(), "pause gary 10s on gary")
			l.sleep(2 * time.Second)
			l.want("signals", l.signals, "[stop gary continue gary stop gary continue gary]")
			l.want("after the second pause", gary.inForce(), "")
			l.set(func() {
				if larry.reconnects < 2 {
					t.Errorf("larry has resumed gary twice, and reconnected %d times", larry.reconnects)
				}
			})
		}
	})
}

// If the stop signal fails, Pause must leave no fault behind. If the host's processes can't be listed, Resume must fail
// and leave the pause active.
func TestSignalsFail(t *testing.T) {
	inLab(t, "larry gary", func(t *testing.T, l *lab, nodes []*node) {
		larry := nodes[0]
		for range 2 {
			l.set(func() { l.signalErr = errors.New("not permitted") })
			_, err := larry.Pause(t.Context(), "gary", 0, "pause gary")
			l.wantRefusal(err, "gary cannot be stopped: not permitted")
			l.want("after a failed stop", larry.inForce(), "")
			l.set(func() { l.signalErr = nil })
			_, err = larry.Pause(t.Context(), "gary", 0, "pause gary")
			l.wantNoError(err)

			l.set(func() { l.listErr = errors.New("no list") })
			if err := larry.Resume(t.Context(), "gary"); err == nil {
				t.Error("larry has resumed a process that it cannot find")
			}
			l.want("without a list of processes", larry.inForce(), "pause gary on gary")
			l.set(func() { l.listErr = nil })
			l.wantNoError(larry.Resume(t.Context(), "gary"))
			l.want("at last", larry.inForce(), "")
		}
	})
}

// A node may pause itself only if another node on its host could resume it. A --no-faults node doesn't count.
func TestPauseNeedsHelper(t *testing.T) {
	inLab(t, "larry! gary harry far@", func(t *testing.T, l *lab, nodes []*node) {
		isolated, err := nodes[1].Pause(t.Context(), "gary", time.Second, "pause gary 1s")
		l.wantNoError(err)
		l.want("gary is isolated", isolated, false)
		l.sleep(3 * time.Second)
		l.want("signals", l.signals, "[stop gary continue gary]")
		_, err = nodes[3].Pause(t.Context(), "far", time.Second, "pause far 1s")
		l.wantRefusal(err, "cannot pause far: no other node on its host could resume it")
		l.change(func() { nodes[2].status = member.Failed }) // harry still runs, as if behind a partition
		_, err = nodes[1].Pause(t.Context(), "gary", time.Second, "pause gary 1s")
		l.wantNoError(err)
		l.sleep(3 * time.Second)
		nodes[2].die()
		_, err = nodes[1].Pause(t.Context(), "gary", time.Second, "pause gary 1s")
		l.wantRefusal(err, "cannot pause gary: no other node on its host could resume it")
	})
}

// Commands must reject unknown nodes and out-of-range values, but accept values exactly at the limit.
func TestLimitsOfFaults(t *testing.T) {
	inLab(t, "larry gary", func(t *testing.T, l *lab, nodes []*node) {
		larry := nodes[0]
		pause := func(name string, d time.Duration) error {
			_, err := larry.Pause(t.Context(), name, d, "pause "+name)
			return err
		}
		inject := func(where string, e fault.Effect) error {
			_, err := larry.Inject(t.Context(), "link", map[fault.Link]fault.Effect{link(where): e})
			return err
		}
		heal := func(s fault.Selection) error {
			_, _, _, err := larry.HealLinks(t.Context(), s)
			_, _, failed := larry.HealProcesses(t.Context(), s)
			if (err == nil) != (failed == nil) {
				t.Errorf("HealLinks returned %v, and HealProcesses %v", err, failed)
			}
			return err
		}
		for want, err := range map[string]error{
			"pause for 1h0m0.001s: a pause lasts up to 1h0m0s": pause("gary", fault.MaxPause+time.Millisecond),
			"pause for -1ms":          pause("gary", -time.Millisecond),
			"pause 1.5ms: give whole": pause("gary", 1500*time.Microsecond),
			"unknown node a":          pause("a", 0),
			"unknown node b":          inject("b>gary", cut),
			"unknown node c":          inject("gary>c", cut),
			"larry>larry: a link needs two different nodes": inject("larry>larry", cut),
			"larry>gary: that changes nothing":              inject("larry>gary", fault.Effect{}),
			"unknown node d":                                heal(fault.Selection{Nodes: []string{"gary", "d"}}),
			"unknown node e":                                heal(fault.Selection{Links: []fault.Link{link("gary>e")}}),
			"unknown node f":                                larry.Resume(t.Context(), "f"),
			"unknown node g":                                larry.SetClock(t.Context(), "g", 0, ""),
			"unknown node h":                                larry.Kill(t.Context(), "h"),
			"off by 365 days at most":                       larry.SetClock(t.Context(), "gary", -365*24*time.Hour-time.Millisecond, ""),
		} {
			l.wantRefusal(err, want)
		}
		l.want("in force", larry.inForce(), "")
		l.wantNoError(pause("gary", fault.MaxPause), larry.Resume(t.Context(), "gary"),
			larry.SetClock(t.Context(), "gary", 365*24*time.Hour, "far"), larry.SetClock(t.Context(), "gary", -365*24*time.Hour, "back"))
	})
}

// If one endpoint already holds MaxFaults faults, the injection must fail and the other endpoint must not retain the fault.
func TestManyFaults(t *testing.T) {
	inLab(t, "larry gary harry", func(t *testing.T, l *lab, nodes []*node) {
		larry, gary := nodes[0], nodes[1]
		for range 2 {
			for i := range fault.MaxFaults - 1 {
				gary.table.Add(fault.Fault{ID: uint64(i + 1), By: "gary", What: "slow", Links: map[fault.Link]fault.Effect{link("gary>larry"): {Delay: time.Millisecond}}})
			}
			inject := func() error {
				_, err := larry.Inject(t.Context(), "cut off", map[fault.Link]fault.Effect{link("harry>gary"): cut})
				return err
			}
			l.wantNoError(inject())
			l.wantRefusal(inject(), fmt.Sprintf("gary has %d faults in force; heal some first", fault.MaxFaults))
			l.want("faults of gary and harry", fmt.Sprint(len(gary.table.Faults()), len(nodes[2].table.Faults())), fmt.Sprint(fault.MaxFaults, 1))
			healed, _, _, err := larry.HealLinks(t.Context(), fault.Selection{All: true})
			l.wantNoError(err)
			l.want("healed", healed, "[gary>larry harry>gary]")
			l.want("in force", larry.inForce(), "")
		}
	})
}
