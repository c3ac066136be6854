package clustertest

import (
	"slices"
	"strings"
	"testing"
	"time"

	"parking/node"
)

// If two of three voters are killed and restart without their logs, the survivor's error must explain how to recover.
// The advice depends on which nodes had --data, and following it must produce a working lot.
func TestAdviceAfterLostLogs(t *testing.T) {
	const inMemory, restore = "only in memory", "with this lot's --data"
	for _, c := range []struct {
		withData []string
		want     string
		wrong    string
	}{
		{nil, "Restarting gary and harry won't help: without --data, the log was " + inMemory, restore},
		{[]string{"larry"}, "larry can join with a different --data. Restarting gary and harry won't help", restore},
		{[]string{"gary"}, "restart gary " + restore, inMemory},
		{[]string{"larry", "gary"}, "restart gary " + restore, inMemory},
		{[]string{"larry", "gary", "harry"}, "restart gary and harry " + restore, inMemory},
	} {
		t.Run("data="+strings.Join(c.withData, ","), func(t *testing.T) {
			inLab(t, func(t *testing.T, l *lab) {
				d := l.addDisks(node.RaftLedger, 0)
				withoutData, addDisk := func(c *node.Config) { c.Data = nil }, l.configure
				l.configure = func(cfg *node.Config) {
					if addDisk(cfg); !slices.Contains(c.withData, cfg.Name) {
						withoutData(cfg)
					}
				}
				larry := d.startAll("larry", "gary", "harry")[0]
				mustEnter(t, larry, "CAR")
				d.endAll(d.kill, "gary", "harry")
				time.Sleep(5 * time.Second)
				if got := larry.Status().Group.Problem; strings.Contains(got, "harry to come back") != slices.Contains(c.withData, "harry") ||
					strings.Contains(got, "waits for gary") != slices.Contains(c.withData, "gary") {
					t.Errorf("before the restart, larry says %q", got)
				}

				gary := d.start("gary", withoutData)
				d.start("harry", withoutData)
				time.Sleep(5 * time.Second)
				if got := larry.Status().Group.Problem; !strings.Contains(got, c.want) || strings.Contains(got, c.wrong) {
					t.Errorf("larry says %q, want %q without %q", got, c.want, c.wrong)
				}
				wantError(t, gary.CatchUp(t.Context()), "start it with the same --data; a voter that ran without --data had its log "+inMemory)

				vehicles := 0
				if slices.Contains(c.withData, "gary") {
					d.leave("gary")
					gary, vehicles = d.start("gary"), 1
				} else {
					d.leave("larry")
				}
				d.eventually(10*time.Second, "a lot that works", func() bool { return gary.CatchUp(t.Context()) == nil })
				wantVehicles(t, gary, vehicles)
			})
		})
	}
}

// A survivor that has itself restarted doesn't know whether the other voters had --data, so its advice must cover both cases.
func TestAdviceOfRestartedSurvivor(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		d := l.addDisks(node.RaftLedger, 0)
		mustEnter(t, d.startAll("larry", "gary", "harry")[0], "CAR")
		d.endAll(d.kill, "larry", "gary", "harry")
		larry := d.start("larry")
		wantBoth := func(advice string) {
			t.Helper()
			time.Sleep(5 * time.Second)
			wantError(t, larry.CatchUp(t.Context()), advice)
			wantError(t, larry.CatchUp(t.Context()), "a voter that ran without --data had its log only in memory")
		}
		wantBoth("it waits for gary or harry to come back with the same --data")
		for _, name := range []string{"gary", "harry"} {
			d.start(name, func(c *node.Config) { c.Data = nil })
		}
		wantBoth("restart gary and harry with this lot's --data")
	})
}
