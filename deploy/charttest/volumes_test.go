package charttest

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	policy "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Volumes must be opt-in. Claim templates are immutable, so they must not contain anything that changes with the
// chart's version.
func TestVolumeClaims(t *testing.T) {
	for text, want := range map[string]string{
		`{}`:                           "",
		`persistence: {size: 5Gi}`:     "",
		`persistence: {enabled: true}`: "1Gi",
		`persistence: {enabled: true, size: null, storageClass: null}`: "1Gi", // as with "helm upgrade --reuse-values"
		`persistence: {enabled: true, size: 5Gi, storageClass: "10"}`:  "5Gi 10",
	} {
		set := onlyObject[*apps.StatefulSet](t, release{name: "lot", values: values(t, text)}.objects(t))
		var got []string
		for _, claim := range set.Spec.VolumeClaimTemplates {
			got = append(got, claim.Spec.Resources.Requests.Storage().String())
			if class := claim.Spec.StorageClassName; class != nil {
				got = append(got, *class)
			}
			if len(claim.Labels)+len(claim.Annotations) > 0 {
				t.Errorf("%s: the claim has the labels %v and the annotations %v", text, claim.Labels, claim.Annotations)
			}
		}
		checkSame(t, text, got, strings.Fields(want))
	}
}

// Without volumes, the lot exists only in memory, so the disruption budget must keep at least one pod running, unless
// the pods join an external node.
func TestBudgetKeepsLot(t *testing.T) {
	for text, want := range map[string]string{
		`replicas: 1`: "0",
		`replicas: 2`: "1",
		`{replicas: 1, persistence: {enabled: true}}`:                          "1",
		`{replicas: 1, extraEnv: [{name: PARKING_JOIN, value: "larry:7946"}]}`: "1",
		`{replicas: 1, podDisruptionBudget: {maxUnavailable: 10%}}`:            "0",
		`podDisruptionBudget: {maxUnavailable: 5}`:                             "2",
		`podDisruptionBudget: {maxUnavailable: 66%}`:                           "66%",
		`podDisruptionBudget: {maxUnavailable: 67%}`:                           "2",
	} {
		budget := onlyObject[*policy.PodDisruptionBudget](t, release{name: "lot", values: values(t, text)}.objects(t))
		checkSame(t, text, []string{budget.Spec.MaxUnavailable.String()}, []string{want})
	}
}

// An upgrade that changes the volumes must be refused until the StatefulSet has been deleted.
func TestUpgradeKeepsVolumes(t *testing.T) {
	const (
		says = "persistence: Kubernetes cannot change the volumes of the StatefulSet lot-parking; keep the old values, or"
		on   = `persistence: {enabled: true, size: 1024Mi}` // Kubernetes normalizes this to 1Gi
	)
	api, config := newFakeAPI(t)
	upgrade := func(text string) release { return release{"lot", values(t, text), true, config} }
	api.apply(release{name: "lot", cluster: config}.objects(t)...)
	expectError(t, upgrade(on), says)

	api.sets.Items = nil // as after "kubectl delete statefulset --cascade=orphan"
	api.applySecret("mine", "cookie", "sesame")
	expectError(t, upgrade(`{cookie: {existingSecret: mine}, persistence: {enabled: true}}`), "doesn't hold the running pods' cookie")
	for range 2 {
		api.apply(upgrade(on).objects(t)...)
	}
	for _, text := range []string{`{}`, `persistence: {enabled: true, size: 2Gi}`, `persistence: {enabled: true, storageClass: fast}`} {
		expectError(t, upgrade(text), says)
	}
}

// If a user reinstalls over a Raft lot's volumes but forgets "ledger: raft", no pod becomes ready, so an upgrade must
// be allowed to correct the setting. Once a pod is ready, the chart must refuse to change the ledger or the gossip
// port. The error for the port must explain how to keep the lot.
func TestCorrectionOfLedger(t *testing.T) {
	api, config := newFakeAPI(t)
	api.apply(release{name: "lot", values: values(t, `persistence: {enabled: true}`), cluster: config}.objects(t)...)
	correction := release{"lot", values(t, `{ledger: raft, persistence: {enabled: true}}`), true, config}
	correction.objects(t)
	api.sets.Items[0].Status.ReadyReplicas = 1
	expectError(t, correction, "keep the old value, or install a second release")
	otherPort := release{"lot", values(t, `{gossip: {port: 7000}, persistence: {enabled: true}}`), true, config}
	expectError(t, otherPort, "reinstall with the new one (the volumes keep the lot)")
}

// With volumes, removed pods remain Raft voters, so the notes must warn if scaling down could lose the quorum.
func TestNotesOfScalingDown(t *testing.T) {
	for _, c := range []struct {
		values   string
		from, to int
		warns    bool
	}{
		{"ledger: raft, persistence: {enabled: true}", 5, 2, true},
		{"ledger: raft, persistence: {enabled: true}", 4, 2, true},
		{"ledger: raft, persistence: {enabled: true}", 7, 4, true},
		{"ledger: raft, persistence: {enabled: true}", 5, 3, false},
		{"ledger: raft, persistence: {enabled: true}", 3, 2, false},
		{"ledger: raft, persistence: {enabled: true}", 2, 5, false},
		{"ledger: raft", 5, 2, false},
		{"persistence: {enabled: true}", 5, 2, false},
	} {
		api, config := newFakeAPI(t)
		with := func(replicas int) map[string]any {
			return values(t, fmt.Sprintf("{%s, replicas: %d}", c.values, replicas))
		}
		api.apply(release{name: "lot", values: with(c.from), cluster: config}.objects(t)...)
		if n := renderNotes(t, release{"lot", with(c.to), true, config}); strings.Contains(n, "helm rollback -n garage lot") != c.warns {
			t.Errorf("%+v: the notes are:\n%s", c, n)
		}
	}
}

// The notes must warn about volume claims left by an earlier installation, but not about those that the running pods use.
func TestNotesOfEarlierClaims(t *testing.T) {
	const says = "WARNING: the pods will reuse volume claims from an earlier installation: data-lot-parking-0.\n"
	api, config := newFakeAPI(t)
	on := values(t, `persistence: {enabled: true}`)
	expect := func(when string, isUpgrade, want bool) {
		t.Helper()
		if n := renderNotes(t, release{"lot", on, isUpgrade, config}); strings.Contains(n, says) != want {
			t.Errorf("%s, the notes are:\n%s", when, n)
		}
	}
	expect("at the first install", false, false)
	api.apply(&core.PersistentVolumeClaim{
		TypeMeta:   metav1.TypeMeta{Kind: "PersistentVolumeClaim", APIVersion: "v1"},
		ObjectMeta: metav1.ObjectMeta{Name: "data-lot-parking-0"},
	})
	expect("at the second install", false, true)
	api.apply(release{name: "lot", cluster: config}.objects(t)...)
	api.sets.Items = nil // as after "kubectl delete statefulset --cascade=orphan"
	expect("when pods get volumes", true, true)
	api.apply(release{"lot", on, true, config}.objects(t)...)
	expect("at a later upgrade", true, false)
	api.sets.Items = nil
	pod := api.objects["pods/lot-parking-0"].(*core.Pod)
	pod.Spec.Volumes = append(pod.Spec.Volumes, core.Volume{Name: "data", VolumeSource: core.VolumeSource{
		PersistentVolumeClaim: &core.PersistentVolumeClaimVolumeSource{ClaimName: "data-lot-parking-0"},
	}})
	expect("when the size of the volumes changes", true, false)
}

// After volumes are added to a running release, as docs/containers.md describes, the lot must survive two pods
// crashing, all pods stopping, and the loss of a volume. Every restarted pod gets a new address.
func TestPodsWithVolumes(t *testing.T) {
	needAddress(t, "127.0.0.2")
	for _, ledger := range []string{"crdt", "raft"} {
		t.Run(ledger, func(t *testing.T) { testPodsWithVolumes(t, ledger) })
	}
}

func testPodsWithVolumes(t *testing.T, ledger string) {
	ports := freePorts(t)
	v := values(t, fmt.Sprintf(`{ledger: %s, gossip: {port: %d}, metrics: {port: %d}, log: {format: text}}`, ledger, ports[0], ports[1]))
	objects := release{name: "lot", values: v}.objects(t)
	set := onlyObject[*apps.StatefulSet](t, objects)
	names := newNameserver(t, set.Spec.ServiceName+"."+namespace+".svc.cluster.local.")
	k := newKubelet(objects, names)
	k.sharedNetwork, k.claims = true, publicDir(t)

	pods, addrs, last := make([]*pod, 3), make([]netip.Addr, 3), netip.MustParseAddr("127.46.2.0")
	// launch starts pods in parallel, and waits until they are ready.
	launch := func(numbers ...int) {
		t.Helper()
		for _, i := range numbers {
			last = last.Next()
			addrs[i] = last
		}
		names.setPods(addrs...)
		for _, i := range numbers {
			pods[i] = k.start(t, podOf(set, i), addrs[i])
		}
		for _, i := range numbers {
			pods[i].await(pods[i].spec.ReadinessProbe)
		}
	}
	replace := func(signal os.Signal, numbers ...int) {
		t.Helper()
		for _, i := range numbers {
			_ = pods[i].cmd.Process.Signal(signal)
		}
		for _, i := range numbers {
			_ = pods[i].stop(syscall.Signal(0)) // signal 0 does nothing, so this only waits for the exit
		}
		launch(numbers...)
		for _, p := range pods {
			p.exec("await members 3 30s")
			p.exec(`await vehicle "ABC 123" 30s`)
		}
	}
	launch(0, 1, 2)
	pods[0].exec(`track_entry "ABC 123" 1`)
	pods[0].exec("await members 3 30s")
	pods[0].exec("await converged 30s")
	replace(syscall.SIGTERM, 1, 2) // scale down to one pod and back

	v["persistence"] = map[string]any{"enabled": true}
	objects = release{name: "lot", values: v}.objects(t)
	set = onlyObject[*apps.StatefulSet](t, objects)
	for i := range pods {
		replace(syscall.SIGTERM, i)
	}
	runHelmTest(t, k, objects)
	replace(os.Kill, 0, 1)
	pods[0].exec("track_entry TWO 1")
	replace(os.Kill, 0, 1, 2)
	pods[1].exec("track_entry KILLED 1")
	replace(syscall.SIGTERM, 0, 1, 2)
	pods[2].exec("track_entry STOPPED 1")

	// Lose one pod's volume.
	pods[0].exec("await converged 30s")
	_ = pods[1].stop(os.Kill)
	if err := os.RemoveAll(filepath.Join(k.claims, "data-"+pods[1].name)); err != nil {
		t.Fatal(err)
	}
	launch(1)
	for _, plate := range []string{"TWO", "KILLED", "STOPPED"} {
		pods[1].exec("await vehicle " + plate + " 30s")
	}
}
