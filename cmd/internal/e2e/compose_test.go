//go:build long

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"parking/node/testkit"
)

// containerTimeout bounds each wait for a container.
const containerTimeout = 60 * time.Second

// needDocker skips the test unless this machine can run containers. It returns the command for Docker Compose.
func needDocker(t *testing.T) (compose []string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
	defer cancel()
	if runtime.GOOS != "linux" {
		t.Skip("on this system containers run in a virtual machine, so the test cannot see their processes or reach their addresses")
	}
	testkit.NeedsCommand(t, "a Docker daemon (scripts/tools/withdocker starts one, as root)", exec.CommandContext(ctx, "docker", "version"))
	for _, name := range hostNames {
		if exec.CommandContext(ctx, "docker", "container", "inspect", name).Run() == nil {
			testkit.Needs(t, "the container name "+name, errors.New("it is in use"))
		}
	}
	if exec.CommandContext(ctx, "docker", "compose", "version").Run() == nil {
		return []string{"docker", "compose"}
	}
	testkit.NeedsProgram(t, "docker-compose", "version")
	return []string{"docker-compose"}
}

// A composition is the three-container cluster in deploy/compose.yaml.
type composition struct {
	t          *testing.T
	compose    []string // "docker compose" or "docker-compose"
	env        []string
	project    string
	image      string
	containers map[string]*container
}

// newComposition builds the image from the current source without starting any containers. The image and containers are
// removed when the test ends.
func newComposition(t *testing.T) *composition {
	t.Helper()
	compose := needDocker(t)
	project := "parking-test-" + strconv.Itoa(os.Getpid())
	c := &composition{t: t, compose: compose, project: project, image: project}
	c.env = append(os.Environ(), "COMPOSE_PROJECT_NAME="+project, "PARKING_IMAGE="+c.image, "PARKING_COOKIE=limozeen")
	dir := t.TempDir()
	build := exec.CommandContext(t.Context(), "go", "build", "-trimpath", "-ldflags=-s -w", "-o", filepath.Join(dir, "parking"), "./cmd/parking")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if err := runQuietly(build); err != nil {
		t.Fatal(err)
	}
	if err := runQuietly(exec.CommandContext(t.Context(), "scripts/licences", filepath.Join(dir, "licences"))); err != nil {
		t.Fatal(err)
	}
	if err := runQuietly(exec.CommandContext(t.Context(), "chmod", "-R", "a+rX", dir)); err != nil {
		t.Fatal(err)
	}
	if err := runQuietly(exec.CommandContext(t.Context(), "docker", "build", "--tag", c.image, "--file", "deploy/local.Dockerfile", dir)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), containerTimeout)
		defer cancel()
		if t.Failed() {
			out, _ := c.command(ctx, "logs", "--no-color", "--tail=60").CombinedOutput()
			t.Logf("the nodes logged\n%s", out)
		}
		if err := runQuietly(c.command(ctx, "down", "--timeout", "1", "--volumes")); err != nil {
			t.Error(err)
		}
		if err := runQuietly(exec.CommandContext(ctx, "docker", "image", "rm", "--force", c.image)); err != nil {
			t.Error(err)
		}
	})
	return c
}

// forSubtest returns a copy of c that reports to t, with its containers map filled in.
func (c *composition) forSubtest(t *testing.T) *composition {
	part := *c
	part.t, part.containers = t, make(map[string]*container)
	for _, name := range hostNames {
		part.containers[name] = newContainer(t, name)
	}
	return &part
}

// shell returns a bash command in which "docker-compose" works with any version of Compose.
func (c *composition) shell() *exec.Cmd {
	sh := exec.CommandContext(c.t.Context(), "bash")
	if c.compose[0] == "docker" { // Compose is a Docker plugin here, so define docker-compose as a function
		sh.Args = append(sh.Args, "-c", `docker-compose() { docker compose "$@"; }; export -f docker-compose; exec bash`)
	}
	sh.Env = c.env
	return sh
}

func (c *composition) command(ctx context.Context, args ...string) *exec.Cmd {
	args = slices.Concat(c.compose[1:], []string{"--file", "deploy/compose.yaml"}, args)
	cmd := exec.CommandContext(ctx, c.compose[0], args...)
	cmd.Env = c.env
	return cmd
}

func (c *composition) up(names ...string) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), containerTimeout)
	defer cancel()
	if err := runQuietly(c.command(ctx, append([]string{"up", "--detach"}, names...)...)); err != nil {
		c.t.Fatal(err)
	}
}

const network = "parking"

func (c *composition) running() (all []*nodeView) {
	for _, name := range hostNames {
		if k := c.containers[name]; k.inspect("{{.State.Running}}") == "true" {
			all = append(all, &k.nodeView)
		}
	}
	return all
}

// awaitCluster waits for the running nodes to agree on members, state and gate owners.
func (c *composition) awaitCluster() {
	c.t.Helper()
	if all := c.running(); !testkit.Poll(containerTimeout, func() bool { return agree(all) }) {
		var state strings.Builder
		for _, v := range all {
			fmt.Fprintf(&state, "\n%s lists %s as alive; gates %s; vehicles %s", v.name, v.aliveNodes(), v.gateOwners(), v.plates())
		}
		c.t.Fatalf("the nodes do not agree after %v%s", containerTimeout, state.String())
	}
}
