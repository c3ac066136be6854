package charttest

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	monitoring "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	policy "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/pod-security-admission/api"
	security "k8s.io/pod-security-admission/policy"
)

func init() {
	if err := monitoring.AddToScheme(scheme.Scheme); err != nil {
		panic(err)
	}
}

// eachFile renders the chart with each file in testdata/values, and checks each result in a subtest.
func eachFile(t *testing.T, check func(t *testing.T, values map[string]any, objects []runtime.Object)) {
	for name, values := range valueFiles(t) {
		t.Run(name, func(t *testing.T) {
			check(t, values, release{name: "lot", values: values}.objects(t))
		})
	}
}

func TestObjectsAreNamedAndLabelled(t *testing.T) {
	eachFile(t, func(t *testing.T, _ map[string]any, objects []runtime.Object) {
		seen := make(map[string]bool)
		for _, o := range objects {
			m, err := meta.Accessor(o)
			if err != nil {
				t.Fatal(err)
			}
			name := fmt.Sprintf("%T %s", o, m.GetName())
			if seen[name] {
				t.Errorf("%s is there twice", name)
			}
			seen[name] = true
			for _, label := range []string{"name", "instance", "version", "managed-by", "part-of"} {
				if m.GetLabels()["app.kubernetes.io/"+label] == "" {
					t.Errorf("%s has no label %s", name, label)
				}
			}
			if m.GetNamespace() != "" {
				t.Errorf("%s has a namespace; it must come from the release", name)
			}
		}
	})
}

// The chart's own selectors must match the nodes' pods. Only the NetworkPolicy's must also match the "helm test" pod.
func TestSelectors(t *testing.T) {
	eachFile(t, func(t *testing.T, _ map[string]any, objects []runtime.Object) {
		set := onlyObject[*apps.StatefulSet](t, objects)
		node, test := labels.Set(set.Spec.Template.Labels), labels.Set(onlyObject[*core.Pod](t, objects).Labels)
		expectMatch := func(owner string, selector *metav1.LabelSelector, tests bool) {
			t.Helper()
			s, err := metav1.LabelSelectorAsSelector(selector)
			if err != nil {
				t.Fatal(err)
			}
			if !s.Matches(node) || s.Matches(test) != tests {
				t.Errorf("%s selects nodes: %t, the pod of helm test: %t", owner, s.Matches(node), s.Matches(test))
			}
		}
		expectMatch("the StatefulSet", set.Spec.Selector, false)
		for _, s := range objectsOf[*core.Service](objects) {
			expectMatch("Service "+s.Name, &metav1.LabelSelector{MatchLabels: s.Spec.Selector}, false)
		}
		for _, b := range objectsOf[*policy.PodDisruptionBudget](objects) {
			expectMatch("the PodDisruptionBudget", b.Spec.Selector, false)
		}
		for _, p := range objectsOf[*networking.NetworkPolicy](objects) {
			expectMatch("the NetworkPolicy", &p.Spec.PodSelector, true)
			expectMatch("the incoming rule for gossip", p.Spec.Ingress[0].From[0].PodSelector, true)
			expectMatch("the outgoing rule for gossip", p.Spec.Egress[0].To[0].PodSelector, true)
		}
		for _, c := range set.Spec.Template.Spec.TopologySpreadConstraints {
			if c.WhenUnsatisfiable == core.DoNotSchedule { // a user-supplied constraint, with its own selector
				checkSame(t, "a constraint's own selector", slices.Collect(maps.Keys(c.LabelSelector.MatchLabels)), []string{"app.kubernetes.io/instance"})
				continue
			}
			expectMatch("a topology spread constraint", c.LabelSelector, false)
		}
	})
}

// The pods, Services and NetworkPolicy must agree on the gossip port (TCP and UDP) and the metrics port.
func TestPorts(t *testing.T) {
	eachFile(t, func(t *testing.T, values map[string]any, objects []runtime.Object) {
		gossip, metrics := int32(portIn(values, "gossip", 7946)), int32(portIn(values, "metrics", 9102))
		both := []string{fmt.Sprint("TCP ", gossip), fmt.Sprint("UDP ", gossip)}
		set := onlyObject[*apps.StatefulSet](t, objects)
		container := set.Spec.Template.Spec.Containers[0]
		var ports []string
		named := make(map[string]int32)
		for _, p := range container.Ports {
			ports = append(ports, fmt.Sprint(p.Protocol, " ", p.ContainerPort))
			named[p.Name] = p.ContainerPort
		}
		checkSame(t, "the pods' ports", ports, append(slices.Clone(both), fmt.Sprint("TCP ", metrics)))

		services := make(map[string]*core.Service)
		for _, s := range objectsOf[*core.Service](objects) {
			services[s.Name] = s
			for _, p := range s.Spec.Ports {
				if named[p.TargetPort.String()] != p.Port {
					t.Errorf("Service %s: port %d is %s, which the pods do not have", s.Name, p.Port, p.TargetPort.String())
				}
			}
		}
		headless, client := services[set.Spec.ServiceName], services[set.Name]
		if headless == nil || client == nil || len(services) != 2 {
			t.Fatalf("Services %v", services)
		}
		checkSame(t, "the headless Service", servicePorts(headless), both)
		if headless.Spec.ClusterIP != core.ClusterIPNone || !headless.Spec.PublishNotReadyAddresses {
			t.Error("the headless Service lacks the addresses of pods that are not ready")
		}
		checkSame(t, "the client Service", servicePorts(client), []string{fmt.Sprint("TCP ", metrics)})
		if client.Spec.PublishNotReadyAddresses || client.Spec.ClusterIP == core.ClusterIPNone {
			t.Error("the client Service sends to pods that are not ready")
		}

		for _, p := range objectsOf[*networking.NetworkPolicy](objects) {
			checkSame(t, "gossip in", policyPorts(p.Spec.Ingress[0].Ports), both)
			checkSame(t, "gossip out", policyPorts(p.Spec.Egress[0].Ports), both)
			checkSame(t, "metrics in", policyPorts(p.Spec.Ingress[1].Ports), []string{fmt.Sprint("TCP ", metrics)})
			checkSame(t, "names out", policyPorts(p.Spec.Egress[1].Ports), []string{"TCP 53", "TCP 5353", "UDP 53", "UDP 5353"})
			if len(p.Spec.Ingress[1].From) == 0 {
				t.Error("the policy lets every pod read the metrics")
			}
			checkSame(t, "directions", p.Spec.PolicyTypes, []networking.PolicyType{networking.PolicyTypeEgress, networking.PolicyTypeIngress})
		}
		for _, m := range objectsOf[*monitoring.ServiceMonitor](objects) {
			s, err := metav1.LabelSelectorAsSelector(&m.Spec.Selector)
			if err != nil {
				t.Fatal(err)
			}
			if !s.Matches(labels.Set(client.Labels)) || s.Matches(labels.Set(headless.Labels)) || m.Spec.Endpoints[0].Port != client.Spec.Ports[0].Name {
				t.Error("the ServiceMonitor does not select exactly one Service with the metrics port")
			}
		}
	})
}

func portIn(values map[string]any, section string, preset int) int {
	if m, ok := values[section].(map[string]any); ok {
		if p, ok := m["port"].(float64); ok {
			return int(p)
		}
	}
	return preset
}

func servicePorts(s *core.Service) (ports []string) {
	for _, p := range s.Spec.Ports {
		ports = append(ports, fmt.Sprint(p.Protocol, " ", p.Port))
	}
	return ports
}

func policyPorts(of []networking.NetworkPolicyPort) (ports []string) {
	for _, p := range of {
		ports = append(ports, fmt.Sprint(*p.Protocol, " ", p.Port))
	}
	return ports
}

// checkSame compares two slices, ignoring order.
func checkSame[T ~string](t *testing.T, what string, got, want []T) {
	t.Helper()
	got, want = slices.Clone(got), slices.Clone(want)
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("%s: %v, want %v", what, got, want)
	}
}

// The pods must meet the "restricted" Pod Security Standard, as judged by Kubernetes' own admission checks.
func TestPodsAreRestricted(t *testing.T) {
	evaluator, err := security.NewEvaluator(security.DefaultChecks(), nil)
	if err != nil {
		t.Fatal(err)
	}
	restricted := api.LevelVersion{Level: api.LevelRestricted, Version: api.LatestVersion()}
	eachFile(t, func(t *testing.T, _ map[string]any, objects []runtime.Object) {
		for _, pod := range pods(t, objects) {
			for _, r := range evaluator.EvaluatePod(restricted, &pod.ObjectMeta, &pod.Spec) {
				if !r.Allowed {
					t.Errorf("pod %s violates the \"restricted\" Pod Security Standard: %s: %s", pod.Name, r.ForbiddenReason, r.ForbiddenDetail)
				}
			}
			if token := pod.Spec.AutomountServiceAccountToken; token == nil || *token {
				t.Errorf("%s gets a token for the Kubernetes API", pod.Name)
			}
			if links := pod.Spec.EnableServiceLinks; links == nil || *links {
				t.Errorf("%s gets environment variables for Services", pod.Name)
			}
			for _, c := range pod.Spec.Containers {
				if ro := c.SecurityContext.ReadOnlyRootFilesystem; ro == nil || !*ro {
					t.Errorf("%s can write to its root file system", pod.Name)
				}
			}
		}
	})
}

// Users may add pod labels and annotations, but must not be able to override the chart's.
func TestUserLabels(t *testing.T) {
	v := values(t, `{podLabels: {team: garage, app.kubernetes.io/component: mine}, podAnnotations: {checksum/settings: none, a: b}}`)
	pod := onlyObject[*apps.StatefulSet](t, release{name: "lot", values: v}.objects(t)).Spec.Template
	if pod.Labels["team"] != "garage" || pod.Labels["app.kubernetes.io/component"] != "node" {
		t.Errorf("labels %v", pod.Labels)
	}
	if pod.Annotations["a"] != "b" || len(pod.Annotations["checksum/settings"]) != 64 {
		t.Errorf("annotations %v", pod.Annotations)
	}
}

// pods returns the first node's pod and the "helm test" pod.
func pods(t *testing.T, objects []runtime.Object) []core.Pod {
	t.Helper()
	set := onlyObject[*apps.StatefulSet](t, objects)
	return []core.Pod{podOf(set, 0), *onlyObject[*core.Pod](t, objects)}
}

// podOf builds a StatefulSet's pod as Kubernetes would, with a volume per claim template.
func podOf(set *apps.StatefulSet, number int) core.Pod {
	pod := core.Pod{ObjectMeta: set.Spec.Template.ObjectMeta, Spec: *set.Spec.Template.Spec.DeepCopy()}
	pod.Name = fmt.Sprintf("%s-%d", set.Name, number)
	for _, claim := range set.Spec.VolumeClaimTemplates {
		source := core.VolumeSource{PersistentVolumeClaim: &core.PersistentVolumeClaimVolumeSource{ClaimName: claim.Name + "-" + pod.Name}}
		pod.Spec.Volumes = append(pod.Spec.Volumes, core.Volume{Name: claim.Name, VolumeSource: source})
	}
	return pod
}

// The chart must create the service account, ConfigMaps and mounted Secrets that a pod uses, unless the values name
// existing ones.
func TestReferences(t *testing.T) {
	eachFile(t, func(t *testing.T, values map[string]any, objects []runtime.Object) {
		there := map[string]bool{"Secret lot-7-secrets": true, "ServiceAccount default": true, "ConfigMap lot-7-extra": true}
		for _, o := range objects {
			m, err := meta.Accessor(o)
			if err != nil {
				t.Fatal(err)
			}
			there[o.GetObjectKind().GroupVersionKind().Kind+" "+m.GetName()] = true
		}
		for _, pod := range pods(t, objects) {
			need := []string{"ServiceAccount " + pod.Spec.ServiceAccountName}
			mounted := make(map[string]bool)
			for _, v := range pod.Spec.Volumes {
				mounted[v.Name] = true
				if v.ConfigMap != nil {
					need = append(need, "ConfigMap "+v.ConfigMap.Name)
				}
				if v.Secret != nil {
					need = append(need, "Secret "+v.Secret.SecretName)
				}
			}
			for _, m := range pod.Spec.Containers[0].VolumeMounts {
				if !mounted[m.Name] {
					t.Errorf("%s mounts %s, which does not exist", pod.Name, m.Name)
				}
			}
			for _, e := range pod.Spec.Containers[0].Env {
				if e.ValueFrom != nil && e.ValueFrom.ConfigMapKeyRef != nil {
					need = append(need, "ConfigMap "+e.ValueFrom.ConfigMapKeyRef.Name)
				}
			}
			for _, n := range need {
				if !there[n] {
					t.Errorf("%s refers to %s, which does not exist", pod.Name, n)
				}
			}
		}
	})
}

func TestStatefulSet(t *testing.T) {
	objects := release{name: "parking", values: nil}.objects(t)
	set := onlyObject[*apps.StatefulSet](t, objects)
	pod := set.Spec.Template.Spec
	if set.Name != "parking" || *set.Spec.Replicas != 3 || set.Spec.PodManagementPolicy != apps.ParallelPodManagement {
		t.Errorf("%s, %d pods, %s", set.Name, *set.Spec.Replicas, set.Spec.PodManagementPolicy)
	}
	if *pod.TerminationGracePeriodSeconds != 30 {
		t.Errorf("the grace period is %d s", *pod.TerminationGracePeriodSeconds)
	}
	c := pod.Containers[0]
	for path, probes := range map[string][]*core.Probe{"/livez": {c.LivenessProbe, c.StartupProbe}, "/readyz": {c.ReadinessProbe}} {
		for _, p := range probes {
			if p.HTTPGet.Path != path || p.HTTPGet.Port != intstr.FromString("metrics") {
				t.Errorf("a probe requests %v, want %s on the metrics port", p.HTTPGet, path)
			}
		}
	}
	if budget := onlyObject[*policy.PodDisruptionBudget](t, objects).Spec.MaxUnavailable; budget.IntValue() != 1 {
		t.Errorf("%v pods may be evicted at once", budget)
	}
	if mode := *pod.Volumes[1].Secret.DefaultMode; mode != 0o400 {
		t.Errorf("the cookie has mode %o", mode)
	}
}

// GOMEMLIMIT must be 90% of the memory limit, in bytes, or unset if there is no limit. extraEnv overrides it.
func TestGoMemLimit(t *testing.T) {
	for limit, want := range map[string]string{
		"256Mi": "241591910", "1Gi": "966367641", "2G": "1800000000", "1000000": "900000", "500k": "450000", "": "",
	} {
		v := values(t, `resources: {limits: null}`)
		if limit != "" {
			v = values(t, fmt.Sprintf(`resources: {limits: {memory: %q}}`, limit))
		}
		checkSame(t, "limit "+limit, memLimits(release{name: "lot", values: v}.objects(t)), strings.Fields(want))
	}
	own := values(t, `extraEnv: [{name: GOMEMLIMIT, value: 100MiB}]`)
	checkSame(t, "from extraEnv", memLimits(release{name: "lot", values: own}.objects(t)), []string{"100MiB"})
}

// memLimits returns every GOMEMLIMIT in the nodes' environment, so that a test can detect duplicates.
func memLimits(objects []runtime.Object) (limits []string) {
	for _, e := range objectsOf[*apps.StatefulSet](objects)[0].Spec.Template.Spec.Containers[0].Env {
		if e.Name == "GOMEMLIMIT" {
			limits = append(limits, e.Value)
		}
	}
	return limits
}

// The pods must not carry a version label, or every new chart version would restart them.
func TestPodLabelsHaveNoVersion(t *testing.T) {
	eachFile(t, func(t *testing.T, values map[string]any, objects []runtime.Object) {
		set := onlyObject[*apps.StatefulSet](t, objects)
		own, _ := values["podLabels"].(map[string]any)
		for label := range set.Spec.Template.Labels {
			if _, selects := set.Spec.Selector.MatchLabels[label]; !selects && own[label] == nil {
				t.Errorf("the pods have the label %s", label)
			}
		}
	})
}

// Changing a setting must restart the pods, but changing replicas or the cookie must not.
func TestChangesThatRestartPods(t *testing.T) {
	sum := func(text string) string {
		objects := release{name: "lot", values: values(t, text)}.objects(t)
		return onlyObject[*apps.StatefulSet](t, objects).Spec.Template.Annotations["checksum/settings"]
	}
	was := sum(`cookie: {value: limozeen}`)
	if sum(`{replicas: 5, cookie: {value: sesame}}`) != was {
		t.Error("a change of the number of pods or of the cookie restarts all pods")
	}
	for _, change := range []string{`gates: 5`, `log: {level: debug}`, `metrics: {port: 9103}`, `gossip: {port: 7947}`, `noFaults: true`} {
		if sum(change) == was {
			t.Errorf("the change %s does not restart the pods", change)
		}
	}
}
