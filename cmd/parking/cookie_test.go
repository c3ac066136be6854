package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"parking/cmd/internal/process"
	"parking/node/cookie"
	"parking/node/testkit"
	"parking/repl"
)

// Rotating the cookie, the cluster's shared key, must not disturb continuous writes: every write must succeed and reach
// all three nodes, and no node may be reported as failed. Afterwards, a node that starts with the original cookie must
// be told that the cookie was rotated.
func TestRotateCookieUnderLoad(t *testing.T) {
	testkit.NeedsLong(t, "puts nodes under load")
	exe, err := exec.LookPath("parking")
	if err != nil {
		t.Fatal(err)
	}
	temp := testkit.ShortDir(t)
	g, err := process.Open(process.Config{Exe: exe, Env: []string{"HOME=" + t.TempDir(), "GORACE=atexit_sleep_ms=0"}, Temp: temp})
	if err != nil {
		t.Fatal(err)
	}
	dir, err := filepath.Glob(filepath.Join(temp, "*"))
	if err != nil || len(dir) != 1 {
		t.Fatal(dir, err)
	}
	defer func() {
		if err := g.Close(context.Background(), testkit.Patience); err != nil {
			t.Error(err)
		}
	}()
	names := []string{"larry", "gary", "harry"}
	ctx, cancel := context.WithTimeout(context.Background(), 3*testkit.Patience)
	defer cancel()
	nodes, err := g.Start(ctx, names, []string{"--spaces", "100000"})
	if err != nil {
		t.Fatal(err)
	}
	ack := 1
	do := func(n *process.Node, line string) (string, error) {
		var out, remarks bytes.Buffer
		err := n.Client.Exec(ctx, repl.Parse(line), repl.Options{Format: repl.JSON, Ack: &ack}, &out, &remarks)
		return out.String(), err
	}
	must := func(n *process.Node, line string) string {
		t.Helper()
		out, err := do(n, line)
		if err != nil {
			t.Fatalf("%s at %s: %v\n%s", line, n.Name, err, out)
		}
		return out
	}
	for _, n := range nodes {
		must(n, "await members 3")
	}
	must(nodes[0], "rebalance") // so that every node both forwards and serves gate commands
	for _, n := range nodes {
		must(n, "await gates 3 nodes 30s")
	}
	old := fingerprintIn(t, must(nodes[0], "cookie"))
	first, err := cookie.Read(process.CookieFile(dir[0]))
	if err != nil {
		t.Fatal(err)
	}
	var events [3]testkit.Output
	var watching sync.WaitGroup
	stopWatch, endWatch := context.WithCancel(ctx)
	for i, n := range nodes {
		watching.Go(func() {
			n.Client.Watch(stopWatch, repl.Options{Format: repl.Table})(func(line string) { fmt.Fprintln(&events[i], line) })
		})
	}

	var mu sync.Mutex
	var acked []string
	var failed []error
	writing, stop := context.WithCancel(ctx)
	var wg sync.WaitGroup
	finished := func() int {
		mu.Lock()
		defer mu.Unlock()
		return len(acked) + len(failed)
	}
	for i, n := range nodes {
		for w := range 2 {
			wg.Go(func() {
				for k := 0; writing.Err() == nil; k++ {
					p := fmt.Sprintf("%s%d-%d", strings.ToUpper(n.Name), w, k)
					line := "track_entry " + p + " 1"
					if w == 1 {
						line = fmt.Sprintf("gate %d enter %s", 1+(i+k)%4, p)
					}
					out, err := do(n, line)
					mu.Lock()
					if err == nil {
						acked = append(acked, p)
					} else {
						failed = append(failed, fmt.Errorf("%s at %s: %w %s", line, n.Name, err, out))
					}
					mu.Unlock()
				}
			})
		}
	}
	awaitWrites := func(more int) {
		t.Helper()
		for from := finished(); finished() < from+more; time.Sleep(5 * time.Millisecond) {
			if ctx.Err() != nil {
				t.Fatal("the writes have stopped")
			}
		}
	}
	awaitWrites(100)
	begin := time.Now()
	must(nodes[1], "cookie rotate")
	took := time.Since(begin)
	awaitWrites(100)
	must(nodes[2], "cookie rotate")
	awaitWrites(300)
	stop()
	wg.Wait()
	if len(failed) > 0 {
		t.Errorf("%d of %d writes have failed: %v", len(failed), finished(), failed[0])
	}
	for _, n := range nodes {
		must(n, "await converged 30s")
		var has struct {
			Vehicles []struct{ Plate string }
		}
		if err := json.Unmarshal([]byte(must(n, "read")), &has); err != nil {
			t.Fatal(err)
		}
		in := make(map[string]bool)
		for _, v := range has.Vehicles {
			in[v.Plate] = true
		}
		for _, p := range acked {
			if !in[p] {
				t.Fatalf("%s lacks %s", n.Name, p)
			}
		}
		if now := fingerprintIn(t, must(n, "cookie")); now == old {
			t.Errorf("%s still has the first cookie", n.Name)
		}
	}
	must(nodes[0], "verdict")
	second, err := cookie.Read(process.CookieFile(dir[0]))
	if err != nil {
		t.Fatal(err)
	}
	for _, secret := range []string{first, second} {
		err := filepath.WalkDir(dir[0], func(path string, d fs.DirEntry, err error) error {
			isCookieFile := strings.HasPrefix(path, process.CookieFile(dir[0])) // or its backup
			if err != nil || !d.Type().IsRegular() || isCookieFile {
				return nil // ignore err, since a running node may have just deleted the file
			}
			if b, err := os.ReadFile(path); err == nil && bytes.Contains(b, []byte(secret)) {
				t.Errorf("the file %s contains a cookie", filepath.Base(path))
			}
			return nil
		})
		if err != nil {
			t.Error(err)
		}
	}
	endWatch()
	watching.Wait()
	for i, n := range nodes {
		if text := events[i].String(); strings.Contains(text, " failed") || strings.Contains(text, " left  ") {
			t.Errorf("%s has counted another node as failed:\n%s", n.Name, text)
		}
	}
	t.Logf("%d writes; the first rotation took %v", len(acked), took.Round(time.Millisecond))

	var status struct{ Addr string }
	if err := json.Unmarshal([]byte(must(nodes[0], "status")), &status); err != nil {
		t.Fatal(err)
	}
	for how, flags := range map[string][]string{
		"by --join": {"--join", status.Addr, "--discover", "none"},
		"by host":   nil,
	} {
		c := exec.CommandContext(ctx, exe, append([]string{"--sname", "late", "--cookie", first, "-c", "members"}, flags...)...)
		c.Env = []string{"PARKING_RUNTIME_DIR=" + dir[0], "HOME=" + t.TempDir(), "GORACE=atexit_sleep_ms=0"}
		c.Stdout = io.Discard
		var said bytes.Buffer
		c.Stderr = &said
		err := c.Run()
		if err == nil || c.ProcessState.ExitCode() != 1 || !strings.Contains(said.String(), "was rotated") || !strings.Contains(said.String(), "cookie file") {
			t.Errorf("joining %s with the first cookie: %v: %s", how, err, said.String())
		}
	}
}

// fingerprintIn extracts the fingerprint from the JSON output of "cookie". It fails the test unless the node accepts
// exactly one cookie.
func fingerprintIn(t *testing.T, answer string) string {
	t.Helper()
	var c struct {
		Fingerprint string
		Accepted    []string
	}
	if err := json.Unmarshal([]byte(answer), &c); err != nil {
		t.Fatalf("decoding the output of the cookie command: %v\n%s", err, answer)
	}
	if len(c.Accepted) != 1 {
		t.Fatalf("the cookie command lists %d accepted cookies, want 1:\n%s", len(c.Accepted), answer)
	}
	return c.Fingerprint
}
