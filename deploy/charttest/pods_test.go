package charttest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	k8s "k8s.io/apimachinery/pkg/runtime"
)

// kubelet runs pods as local processes, isolated only by having their own loopback addresses. Each process gets the
// command, environment and files from its pod spec. If the test runs as root, the process also runs as the spec's user.
type kubelet struct {
	files map[string]map[string][]byte // keyed by "config NAME" or "secret NAME", then file name
	names *nameserver
	// claims is the directory for persistent volumes, which outlive their pods.
	claims string
	// If sharedNetwork is set, each pod serves metrics on its own address only, so that pods can run side by side.
	// Otherwise a pod listens on all addresses, as in Kubernetes.
	sharedNetwork bool
}

func newKubelet(objects []k8s.Object, names *nameserver) *kubelet {
	k := &kubelet{files: make(map[string]map[string][]byte), names: names}
	for _, c := range objectsOf[*core.ConfigMap](objects) {
		files := make(map[string][]byte)
		for name, text := range c.Data {
			files[name] = []byte(text)
		}
		k.files["config "+c.Name] = files
	}
	for _, s := range objectsOf[*core.Secret](objects) {
		k.files["secret "+s.Name] = s.Data
	}
	return k
}

type pod struct {
	t    *testing.T
	name string
	ip   netip.Addr
	root string // where the volumes are mounted
	spec core.Container
	cmd  *exec.Cmd
	env  []string
	user *syscall.SysProcAttr
	out  *bytes.Buffer // safe to read only after the process exits
	end  chan error    // receives Wait's result; put it back after reading
}

// start runs a pod at ip until the test ends.
func (k *kubelet) start(t *testing.T, object core.Pod, ip netip.Addr) *pod {
	t.Helper()
	root := publicDir(t)
	p := &pod{t: t, name: object.Name, ip: ip, root: root, spec: object.Spec.Containers[0], out: new(bytes.Buffer), end: make(chan error, 1)}
	paths := k.mount(t, root, object.Spec)
	for _, e := range p.spec.Env {
		p.env = append(p.env, e.Name+"="+envValue(t, e, object.Name, ip, paths))
	}
	p.env = append(p.env, "PARKING_DNS_SERVER="+k.names.addr)
	if k.sharedNetwork {
		p.env = append(p.env, "PARKING_METRICS="+p.address("metrics"))
	}
	if p.spec.Command[0] != "/parking" {
		t.Fatalf("the image has no %s", p.spec.Command[0])
	}
	p.cmd = exec.Command(buildProgram(t), append(p.spec.Command[1:], p.spec.Args...)...)
	p.cmd.Env, p.cmd.Dir, p.cmd.Stdout, p.cmd.Stderr = p.env, root, p.out, p.out
	if s := object.Spec.SecurityContext; os.Getuid() == 0 {
		p.user = &syscall.SysProcAttr{Credential: &syscall.Credential{
			Uid: uint32(*s.RunAsUser), Gid: uint32(*s.RunAsGroup), Groups: []uint32{uint32(*s.FSGroup)},
		}}
	}
	p.cmd.SysProcAttr = p.user
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() { p.end <- p.cmd.Wait() }()
	t.Cleanup(func() {
		p.stop(os.Kill)
		if t.Failed() {
			t.Logf("%s at %s:\n%s", object.Name, ip, p.out)
		}
	})
	return p
}

// publicDir returns a temporary directory that the pods' users can enter.
func publicDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("/tmp", "pod") // t.TempDir is too long for a Unix socket path
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	if err := os.Chmod(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	return dir
}

// mount creates the pod's volumes under root, and returns a Replacer that maps container paths to host paths.
func (k *kubelet) mount(t *testing.T, root string, spec core.PodSpec) *strings.Replacer {
	t.Helper()
	var moved []string
	for _, m := range spec.Containers[0].VolumeMounts {
		dir := filepath.Join(root, m.MountPath)
		if err := os.MkdirAll(dir, 0o755); err != nil {
			t.Fatal(err)
		}
		moved = append(moved, m.MountPath, dir)
		for _, v := range spec.Volumes {
			switch {
			case v.Name != m.Name:
			case v.ConfigMap != nil:
				writeFiles(t, dir, k.files["config "+v.ConfigMap.Name], 0o644, nil)
			case v.Secret != nil:
				writeFiles(t, dir, k.files["secret "+v.Secret.SecretName], os.FileMode(*v.Secret.DefaultMode), spec.SecurityContext.FSGroup)
			case v.PersistentVolumeClaim != nil:
				mountClaim(t, filepath.Join(k.claims, v.PersistentVolumeClaim.ClaimName), dir, *spec.SecurityContext.FSGroup)
			case v.EmptyDir != nil:
				if err := os.Chmod(dir, 0o777); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	return strings.NewReplacer(moved...)
}

// mountClaim replaces dir with a symlink to volume, creating the volume if necessary. When the test runs as root, root
// owns the volume, so the pod needs group permissions to write to it.
func mountClaim(t *testing.T, volume, dir string, group int64) {
	t.Helper()
	err := errors.Join(os.MkdirAll(volume, 0o770), os.Chmod(volume, 0o770), os.Remove(dir), os.Symlink(volume, dir))
	if os.Getuid() == 0 {
		err = errors.Join(err, os.Chown(volume, 0, int(group)))
	}
	if err != nil {
		t.Fatal(err)
	}
}

// writeFiles writes files to dir and makes dir read-only. When the test runs as root, the files belong to root and are
// readable by the given group, if any.
func writeFiles(t *testing.T, dir string, files map[string][]byte, mode os.FileMode, group *int64) {
	t.Helper()
	own := func(file string) error { return os.Chmod(file, mode) }
	if group != nil && os.Getuid() == 0 {
		own = func(file string) error {
			return errors.Join(os.Chown(file, 0, int(*group)), os.Chmod(file, mode|0o040))
		}
	}
	err := os.Chmod(dir, 0o755)
	for name, text := range files {
		file := filepath.Join(dir, name)
		err = errors.Join(err, os.WriteFile(file, text, 0o600), own(file))
	}
	if err := errors.Join(err, os.Chmod(dir, 0o555)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.Chmod(dir, 0o755) }) // so that the directory can be deleted
}

// envValue resolves e for the given pod, including downward API fields.
func envValue(t *testing.T, e core.EnvVar, name string, ip netip.Addr, paths *strings.Replacer) string {
	t.Helper()
	if e.ValueFrom == nil {
		return paths.Replace(e.Value)
	}
	switch f := e.ValueFrom.FieldRef; {
	case f != nil && f.FieldPath == "metadata.name":
		return name
	case f != nil && f.FieldPath == "status.podIP":
		return ip.String()
	}
	t.Fatalf("the test does not support the source of %s: %v", e.Name, e.ValueFrom)
	return ""
}

func (p *pod) port(name string) int {
	for _, c := range p.spec.Ports {
		if c.Name == name {
			return int(c.ContainerPort)
		}
	}
	return 0
}

func (p *pod) address(port string) string {
	return net.JoinHostPort(p.ip.String(), strconv.Itoa(p.port(port)))
}

func (p *pod) probe(probe *core.Probe) bool {
	url := "http://" + p.address(probe.HTTPGet.Port.String()) + probe.HTTPGet.Path
	client := http.Client{Timeout: time.Duration(probe.TimeoutSeconds) * time.Second}
	answer, err := client.Get(url)
	if err != nil {
		return false
	}
	defer answer.Body.Close()
	_, _ = io.Copy(io.Discard, answer.Body)
	return answer.StatusCode >= 200 && answer.StatusCode < 400
}

// await polls until probe succeeds, and fails the test if the pod exits first.
func (p *pod) await(probe *core.Probe) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.t.Context(), time.Minute)
	defer cancel()
	for tick := time.Tick(50 * time.Millisecond); !p.probe(probe); {
		select {
		case <-tick:
		case <-ctx.Done():
			p.t.Fatalf("%s does not pass %s", p.ip, probe.HTTPGet.Path)
		case err := <-p.end:
			p.end <- err
			p.t.Fatalf("%s ended: %v", p.ip, err)
		}
	}
}

// exec runs command through "parking attach", as a user would with "kubectl exec".
func (p *pod) exec(command string, flags ...string) string {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.t.Context(), time.Minute)
	defer cancel()
	c := exec.CommandContext(ctx, buildProgram(p.t), append([]string{"attach", "-c", command}, flags...)...)
	var stderr strings.Builder
	c.Env, c.Stderr, c.SysProcAttr = p.env, &stderr, p.user
	out, err := c.Output()
	if err != nil {
		p.t.Fatalf("running %q on the pod at %s: got %v, want success; output:\n%s%s", command, p.ip, err, out, stderr.String())
	}
	return string(out)
}

// stop signals the process, waits for it to exit and returns Wait's error. It is safe to call again.
func (p *pod) stop(s os.Signal) error {
	_ = p.cmd.Process.Signal(s) // the process may already have exited
	select {
	case err := <-p.end:
		p.end <- err
		return err
	case <-time.After(time.Minute):
		p.t.Errorf("%s does not end", p.ip)
		return os.ErrDeadlineExceeded
	}
}

// The rendered pods must find each other through the headless Service and pass their probes. A crashed pod must be able
// to rejoin at a new address, and both "helm test" and a cookie rotation must succeed.
func TestPods(t *testing.T) {
	needAddress(t, "127.0.0.2")
	ports := freePorts(t)
	v := values(t, fmt.Sprintf(`{gossip: {port: %d}, metrics: {port: %d}, log: {format: text}}`, ports[0], ports[1]))
	objects := release{name: "lot", values: v}.objects(t)
	set := onlyObject[*apps.StatefulSet](t, objects)
	c := set.Spec.Template.Spec.Containers[0]
	names := newNameserver(t, set.Spec.ServiceName+"."+namespace+".svc.cluster.local.")
	k := newKubelet(objects, names)
	k.sharedNetwork = true

	addrs := make([]netip.Addr, *set.Spec.Replicas)
	for i := range addrs {
		addrs[i] = netip.AddrFrom4([4]byte{127, 46, 0, byte(i + 1)})
	}
	names.setPods(addrs...) // the headless Service includes pods that are not ready
	pods := make([]*pod, len(addrs))
	launch := func(i int, ip netip.Addr) {
		pods[i] = k.start(t, podOf(set, i), ip)
	}
	for i, ip := range addrs {
		launch(i, ip)
	}
	for _, p := range pods {
		p.await(c.StartupProbe)
		p.await(c.ReadinessProbe)
	}
	for _, p := range pods {
		p.exec("await members 3 30s")
	}
	pods[0].exec(`track_entry "ABC 123" 1`)
	pods[1].exec(`await vehicle "ABC 123" 30s`)

	// Kill a pod and restart it at a new address, as Kubernetes would.
	if err := pods[0].stop(os.Kill); err == nil {
		t.Fatal("a killed process ended without an error")
	}
	pods[1].exec("await members 2 30s")
	addrs[0] = netip.AddrFrom4([4]byte{127, 46, 0, 99})
	names.setPods(addrs...)
	launch(0, addrs[0])
	pods[0].await(c.ReadinessProbe)
	for _, p := range pods {
		p.exec("await members 3 30s")
		if out := p.exec("read"); !strings.Contains(out, "ABC 123") {
			t.Errorf("%s lacks the vehicle that the killed pod had recorded:\n%s", p.ip, out)
		}
	}

	runHelmTest(t, k, objects)

	rotateCookie(t, k, pods, objects, launch)
	launch(2, addrs[2])
	pods[2].await(c.ReadinessProbe)
	pods[2].exec("await members 3 30s") // pod 2 can rejoin only with the new cookie

	for _, p := range pods {
		if !p.probe(c.LivenessProbe) {
			t.Errorf("%s would be restarted", p.ip)
		}
	}
	for _, p := range pods {
		var end *exec.ExitError
		if err := p.stop(syscall.SIGTERM); !errors.As(err, &end) || end.ExitCode() != 128+int(syscall.SIGTERM) {
			t.Errorf("%s ended after SIGTERM with %v", p.ip, err)
		}
	}
	if s := names.unknownNames(); len(s) > 0 {
		t.Errorf("the nodes have also looked up the names %v", s)
	}
}

// runHelmTest runs the "helm test" pod, which must succeed and list the vehicle ABC 123.
func runHelmTest(t *testing.T, k *kubelet, objects []k8s.Object) {
	t.Helper()
	test := k.start(t, *onlyObject[*core.Pod](t, objects), netip.AddrFrom4([4]byte{127, 46, 1, 1}))
	select {
	case err := <-test.end:
		test.end <- err
		if err != nil || !strings.Contains(test.out.String(), "ABC 123") {
			t.Errorf("helm test: %v\n%s", err, test.out)
		}
	case <-time.After(2 * time.Minute):
		t.Fatal("helm test does not end")
	}
}

// rotateCookie follows docs/containers.md: add the new cookie to the Secret, tell a node to rotate, then replace the
// old cookie. A pod that starts before the last step must fail with a clear error. On return, pods[2] is stopped.
func rotateCookie(t *testing.T, k *kubelet, pods []*pod, objects []k8s.Object, launch func(int, netip.Addr)) {
	t.Helper()
	files, next := k.files["secret "+onlyObject[*core.Secret](t, objects).Name], []byte("sesame-sesame")
	const dir = "/etc/parking/cookie"
	group := onlyObject[*apps.StatefulSet](t, objects).Spec.Template.Spec.SecurityContext.FSGroup
	for _, p := range pods {
		writeFiles(t, filepath.Join(p.root, dir), map[string][]byte{"next": next}, 0o400, group)
	}
	out := pods[1].exec("cookie rotate "+filepath.Join(pods[1].root, dir, "next"), "--format", "json")
	var result struct {
		Nodes []struct {
			Node, State, Todo string
			Kept              bool
		}
	}
	if err := json.Unmarshal([]byte(out), &result); err != nil {
		t.Fatal(err)
	}
	rotated := make(map[string]bool)
	for _, n := range result.Nodes {
		// The mounted Secret is read-only, so the output must tell the user to update it.
		rotated[n.Node] = n.State == "rotated" && !n.Kept &&
			strings.HasPrefix(n.Todo, "put the new cookie ") && strings.Contains(n.Todo, " before its next start")
	}
	for _, p := range pods {
		if !rotated[p.name] {
			t.Errorf("%s lacks the new cookie, or the answer does not say what to do about its cookie file:\n%s", p.name, out)
		}
	}
	if err := pods[2].stop(os.Kill); err == nil {
		t.Fatal("a killed process ended without an error")
	}
	pods[1].exec("await members 2 30s")
	launch(2, pods[2].ip)
	select {
	case err := <-pods[2].end:
		pods[2].end <- err
		if out := pods[2].out.String(); err == nil || !strings.Contains(out, "rotated") {
			t.Errorf("a pod that started with the old cookie: %v\n%s", err, out)
		}
	case <-time.After(time.Minute):
		t.Error("a pod that started with the old cookie keeps running")
	}
	files["cookie"] = next
}

// freePorts returns two free ports. It listens on the port just below them, which tells concurrent tests that the pair
// is taken. The ports lie above the main module's test ports and below the ephemeral range.
func freePorts(t *testing.T) [2]int {
	t.Helper()
	isFree := func(port int) bool {
		l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
		return err == nil && l.Close() == nil
	}
	for port := 31_000; port < 32_000; port += 3 {
		reservation, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
		if err != nil {
			continue
		}
		t.Cleanup(func() { reservation.Close() })
		if isFree(port+1) && isFree(port+2) {
			return [2]int{port + 1, port + 2}
		}
	}
	t.Fatal("there are no three free ports in a row")
	return [2]int{}
}

func TestPodWithIPv6(t *testing.T) {
	needAddress(t, "::1")
	ports := freePorts(t)
	v := values(t, fmt.Sprintf(`{replicas: 1, gossip: {port: %d}, metrics: {port: %d}, log: {format: text}}`, ports[0], ports[1]))
	objects := release{name: "six", values: v}.objects(t)
	set := onlyObject[*apps.StatefulSet](t, objects)
	names := newNameserver(t, set.Spec.ServiceName+"."+namespace+".svc.cluster.local.")
	names.setPods(netip.IPv6Loopback())
	of := core.Pod{ObjectMeta: set.Spec.Template.ObjectMeta, Spec: set.Spec.Template.Spec}
	of.Name = set.Name + "-0"
	p := newKubelet(objects, names).start(t, of, netip.IPv6Loopback())
	c := of.Spec.Containers[0]
	p.await(c.StartupProbe)
	p.await(c.ReadinessProbe)
	if out := p.exec("members"); !strings.Contains(out, p.address("gossip-tcp")) {
		t.Errorf("the node is not at %s:\n%s", p.address("gossip-tcp"), out)
	}
}
