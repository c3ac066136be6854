//go:build long

package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"parking/node/testkit"
)

type serviceNode struct {
	*testkit.Process
	name    string
	webAddr string // where it serves metrics
}

func serve(t *testing.T, dir, name, cluster string) *serviceNode {
	t.Helper()
	c := exec.Command(parking, "serve", "--sname", name, "--cluster", cluster, "--cookie", "of-this-test", "--metrics", "127.0.0.1:0", "--log-format", "json", "--log-level", "info")
	c.Env = testkit.Env(t, "PARKING_RUNTIME_DIR="+dir)
	n := &serviceNode{Process: testkit.Start(t, c), name: name}
	n.webAddr = n.AwaitLog(t, `"web":"([^"]+)"`)
	n.AwaitLog(t, `"msg":"(ready)"`)
	return n
}

func (n *serviceNode) run(t *testing.T, lines ...string) {
	t.Helper()
	if out, err := n.attach(lines...); err != nil {
		t.Fatalf("running %q on %s: got %v, want success; output:\n%s", strings.Join(lines, "; "), n.name, err, out)
	}
}

func (n *serviceNode) wantRefusal(t *testing.T, line string) {
	t.Helper()
	if out, err := n.attach(line); err == nil {
		t.Fatalf("running %q on %s succeeded, want a refusal; output:\n%s", line, n.name, out)
	}
}

func (n *serviceNode) attach(lines ...string) ([]byte, error) {
	args := []string{"attach", n.name}
	for _, l := range lines {
		args = append(args, "-c", l)
	}
	c := exec.Command(parking, args...)
	c.Env = n.Env
	return c.CombinedOutput()
}

type prometheus struct{ addr string }

func startPrometheus(t *testing.T, dir string, nodes []*serviceNode) *prometheus {
	t.Helper()
	var targets []string
	for _, n := range nodes {
		targets = append(targets, strconv.Quote(n.webAddr))
	}
	config := filepath.Join(dir, "prometheus.yml")
	text := fmt.Sprintf("global: {scrape_interval: 2s, scrape_timeout: 2s}\nscrape_configs: [{job_name: parking, static_configs: [{targets: [%s]}]}]\n", strings.Join(targets, ", "))
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	p := testkit.Start(t, exec.Command("prometheus", "--config.file", config, "--storage.tsdb.path", filepath.Join(dir, "data"), "--web.listen-address", "127.0.0.1:0"))
	return &prometheus{p.AwaitLog(t, `msg="Listening on" address=(\S+)`)}
}

type sample struct {
	labels map[string]string
	value  float64
}

func (p *prometheus) query(t *testing.T, query string) (out []sample) {
	t.Helper()
	resp, err := http.Get("http://" + p.addr + "/api/v1/query?query=" + url.QueryEscape(query))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var answer struct {
		Error string
		Data  struct {
			Result []struct {
				Metric map[string]string
				Value  [2]any
			}
		}
	}
	if resp.StatusCode == http.StatusServiceUnavailable { // Prometheus is still starting
		return nil
	}
	if err := json.NewDecoder(resp.Body).Decode(&answer); err != nil {
		t.Fatalf("querying Prometheus for %s: decoding the response (status %s): %v", query, resp.Status, err)
	}
	if answer.Error != "" {
		t.Fatalf("querying Prometheus for %s: got the error %q, want a result", query, answer.Error)
	}
	for _, r := range answer.Data.Result {
		v, err := strconv.ParseFloat(fmt.Sprint(r.Value[1]), 64)
		if err != nil {
			t.Fatalf("querying Prometheus for %s: got the value %v, want a number: %v", query, r.Value[1], err)
		}
		out = append(out, sample{r.Metric, v})
	}
	return out
}

// eventually polls check until it reports no problem. That may take several scrapes, since a scrape that times out
// leaves a gap in the data.
func (p *prometheus) eventually(t *testing.T, check func() (problem string)) {
	t.Helper()
	var problem string
	if !testkit.Poll(testkit.Patience, func() bool { problem = check(); return problem == "" }) {
		t.Errorf("after %v: %s", testkit.Patience, problem)
	}
}

// wantAnswers waits until all the queries return their expected values in a single round of polling.
func (p *prometheus) wantAnswers(t *testing.T, what string, expected map[string]float64) {
	t.Helper()
	p.eventually(t, func() (wrong string) {
		for query, want := range expected {
			if got := p.query(t, query); len(got) != 1 || got[0].value != want {
				wrong += fmt.Sprintf("\n%s is %v, want %v", query, got, want)
			}
		}
		if wrong != "" {
			wrong = what + wrong
		}
		return wrong
	})
}
