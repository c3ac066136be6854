package charttest

import (
	"strings"
	"testing"

	"helm.sh/helm/v4/pkg/chart/v2/loader"
)

func TestInvalidValues(t *testing.T) {
	for _, c := range []struct{ values, says string }{
		{`replicas: 0`, "/replicas': minimum: got 0, want 1"},
		{`replicas: three`, "/replicas': got string, want integer"},
		{`replica: 3`, "additional properties 'replica' not allowed"},
		{`image: {tag: "a b"}`, "/image/tag': 'a b' does not match pattern"},
		{`image: {digest: sha256:1234}`, "/image/digest': 'sha256:1234' does not match pattern"},
		{`image: {repository: "parking:latest", pullPolicy: Sometimes}`, "/image/pullPolicy': value must be one of 'IfNotPresent', 'Always', 'Never'"},
		{`gates: 257`, "/gates': maximum: got 257, want 256"},
		{`spaces: 1.5`, "/spaces': got number, want integer"},
		{`ack: -1`, "/ack': minimum: got -1, want 0"},
		{`ledger: paxos`, "/ledger': value must be one of 'crdt', 'raft'"},
		{`{ledger: raft, ack: 1}`, "ack only applies to the crdt ledger; under raft, every write is already stored on a majority of the nodes"},
		{`{ledger: raft, replicas: 1}`, "replicas is 1, but a single raft node never becomes ready; set replicas to 3"},
		{`{ledger: raft, replicas: 1, persistence: {enabled: true}}`, "never becomes ready"},
		{`{ledger: raft, replicas: 1, extraEnv: [{name: PARKING_JOIN, value: ""}]}`, "never becomes ready"},
		{`{replicas: 1, extraEnv: [{name: PARKING_LEDGER, value: raft}]}`, "never becomes ready"},
		{`persistence: {size: 1GB}`, "/persistence/size': '1GB' does not match pattern"},
		{`persistence: {storageClass: Fast}`, "/persistence/storageClass': 'Fast' does not match pattern"},
		{`{persistence: {enabled: true}, extraEnv: [{name: PARKING_DATA, value: /x}]}`, "extraEnv sets PARKING_DATA, which the chart sets"},
		{`push: pigeon`, "/push': value must be one of 'gossip', 'fanout'"},
		{`profile: wan`, "/profile': value must be one of 'lan', 'laptop'"},
		{`log: {level: loud}`, "/log/level': value must be one of 'debug', 'info', 'warn', 'error'"},
		{`metrics: {port: 80}`, "/metrics/port': minimum: got 80, want 1,024"},
		{`metrics: {port: 7946}`, "gossip.port and metrics.port are both 7946; choose a different port for one of them"},
		{`{livePage: true, metrics: {port: 4000}}`, "livePage and metrics.port both need port 4000; choose a different metrics.port"},
		{`cluster: Lot_7`, "/cluster': 'Lot_7' does not match pattern"},
		{`cookie: {value: a, existingSecret: b}`, "cookie.value and cookie.existingSecret can't be combined; set only one of them"},
		{`cookie: {value: "  "}`, "/cookie/value': '  ' does not match pattern"},
		{`cookie: {key: ../../cookie}`, "/cookie/key': '../../cookie' does not match pattern"},
		{`resources: {limits: {memory: half a gig}}`, "/resources/limits/memory': 'half a gig' does not match pattern"},
		{`resources: {limits: {memory: 268435456}}`, "/resources/limits/memory': got number, want string"},
		{`resources: {limits: {gpu: "1"}}`, "additional properties 'gpu' not allowed"},
		// Helm's --set parses {} as [""].
		{`affinity: {podAntiAffinity: [""]}`, "/affinity/podAntiAffinity': got array, want null or object"},
		{`affinity: {podAffinity: [""]}`, "/affinity/podAffinity': got array, want null or object"},
		{`affinity: {nodeAffinity: [""]}`, "/affinity/nodeAffinity': got array, want null or object"},
		{`runAsUser: 0`, "/runAsUser': minimum: got 0, want 1"},
		{`podDisruptionBudget: {maxUnavailable: 0}`, "/podDisruptionBudget/maxUnavailable': minimum: got 0, want 1"},
		{`service: {ipFamilies: [IPv5]}`, "/service/ipFamilies/0': value must be one of 'IPv4', 'IPv6'"},
		{`extraEnv: [{name: A-B, value: c}]`, "/extraEnv/0/name': 'A-B' does not match pattern"},
		{`extraEnv: [{name: PARKING_COOKIE, value: limozeen}]`, "extraEnv sets PARKING_COOKIE, which the chart sets itself; use the corresponding setting in values.yaml"},
		{`extraEnv: [{name: PARKING_CLUSTER, value: east}]`, "extraEnv sets PARKING_CLUSTER, which the chart sets itself"},
		{`extraEnv: [{name: PARKING_Log_Level, value: debug}]`, "extraEnv sets PARKING_Log_Level, which the chart sets itself"},
		{`extraEnv: [{name: A, value: b}, {name: A, value: c}]`, "extraEnv sets A twice"},
		{`terminationGracePeriodSeconds: 1`, "/terminationGracePeriodSeconds': minimum: got 1, want 10"},
		{`fullnameOverride: parking-of-the-old-town-garage`, "/fullnameOverride': 'parking-of-the-old-town-garage' does not match pattern"},
		{`resources: {limits: {cpu: 0}}`, "/resources/limits/cpu': exclusiveMinimum: got 0, want 0"},
		{`log: null`, "missing property 'log'"},
		{`clusterDomain: ""`, "/clusterDomain': '' does not match pattern"},
	} {
		t.Run(c.values, func(t *testing.T) { expectError(t, release{name: "lot", values: values(t, c.values)}, c.says) })
	}
	for name, says := range map[string]string{
		"parking-of-the-old-town-garage": `the name "parking-of-the-old-town-garage" is too long: node names are limited to 32 characters, including the pod's number`,
		"parking.v2":                     `the name "parking.v2" is not valid for nodes and Services; set fullnameOverride`,
		"7-parking":                      `the name "7-parking" is not valid for nodes and Services; set fullnameOverride`,
	} {
		t.Run(name, func(t *testing.T) { expectError(t, release{name: name}, says) })
	}
}

// Setting any value to null must either violate the schema or still render valid objects.
func TestNullValues(t *testing.T) {
	c, err := loader.Load(chartDir)
	if err != nil {
		t.Fatal(err)
	}
	refused := 0
	var each func(all map[string]any, path string)
	each = func(all map[string]any, path string) {
		for name, value := range all {
			text := path + name + ": null" + strings.Repeat("}", strings.Count(path, "{"))
			r := release{name: "lot", values: values(t, text)}
			if _, err := r.render(); err == nil {
				r.objects(t)
			} else if refused++; !strings.Contains(err.Error(), "missing property '"+name+"'") {
				t.Errorf("rendering with %q: got %v, want success or the schema error \"missing property '%s'\"", text, err, name)
			}
			if section, ok := value.(map[string]any); ok {
				each(section, path+name+": {")
			}
		}
	}
	each(c.Values, "")
	if refused < 20 {
		t.Errorf("the schema refuses only %d null values", refused)
	}
}

// "helm upgrade --reuse-values" keeps the old chart's values, so the chart must render even if newer values are missing.
func TestValuesOfEarlierChart(t *testing.T) {
	r := release{name: "lot", values: values(t, "{ledger: null, livePage: null, persistence: null}")}
	if _, err := r.render(); err != nil {
		t.Error(err)
	}
}

// These values resemble invalid ones, but must be accepted.
func TestValidValues(t *testing.T) {
	for _, text := range []string{
		`{ledger: raft, replicas: 2}`,
		`{ledger: raft, replicas: 1, extraEnv: [{name: PARKING_JOIN, value: "larry.example:7946"}]}`,
		`{replicas: 1, extraEnv: [{name: PARKING_LEDGER, value: crdt}]}`,
		`extraEnv: [{name: PARKING_DATA, value: /run/parking/data}]`,
	} {
		t.Run(text, func(t *testing.T) { release{name: "lot", values: values(t, text)}.objects(t) })
	}
}

func expectError(t *testing.T, r release, says string) {
	t.Helper()
	_, err := r.render()
	if err == nil || !strings.Contains(err.Error(), says) {
		t.Errorf("error %v; want one that says %q", err, says)
	}
}
