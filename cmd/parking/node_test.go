package main

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"parking/node/testkit"
)

func TestGreeting(t *testing.T) {
	h := newHost(t)
	larry := h.open(24, "--sname", "larry", "--cookie", "it's", "--cluster", "lots")
	larry.expect(`^parking \S+   larry 127\.0\.0\.1:\d+   cluster lots   ledger crdt$`)
	larry.expect(`^gates 1 2 3 4 run here \(first node\)$`)
	larry.expect(`^Type "ui" to get the live page's address\.$`)
	larry.expect(`^Type "help" for commands\. To add a node, run:\s+` +
		`PARKING_RUNTIME_DIR=\S+ parking --sname gary --cookie it\\'s --cluster lots$`)
	larry.expectPrompt("larry")
	gary := h.open(24, "--sname", "gary", "--cookie", "it's", "--cluster", "lots")
	gary.expect(`^joined larry$`)
	gary.expect(`^gates 1 2 3 4 run on larry$`)
	gary.expectPrompt("gary")
	larry.expect(`  \+ gary joined +2 nodes$`)
	gary.send("track_entry \"ABC 123\" 1\r")
	gary.expect(`^ok   99 of 100 spaces free$`)
	larry.expect(`  > ABC 123 came by gate 1 +gary$`)
	gary.send("trak_entry X 1\r")
	gary.expect(`^error: unknown command trak_entry; did you mean "track_entry"\?$`)
	gary.send("quit\r")
	gary.expectExit(0)
	larry.expect(`  - gary left +1 node$`)
	if n := strings.Count(larry.text(), "run here"); n != 1 {
		t.Errorf("larry prints %d times where the gates run:\n%s", n, larry.text())
	}
	larry.send("gate 1 move nobody\r")
	larry.expect("^error: unknown node nobody; ")
	larry.expectPrompt("larry")
	larry.send("\x04")
	larry.expectExit(0)
}

// The terminal may be on a projector, so the live page's access key must appear only on request, and with a warning.
func TestKeyOnlyOnRequest(t *testing.T) {
	const warning = `^warning: this link controls every node, so keep it off shared screens\s+http://\S+\?key=\w+$`
	h := newHost(t)
	larry := h.open(24, "--sname", "larry")
	larry.expectPrompt("larry")
	if strings.Contains(larry.text(), "key") {
		t.Errorf("the first screen has a key:\n%s", larry.text())
	}
	larry.send("ui\r")
	larry.expect(warning)
	h.open(24, "ui").expect(warning)
	gary := h.open(24, "--sname", "gary", "--ui", "127.0.0.1:0")
	gary.expect(`^live page http://\S+\?key=\w+\s+This link controls every node, so keep it off shared screens\.$`)
}

// "parking serve" must work without a home directory or terminal, serve probes and metrics, log its events as JSON, and
// leave the cluster on SIGTERM.
func TestServe(t *testing.T) {
	h := newHost(t)
	larry := h.serve("larry", "--gates", "2").awaitReady()
	larry.expectProbe("/livez", 200, "ok")
	if code, words := larry.probe("/metrics"); code != 200 || !strings.Contains(words, `parking_ready{cluster="parking"} 1`) {
		t.Errorf("/metrics: %d %.300s", code, words)
	}
	if code, words := larry.probe("/"); code != 200 || !strings.Contains(words, "/readyz ") || strings.Contains(words, "pprof") {
		t.Errorf("the list of pages: %d\n%s", code, words)
	}
	if code, _ := larry.probe("/debug/pprof/"); code != 404 {
		t.Errorf("profiles without --pprof: %d", code)
	}
	if out := h.run("attach", "-c", "members"); !strings.Contains(out, "larry") { // the name is optional when there is only one node
		t.Errorf("members answers %q", out)
	}
	gary := h.serve("gary", "--pprof").awaitReady()
	if code, _ := gary.probe("/debug/pprof/heap"); code != 200 {
		t.Errorf("profiles with --pprof: %d", code)
	}
	if code, words := gary.probe("/debug/pprof/cmdline"); code != 404 {
		t.Errorf("pprof shows the command line, which may contain the cookie: %d %q", code, words)
	}
	h.run("attach", "larry", "-c", "await members 2", "-c", "gate 1 crash", "-c", "set spaces 50")
	gary.terminate()
	larry.awaitLog("gary left", "alive")
	h.run("attach", "larry", "-c", "await members 1")
	_ = larry.Cmd.Process.Signal(syscall.SIGTERM)
	larry.expectExit(143)
	count := make(map[string]int)
	for _, r := range larry.parseLog(larry.Log.String()) {
		count[fmt.Sprint(r["msg"])]++
		if r["node"] != "larry" || r["cluster"] != "parking" || r["time"] == nil || r["level"] == nil {
			t.Errorf("a line without node, cluster, time or level: %v", r)
		}
	}
	for _, once := range []string{"starting", "ready", "gary joined", "gary left", "gate 1 crashed here (told to crash); started again", "leaving", "left"} {
		if count[once] != 1 {
			t.Errorf("the log has %q %d times: %v", once, count[once], count)
		}
	}
}

// "parking serve" must leave stdin unread, survive SIGHUP under nohup, and exit on SIGINT.
func TestServeSignals(t *testing.T) {
	h := newHost(t)
	c := exec.Command("sh", "-c", `trap '' HUP; exec parking serve --sname larry --metrics off --log-format json`)
	in, typed, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer typed.Close()
	c.Env, c.Stdin = append(h.env, "PARKING_COOKIE="+secret), in
	s := &service{testHost: h, Process: testkit.Start(t, c), name: "larry"}
	const line = "kill-node\n"
	if _, err := typed.WriteString(line); err != nil {
		t.Fatal(err)
	}
	s.awaitLog("ready", "addr")
	_ = s.Cmd.Process.Signal(syscall.SIGHUP)
	h.run("attach", "larry", "-c", "read")
	_ = s.Cmd.Process.Signal(syscall.SIGINT)
	s.expectExit(130)
	left := make([]byte, 100)
	if n, err := in.Read(left); err != nil || string(left[:n]) != line {
		t.Errorf("%q of the input is left, %v", left[:n], err)
	}
	in.Close()
}

// A node that cannot start logs one line that says why, in the configured log format.
func TestServeErrors(t *testing.T) {
	const inUse = `127\.0\.0\.1:\d+ is already in use; choose another port, or pass `
	h := newHost(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for _, c := range []struct {
		flags []string
		code  int
		want  string
	}{
		{[]string{"--metrics", l.Addr().String()}, 1, `"level":"ERROR","msg":"` + inUse + `--metrics off"`},
		{[]string{"--metrics", l.Addr().String(), "--log-format", "text"}, 1, `^parking: ` + inUse + `--metrics off\n$`},
		{[]string{"--ui", l.Addr().String()}, 1, `"msg":"` + inUse + `--ui off"`},
		{[]string{"--metrics", "9102"}, 2, `invalid --metrics \\"9102\\": expected IP:PORT`},
		{[]string{"--metrics", "192.0.2.1:1"}, 1, `cannot listen on 192.0.2.1:1: `},
		{[]string{"--profile", "wan"}, 2, `unknown profile \\"wan\\": expected laptop or lan`},
		{[]string{"--profile", "wan", "--log-format", "text"}, 2, `^parking: unknown profile "wan": expected laptop or lan`},
		{[]string{"--log-format", "xml"}, 2, `^parking: invalid log format "xml": expected text or json`},
		{[]string{"--ledger", "paxos"}, 2, `unknown ledger \\"paxos\\": expected crdt or raft`},
		{[]string{"--ledger", "raft", "--ack", "1"}, 2, `--ack requires --ledger crdt \(with raft, a majority already confirms every write\)`},
		{[]string{"--pod-ip", "pod"}, 2, `invalid --pod-ip \\"pod\\": expected the pod's IP address`},
		{[]string{"--bind", "eth99:7946"}, 2, `invalid --bind \\"eth99:7946\\": expected an IP address or one of this machine's interfaces \(.*lo`},
		{[]string{"--gates", "0"}, 2, `gates`},
		{[]string{"--gates", "few"}, 2, `invalid value \\"few\\" for --gates`},
		{[]string{"--config", "/nonexistent"}, 1, `cannot read the config file: .*/nonexistent`},
		{[]string{"--sname", ""}, 2, `the node needs a name`},
		{[]string{"-c", "read"}, 2, `-c`},
		{[]string{"moe"}, 2, `unexpected argument \\"moe\\" for \\"parking serve\\"`},
	} {
		s := h.startService("larry", c.flags...)
		s.expectExit(c.code)
		text := s.Log.String()
		if !regexp.MustCompile(c.want).MatchString(text) || strings.Count(text, "\n") != 1 {
			t.Errorf("%v: %q, want one line that matches %s", c.flags, text, c.want)
		}
		if slices.Contains(c.flags, "--log-format") {
			continue
		}
		for _, r := range s.parseLog(text) {
			if r["level"] != "ERROR" || r["time"] == nil || r["msg"] == nil || r["cluster"] != "parking" {
				t.Errorf("%v: a line without level, time, message or cluster: %v", c.flags, r)
			}
		}
	}
}
