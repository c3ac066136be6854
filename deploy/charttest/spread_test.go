package charttest

import (
	"fmt"
	"testing"

	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/common/util"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/engine"
	"helm.sh/helm/v4/pkg/strvals"
	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	sigsyaml "sigs.k8s.io/yaml"
)

// Fragments of a pod spec, as YAML. The selectors match a Helm release named "lot".
const (
	hostnameRule = `maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway`
	zoneRule     = `maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: ScheduleAnyway`
	lotSelector  = `labelSelector: {matchLabels:
		{app.kubernetes.io/name: parking, app.kubernetes.io/instance: lot, app.kubernetes.io/component: node}}`

	byHostname = `{` + hostnameRule + `, ` + lotSelector + `}`
	byZone     = `{` + zoneRule + `, ` + lotSelector + `}`

	preferOtherZones = `podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution:
		[{weight: 100, podAffinityTerm: {topologyKey: topology.kubernetes.io/zone, ` + lotSelector + `}}]}`
	onARM = `nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution:
		{nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/arch, operator: In, values: [arm64]}]}]}}`
	databaseTerm = `{requiredDuringSchedulingIgnoredDuringExecution:
		[{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: database}}}]}`

	defaultSpread = `{topologySpreadConstraints: [` + byHostname + `], affinity: {` + preferOtherZones + `}}`
)

// The chart must replace the default zone spread constraint with an anti-affinity, because on a cluster without zones
// that constraint would also stop pods being spread across hosts. It must not do so if the user has changed the
// constraints or set a podAntiAffinity.
func TestSpread(t *testing.T) {
	for _, test := range []struct {
		name   string
		values string // a values file
		set    string // the argument of --set
		want   string
	}{
		{
			name: "defaults",
			want: defaultSpread,
		},
		{
			name:   "default constraints in a file",
			values: `topologySpreadConstraints: [{` + hostnameRule + `}, {` + zoneRule + `}]`,
			want:   defaultSpread,
		},
		{
			name:   "default constraints with --set",
			values: `topologySpreadConstraints: [{` + hostnameRule + `}, {` + zoneRule + `}]`,
			set:    "topologySpreadConstraints[0].maxSkew=1,topologySpreadConstraints[1].maxSkew=1",
			want:   defaultSpread,
		},
		{
			name:   "null affinity",
			values: `affinity: null`,
			want:   defaultSpread,
		},
		{
			name:   "null podAntiAffinity",
			values: `affinity: {podAntiAffinity: null}`,
			want:   defaultSpread,
		},
		{
			name:   "nodeAffinity",
			values: `affinity: {` + onARM + `}`,
			want:   `{topologySpreadConstraints: [` + byHostname + `], affinity: {` + onARM + `, ` + preferOtherZones + `}}`,
		},
		{
			name:   "podAffinity",
			values: `affinity: {podAffinity: ` + databaseTerm + `}`,
			want: `{topologySpreadConstraints: [` + byHostname + `],
				affinity: {podAffinity: ` + databaseTerm + `, ` + preferOtherZones + `}}`,
		},
		{
			name:   "podAntiAffinity",
			values: `affinity: {podAntiAffinity: ` + databaseTerm + `}`,
			want:   `{topologySpreadConstraints: [` + byHostname + `, ` + byZone + `], affinity: {podAntiAffinity: ` + databaseTerm + `}}`,
		},
		{
			name:   "empty podAntiAffinity",
			values: `affinity: {podAntiAffinity: {}}`,
			want:   `{topologySpreadConstraints: [` + byHostname + `, ` + byZone + `], affinity: {podAntiAffinity: {}}}`,
		},
		{
			name:   "empty constraints",
			values: `topologySpreadConstraints: []`,
			want:   `{}`,
		},
		{
			name:   "null constraints",
			values: `topologySpreadConstraints: null`,
			want:   `{}`,
		},
		{
			name:   "only the hostname constraint",
			values: `topologySpreadConstraints: [{` + hostnameRule + `}]`,
			want:   `topologySpreadConstraints: [` + byHostname + `]`,
		},
		{
			name:   "reordered constraints",
			values: `topologySpreadConstraints: [{` + zoneRule + `}, {` + hostnameRule + `}]`,
			want:   `topologySpreadConstraints: [` + byZone + `, ` + byHostname + `]`,
		},
		{
			name:   "constraint with an extra field",
			values: `topologySpreadConstraints: [{` + hostnameRule + `}, {` + zoneRule + `, nodeTaintsPolicy: Honor}]`,
			want:   `topologySpreadConstraints: [` + byHostname + `, {` + zoneRule + `, nodeTaintsPolicy: Honor, ` + lotSelector + `}]`,
		},
		{
			name:   "custom constraints and nodeAffinity",
			values: `{topologySpreadConstraints: [{` + zoneRule + `}], affinity: {` + onARM + `}}`,
			want:   `{topologySpreadConstraints: [` + byZone + `], affinity: {` + onARM + `}}`,
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			v := values(t, test.values)
			if err := strvals.ParseInto(test.set, v); err != nil {
				t.Fatalf("parsing --set %s: %v", test.set, err)
			}

			got := renderSpread(t, v)

			if want := parseSpread(t, test.want); got != want {
				t.Errorf("rendering with values %q and --set %q: got\n%s\nwant\n%s", test.values, test.set, got, want)
			}
		})
	}
}

// The template recognizes the default constraints by comparing them with its own copy. If values.yaml changes, the
// template must keep recognizing the old list too, because "helm upgrade --reuse-values" carries it forward.
func TestTemplateRecognizesDefaultConstraints(t *testing.T) {
	set := onlyObject[*apps.StatefulSet](t, release{name: "lot"}.objects(t))

	if got := set.Spec.Template.Spec.Affinity; got == nil || got.PodAntiAffinity == nil {
		t.Errorf("rendering with the defaults: got affinity %v, want a podAntiAffinity; "+
			"does $defaults in statefulset.yaml match topologySpreadConstraints in values.yaml?", got)
	}
}

// Releases that share a namespace must not push each other's pods out of a zone.
func TestAntiAffinitySelectsOwnRelease(t *testing.T) {
	for _, name := range []string{"east", "west"} {
		t.Run(name, func(t *testing.T) {
			set := onlyObject[*apps.StatefulSet](t, release{name: name}.objects(t))
			affinity := set.Spec.Template.Spec.Affinity
			if affinity == nil || affinity.PodAntiAffinity == nil {
				t.Fatalf("rendering release %s: got affinity %v, want a podAntiAffinity", name, affinity)
			}

			for _, term := range affinity.PodAntiAffinity.PreferredDuringSchedulingIgnoredDuringExecution {
				if got, want := term.PodAffinityTerm.LabelSelector.String(), set.Spec.Selector.String(); got != want {
					t.Errorf("rendering release %s: got anti-affinity selector %s, want %s", name, got, want)
				}
			}
		})
	}
}

// A parent chart can read this chart's values, so adding the anti-affinity must not modify them.
func TestSpreadLeavesValuesUnchanged(t *testing.T) {
	c, err := loader.Load(chartDir)
	if err != nil {
		t.Fatal(err)
	}
	options := common.ReleaseOptions{Name: "lot", Namespace: namespace, IsInstall: true}
	top, err := util.ToRenderValues(c, values(t, `affinity: {`+onARM+`}`), options, common.DefaultCapabilities)
	if err != nil {
		t.Fatal(err)
	}
	want := fmt.Sprint(top["Values"])

	if _, err := engine.Render(c, top); err != nil {
		t.Fatal(err)
	}

	if got := fmt.Sprint(top["Values"]); got != want {
		t.Errorf("rendering with a nodeAffinity changed .Values: got\n%s\nwant\n%s", got, want)
	}
}

// renderSpread renders a release named "lot" and returns its pods' spread constraints and affinity as canonical YAML.
func renderSpread(t *testing.T, v map[string]any) string {
	t.Helper()
	set := onlyObject[*apps.StatefulSet](t, release{name: "lot", values: v}.objects(t))
	return formatSpread(t, set.Spec.Template.Spec)
}

// parseSpread converts a partial pod spec to the form that renderSpread returns.
func parseSpread(t *testing.T, text string) string {
	t.Helper()
	var spec core.PodSpec
	if err := sigsyaml.UnmarshalStrict([]byte(text), &spec); err != nil {
		t.Fatalf("parsing %s: %v", text, err)
	}
	return formatSpread(t, spec)
}

func formatSpread(t *testing.T, spec core.PodSpec) string {
	t.Helper()
	text, err := sigsyaml.Marshal(map[string]any{
		"topologySpreadConstraints": spec.TopologySpreadConstraints,
		"affinity":                  spec.Affinity,
	})
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
