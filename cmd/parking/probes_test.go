package main

import (
	"net"
	"net/http"
	"strings"
	"testing"

	"parking/node/dns/dnstest"
)

// While a node is joining or leaving, /readyz must fail and say why. /livez must succeed even while the node is joining
// or isolated.
func TestProbes(t *testing.T) {
	h := newHost(t)
	names, port := dnstest.Start(t), freePort(t)
	names.SetMode(dnstest.Silent)
	gary := h.serve("gary", "--bind", "127.0.0.1:"+port, "--discover", "none").awaitReady()
	h.run("attach", "gary", "-c", "track_entry EARLY 1")
	larry := h.serve("larry", "--discover", "dns:lot.test:"+port, "--dns-server", names.Addr)
	larry.awaitProbe("/readyz", func(code int, words string) bool {
		if code == http.StatusOK {
			t.Fatal("larry is ready before it has found gary")
		}
		return strings.HasPrefix(words, "looking for others")
	})
	larry.expectProbe("/livez", 200, "ok")
	if _, words := larry.probe("/metrics"); !strings.Contains(words, `parking_ready{cluster="parking"} 0`) {
		t.Error("the metrics say that larry is ready")
	}
	names.Set("lot.test. A 127.0.0.1")
	names.SetMode(dnstest.Answer)
	larry.awaitReady()
	if out := h.run("attach", "larry", "-c", "read"); !strings.Contains(out, "EARLY") {
		t.Errorf("larry is ready without the state of gary:\n%s", out)
	}

	h.run("attach", "larry", "-c", "await members 2", "-c", "isolate larry", "-c", "await members 1 20s")
	larry.expectProbe("/livez", 200, "ok")
	gary.expectProbe("/livez", 200, "ok")
	h.run("attach", "larry", "-c", "heal", "-c", "await members 2 20s")
	// Wait until gary sees larry again. Without peers, gary would exit too quickly for a probe to see "leaving".
	h.run("attach", "gary", "-c", "await members 2 20s")

	says := gary.watchReadiness()
	gary.terminate()
	if said, _ := says(); !strings.HasSuffix(said, "leaving") || strings.Count(said, "leaving") != 1 {
		t.Errorf("while gary left, /readyz answered: %s", said)
	}
}

// A node whose --join addresses don't respond must not report ready until it has made contact with some other node.
func TestProbesWithoutPeers(t *testing.T) {
	h := newHost(t)
	silent, err := net.Listen("tcp", "127.0.0.1:0") // accepts connections but never responds
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	larry := h.serve("larry", "--join", silent.Addr().String())
	larry.awaitProbe("/readyz", func(code int, words string) bool {
		if code != http.StatusServiceUnavailable {
			t.Fatalf("larry has joined no node and answers %d %s", code, words)
		}
		return words == "no answer from the nodes that it should join"
	})
	larry.expectProbe("/livez", 200, "ok")
	h.serve("gary").awaitReady()
	larry.awaitReady()
}
