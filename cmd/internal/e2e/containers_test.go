//go:build long

package e2e

import (
	"archive/tar"
	"context"
	"flag"
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"
)

var idle = flag.Duration("containers.idle", 2*time.Second, "idle time before the memory of containers is measured")

// imageLimit catches accidental growth: the container image must stay below this many bytes.
const imageLimit = 40e6

type resultTable struct{ table.Writer }

func (f resultTable) addTime(what string, d time.Duration) {
	f.AppendRow(table.Row{what, d.Round(time.Millisecond)})
}

func (f resultTable) addSize(what string, bytes int) {
	f.AppendRow(table.Row{what, strconv.FormatFloat(float64(bytes)/1e6, 'f', 1, 64) + " MB"})
}

// The commands in the console blocks of docs/containers.md must work and print what the page shows. The other subtests
// check that the cluster recovers from container failures, and that a volume preserves the lot.
func TestContainers(t *testing.T) {
	c := newComposition(t)
	t.Run("page", func(t *testing.T) { runConsole(t, "docs/containers.md", c.shell(), containerTimeout) })
	if !t.Failed() {
		t.Run("figures", func(t *testing.T) { c.forSubtest(t).measure() })
	}
	t.Run("volume", func(t *testing.T) { checkVolume(t, c.image) })
}

// checkVolume checks that the image's non-root user can write to a new named volume, and that a replacement container
// recovers the lot from it.
func checkVolume(t *testing.T, image string) {
	name := image + "-volume" // names both the volume and the container
	t.Cleanup(func() {
		_ = exec.Command("docker", "rm", "--force", name).Run()
		_ = exec.Command("docker", "volume", "rm", name).Run()
	})
	k := newContainer(t, name)
	start := func() {
		docker(t, "run", "-d", "--name", name, "-v", name+":/data", "-e", "PARKING_COOKIE=limozeen", image,
			"serve", "--sname", "larry", "--data", "/data")
		k.eventually("answering", func(ctx context.Context) (bool, string) {
			if k.inspect("{{.State.Running}}") != "true" {
				out, _ := exec.CommandContext(ctx, "docker", "logs", name).CombinedOutput()
				t.Fatalf("the node has ended: %s", out)
			}
			out, err := exec.CommandContext(ctx, "docker", "exec", name, "/parking", "attach", "-c", "status").CombinedOutput()
			return err == nil, string(out)
		})
	}
	start()
	k.mustRun("track_entry HEYYOU 1")
	docker(t, "rm", "--force", name)
	start()
	if got := k.plates(); got != "HEYYOU" {
		t.Errorf("the second container has the vehicles %q", got)
	}
}

// measure checks that the cluster recovers when a container is killed, disconnected, given a new address or stopped. It
// logs reaction times, image size and memory use.
func (c *composition) measure() {
	t, f := c.t, resultTable{table.NewWriter()}
	larry, gary, harry := c.containers["larry"], c.containers["gary"], c.containers["harry"]

	size, err := strconv.Atoi(docker(t, "image", "inspect", "--format", "{{.Size}}", c.image))
	if err != nil {
		t.Fatal(err)
	}
	f.addSize("the image", size)
	if size >= imageLimit {
		t.Errorf("the image has %d bytes", size)
	}

	t.Log("start")
	c.up()
	for _, k := range c.containers {
		k.awaitReady(time.Now())
		k.await("members 3")
	}
	c.awaitCluster()
	c.checkIsolation(larry)

	t.Log("walk through")
	larry.mustRun(`track_entry "ABC 123" 1`)
	gary.await(`vehicle "ABC 123"`)
	gary.mustRun(`track_exit "ABC 123" 1`)
	gary.mustRun(`track_entry "2FAST4U" 3`)
	larry.await("vehicle 2FAST4U", `no vehicle "ABC 123"`)
	harry.mustRun("gate 1 enter HEYYOU")
	for _, k := range c.containers {
		k.await("converged")
		if got := k.plates(); got != "2FAST4U HEYYOU" {
			t.Errorf("%s has %s", k.name, got)
		}
	}
	gary.mustRun("rebalance") // so that larry has a gate to fail over when it is killed
	c.awaitCluster()

	t.Log("kill larry")
	moved := []*pendingAwait{gary.startAwait("gates 2 nodes"), harry.startAwait("gates 2 nodes")}
	ended, begin := larry.exitTime(), time.Now()
	docker(t, "kill", larry.name)
	f.addTime("docker kill larry: until its process has ended", (<-ended).Sub(begin))
	for i, k := range []*container{gary, harry} {
		moved[i].wait(begin)
		failed := k.awaitLog(`^larry failed \(`)
		f.addTime("  until for "+k.name+" "+failed.Msg, failed.Time.Sub(begin))
		f.addTime("  until "+k.name+" sees an owner of each gate", k.awaitLog(`\(larry failed\)$`).Time.Sub(begin))
	}
	c.awaitCluster()
	gary.mustRun("track_exit 2FAST4U")

	t.Log("start larry")
	begin = time.Now()
	docker(t, "start", larry.name)
	f.addTime("docker start larry: until it is ready", larry.awaitReady(begin))
	started, err := time.Parse(time.RFC3339Nano, larry.inspect("{{.State.StartedAt}}"))
	if err != nil {
		t.Fatal(err)
	}
	f.addTime("  of which after the start of its process", larry.awaitLog("^ready$").Time.Sub(started))
	larry.await("members 3", "converged")
	if got := larry.plates(); got != "HEYYOU" {
		t.Errorf("after its restart, larry has the vehicles %s", got)
	}
	larry.mustRun("rebalance")
	c.awaitCluster()

	t.Log("disconnect harry")
	address := harry.address()
	lost := []*pendingAwait{larry.startAwait("members 2"), gary.startAwait("members 2")}
	alone := harry.startAwait("members 1")
	begin = time.Now()
	docker(t, "network", "disconnect", network, harry.name)
	f.addTime("network disconnect: until larry reports harry as failed", lost[0].wait(begin))
	f.addTime("network disconnect: until gary reports harry as failed", lost[1].wait(begin))
	f.addTime("network disconnect: until harry reports both others as failed", alone.wait(begin))
	larry.await("gates 2 nodes")
	harry.await("gates 1 node")
	larry.mustRun("gate 1 enter OUTSIDE")
	harry.mustRun("gate 1 enter INSIDE")

	t.Log("connect harry")
	back := []*pendingAwait{larry.startAwait("members 3"), gary.startAwait("members 3"), harry.startAwait("members 3")}
	both := []*pendingAwait{larry.startAwait("vehicle INSIDE"), gary.startAwait("vehicle INSIDE"), harry.startAwait("vehicle OUTSIDE")}
	begin = time.Now()
	docker(t, "network", "connect", "--ip", address, "--alias", network, network, harry.name)
	for i, k := range []*container{larry, gary, harry} {
		f.addTime("network connect: until "+k.name+" has the vehicles from the other side", both[i].wait(begin))
		f.addTime("network connect: until "+k.name+" lists all nodes as alive", back[i].wait(begin))
	}
	c.awaitCluster()
	f.addTime("network connect: until all agree on members, state and gates", time.Since(begin))
	for _, k := range c.containers {
		if got := k.plates(); got != "HEYYOU INSIDE OUTSIDE" {
			t.Errorf("%s has %s", k.name, got)
		}
	}

	t.Log("give harry another address")
	const other = "10.79.46.99"
	docker(t, "network", "disconnect", network, harry.name)
	docker(t, "network", "connect", "--ip", other, "--alias", network, network, harry.name)
	harry.awaitNotReady("has lost the address " + address)
	docker(t, "restart", harry.name)
	begin = time.Now()
	f.addTime("docker restart with another address: until harry is ready", harry.awaitReady(begin))
	larry.await("members 3", "converged")
	f.addTime("  until larry lists it as alive", time.Since(begin))
	var members struct{ Members []struct{ Name, Addr string } }
	larry.get("members", &members)
	for _, m := range members.Members {
		if m.Name == harry.name && m.Addr != other+":7946" {
			t.Errorf("larry has the old address of harry: %s", m.Addr)
		}
	}
	larry.mustRun("rebalance") // give gary a gate to hand over when it stops
	c.awaitCluster()

	t.Log("wait without any commands")
	for _, k := range c.containers {
		k.awaitHealthy()
	}
	select {
	case <-time.After(*idle):
	case <-t.Context().Done():
	}
	total := 0
	for _, name := range hostNames {
		k := c.containers[name]
		own, file := k.memory()
		f.addSize("memory of "+name+"'s process", own)
		f.addSize("  and the loaded part of its program file", file)
		total += own
	}
	f.addSize("memory of all three", total)
	t.Logf("docker stats:\n%s", docker(t, "stats", "--no-stream", "--format", "{{.Name}}\t{{.CPUPerc}}\t{{.MemUsage}}"))

	t.Log("stop gary")
	begin = time.Now()
	docker(t, "stop", gary.name)
	f.addTime("docker stop gary", time.Since(begin))
	if code := gary.inspect("{{.State.ExitCode}}"); code != "143" {
		t.Errorf("gary ended with %s", code)
	}
	larry.await("gates 2 nodes")
	if got := larry.plates(); got != "HEYYOU INSIDE OUTSIDE" {
		t.Errorf("larry has %s", got)
	}
	for _, k := range []*container{larry, gary, harry} {
		lines, err := k.logs()
		if err != nil {
			t.Error(err)
		}
		for _, l := range lines {
			if strings.Contains(l.Msg, "limozeen") {
				t.Errorf("%s logs the cookie: %s", k.name, l.Msg)
			}
		}
	}
	t.Logf("figures:\n%s", f.Render())
}

func (c *composition) checkIsolation(k *container) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), containerTimeout)
	defer cancel()
	image := exec.CommandContext(ctx, "docker", "export", k.name)
	out, err := image.StdoutPipe()
	if err != nil {
		c.t.Fatal(err)
	}
	if err := image.Start(); err != nil {
		c.t.Fatal(err)
	}
	defer image.Wait()
	var files []string
	for r := tar.NewReader(out); ; {
		h, err := r.Next()
		if err == io.EOF {
			break
		} else if err != nil {
			c.t.Fatal(err)
		}
		if h.Typeflag == tar.TypeReg && h.Size > 0 && (!strings.HasPrefix(h.Name, "licences/") || h.Name == "licences/go/LICENSE") {
			files = append(files, h.Name)
		}
	}
	if slices.Sort(files); !slices.Equal(files, []string{"licences/go/LICENSE", "parking"}) {
		c.t.Errorf("the container has the files %q", files)
	}
	status, err := os.ReadFile(k.procDir() + "/status")
	if err != nil {
		c.t.Fatal(err)
	}
	for _, line := range []string{"Uid:\t65532\t65532\t65532\t65532\n", "Gid:\t65532\t65532\t65532\t65532\n", "CapBnd:\t0000000000000000\n", "NoNewPrivs:\t1\n"} {
		if !strings.Contains(string(status), line) {
			c.t.Errorf("/proc of %s does not have the line %q:\n%s", k.name, line, status)
		}
	}
}
