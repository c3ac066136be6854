//go:build long

package e2e

import (
	"fmt"
	"math"
	"net/http"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"parking/node/testkit"
)

// The metrics that a real Prometheus scrapes from three nodes must reflect the commands that were run. Metrics from a
// second cluster on the same host must stay separate.
func TestPrometheus(t *testing.T) {
	testkit.NeedsProgram(t, "prometheus", "--version")
	testkit.NeedsProgram(t, "promtool", "--version")
	t.Parallel()
	dir := testkit.ShortDir(t)

	larry := serve(t, dir, "larry", "parking")
	gary, harry := serve(t, dir, "gary", "parking"), serve(t, dir, "harry", "parking")
	moe := serve(t, dir, "moe", "other")
	all := []*serviceNode{larry, gary, harry, moe}
	for _, n := range all[:3] {
		n.run(t, "await members 3", "await gates 1 nodes")
	}
	p := startPrometheus(t, dir, all)
	p.wantAnswers(t, "Prometheus has scraped all nodes once, so that later changes count in a rate", map[string]float64{
		`count(count_over_time(parking_entries_total[1h]))`: 4,
	})

	for i := range 6 {
		larry.run(t, fmt.Sprintf("track_entry L%d 1", i))
	}
	for i := range 3 {
		gary.run(t, fmt.Sprintf("track_entry G%d 2", i))
	}
	gary.run(t, "await vehicle L0", "await vehicle L1")
	harry.run(t, "await converged", "gate 1 enter H1", "gate 2 enter H2")
	gary.run(t, "track_exit L0", "track_exit L1")
	gary.wantRefusal(t, "track_entry G0 1")
	harry.wantRefusal(t, "gate 1 exit NOBODY")
	moe.run(t, "track_entry ELSEWHERE 1")
	for _, n := range all[:3] {
		n.run(t, "await converged")
	}

	p.wantAnswers(t, "metrics after all commands", map[string]float64{
		`sum(parking_entries_total{cluster="parking"})`: 11,
		`sum(parking_entries_total{cluster="other"})`:   1,
		// The 8 are larry's own six entries, plus two that harry sent through larry's gates.
		`parking_entries_total * on (instance) group_left (name) parking_build_info{name="larry"}`: 8,
		`parking_entries_total * on (instance) group_left (name) parking_build_info{name="harry"}`: 0,
		// Each of the three nodes counts the same nine vehicles.
		`sum(parking_vehicles{cluster="parking"})`:                                   27,
		`sum(parking_gate_call_seconds_count{cluster="parking",outcome="accepted"})`: 2,
		`sum(parking_gate_call_seconds_count{cluster="parking",outcome="refused"})`:  1,
		`sum(parking_refusals_total{cluster="parking",code="present"})`:              1,
		`sum(parking_refusals_total{cluster="parking",code="absent"})`:               1,
		// Each of the 13 changes (11 entries, 2 exits) is timed by the two nodes that receive it.
		`sum(parking_convergence_seconds_count{cluster="parking"})`:                                                        26,
		`sum(parking_convergence_seconds_count{cluster="other"})`:                                                          0,
		`min(parking_members{cluster="parking",state="alive"})`:                                                            3,
		`sum(parking_gates_here{cluster="parking"})`:                                                                       4,
		`sum(parking_rejected_messages_total)`:                                                                             0,
		`max(parking_replica_digest{cluster="parking"}) - min(parking_replica_digest{cluster="parking"})`:                  0,
		`sum(parking_merges_total{cluster="parking"}) - sum(parking_deltas_total{cluster="parking",direction="received"})`: 0,
		`sum(parking_deltas_total{cluster="parking",direction="sent",lane="answer"})`:                                      2,
		`sum(parking_deltas_total{cluster="parking",direction="received",lane="answer"})`:                                  2,
		`count(serf_events_total{cluster="parking",kind="user"} > 0)`:                                                      3,
		`count(memberlist_sent_bytes_total{cluster="parking",transport="udp"} > 0)`:                                        3,
		`count(go_goroutines) + count(process_resident_memory_bytes)`:                                                      8,
		`min(parking_vehicles{cluster="parking"})`:                                                                         9,
		`sum(parking_exits_total{cluster="parking"})`:                                                                      2,
	})
	checkPageQueries(t, p)
	for _, n := range all {
		checkWithPromtool(t, n)
	}
}

// checkPageQueries runs each query in docs/service.md, and checks that the result is plausible for both clusters. It
// replaces [1m] ranges with [1h], since the test may take longer than a minute.
func checkPageQueries(t *testing.T, p *prometheus) {
	t.Helper()
	blocks := regexp.MustCompile("(?s)```promql\n(.*?)\n```").FindAllStringSubmatch(readRepoFile(t, "docs/service.md"), -1)
	if len(blocks) < 6 {
		t.Errorf("the page has %d queries", len(blocks))
	}
	for _, b := range blocks {
		query := strings.ReplaceAll(b[1], "[1m]", "[1h]")
		p.eventually(t, func() string {
			got := make(map[string]float64)
			for _, s := range p.query(t, query) {
				got[s.labels["cluster"]] = s.value
			}
			if want := checkAnswer(query, got); want != "" {
				return fmt.Sprintf("%s: %v, want %s", query, got, want)
			}
			t.Logf("%s\n  parking %v, other %v", query, got["parking"], got["other"])
			return ""
		})
	}
}

// checkAnswer returns "" if the per-cluster values are a plausible result for query. Otherwise it describes what was
// expected.
func checkAnswer(query string, got map[string]float64) (want string) {
	v, one := got["parking"]
	w, two := got["other"]
	if !one || !two || len(got) != 2 || math.IsNaN(v) {
		return "a number for each of the two clusters"
	}
	switch {
	case strings.Contains(query, "parking_vehicles"):
		if v != .09 || w != .01 {
			return "0.09 and 0.01"
		}
	case strings.Contains(query, "_total"):
		if v <= w || w <= 0 {
			return "more for the cluster with eleven entries than for the cluster with one entry"
		}
	case strings.Contains(query, "_bucket"):
		if v <= 0 || v > 60 || !math.IsNaN(w) {
			return "some seconds for three nodes, and no number for a single node"
		}
	default:
		if v != 0 || w != 0 {
			return "0"
		}
	}
	return ""
}

func checkWithPromtool(t *testing.T, n *serviceNode) {
	t.Helper()
	resp, err := http.Get("http://" + n.webAddr + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	check := exec.Command("promtool", "check", "metrics")
	check.Stdin = resp.Body
	if out, err := check.CombinedOutput(); err != nil || len(out) > 0 {
		t.Errorf("promtool of %s: %v\n%s", n.name, err, out)
	}
}
