//go:build long

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
)

// scenarioResults holds the results for one faultMethod. The observations must match across methods; the times may differ.
type scenarioResults struct {
	observations []string
	times        []measurement
}

type measurement struct {
	what     string
	duration time.Duration
}

func (r *scenarioResults) observe(format string, args ...any) {
	r.observations = append(r.observations, fmt.Sprintf(format, args...))
}

func (r *scenarioResults) addTime(what string, d time.Duration) {
	r.times = append(r.times, measurement{what, d})
}

// Faults injected with parking's commands must have the same effects as real ones made with packet filters.
func TestHosts(t *testing.T) {
	needHosts(t)
	t.Parallel()
	methods := []faultMethod{packetFilters(), promptCommands()}
	results := make([]*scenarioResults, len(methods))
	t.Run("methods", func(t *testing.T) { // groups the parallel subtests, so that both finish before the comparison
		for i, method := range methods {
			t.Run(method.name, func(t *testing.T) {
				t.Parallel()
				c, r := startHosts(t, fmt.Sprint(i)), &scenarioResults{}
				for _, scenario := range []struct {
					name string
					play func(*testing.T, *hostCluster, faultMethod, *scenarioResults)
				}{
					{"partition", playPartition}, {"one-way cut", playOneWay}, {"larry cannot send", playSilence},
					{"30 % loss", playLoss}, {"power off", playPowerOff},
				} {
					r.observe("-- %s", scenario.name)
					for _, h := range c.hosts {
						h.clearFailures()
					}
					scenario.play(t, c, method, r)
					for _, name := range c.running() {
						t.Logf("%s: %s reported failures: %v", scenario.name, name, c.hosts[name].failures())
					}
				}
				results[i] = r
			})
		}
	})
	if t.Failed() || slices.Contains(results, nil) {
		return
	}
	a, b := results[0], results[1]
	t.Logf("observed with both methods:\n  %s", strings.Join(a.observations, "\n  "))
	for i := range max(len(a.observations), len(b.observations)) {
		if x, y := lineAt(a.observations, i), lineAt(b.observations, i); x != y {
			t.Errorf("the observations differ\n%s: %s\n%s: %s", methods[0].name, x, methods[1].name, y)
		}
	}
	tab := table.NewWriter()
	tab.AppendHeader(table.Row{"", methods[0].name, methods[1].name})
	for i, x := range a.times {
		if i < len(b.times) {
			tab.AppendRow(table.Row{x.what, x.duration.Round(time.Millisecond), b.times[i].duration.Round(time.Millisecond)})
		}
	}
	t.Logf("times:\n%s", tab.Render())
}

func lineAt(lines []string, i int) string {
	if i < len(lines) {
		return lines[i]
	}
	return "nothing"
}
