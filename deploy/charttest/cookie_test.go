package charttest

import (
	"encoding/base64"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync"
	"testing"

	helm "helm.sh/helm/v4/pkg/release/v1"
	"helm.sh/helm/v4/pkg/release/v1/util"
	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
)

// fakeAPI is a Kubernetes API server for Helm's lookup function. It holds one namespace's Secrets, ConfigMaps, volume
// claims and StatefulSets, and each StatefulSet's first pod.
type fakeAPI struct {
	mu      sync.Mutex
	objects map[string]runtime.Object // keyed by RESOURCE/NAME, such as secrets/mine
	sets    apps.StatefulSetList
}

func newFakeAPI(t *testing.T) (*fakeAPI, *rest.Config) {
	c := &fakeAPI{objects: make(map[string]runtime.Object)}
	c.sets.TypeMeta = metav1.TypeMeta{Kind: "StatefulSetList", APIVersion: "apps/v1"}
	mux := http.NewServeMux()
	resources := func(path, version string, kinds ...string) {
		list := metav1.APIResourceList{TypeMeta: metav1.TypeMeta{Kind: "APIResourceList", APIVersion: "v1"}, GroupVersion: version}
		for _, kind := range kinds {
			list.APIResources = append(list.APIResources, metav1.APIResource{Name: strings.ToLower(kind) + "s", Namespaced: true, Kind: kind})
		}
		mux.HandleFunc("GET "+path, func(w http.ResponseWriter, _ *http.Request) { writeJSON(w, http.StatusOK, list) })
	}
	resources("/api/v1", "v1", "Secret", "ConfigMap", "Pod", "PersistentVolumeClaim")
	resources("/apis/apps/v1", "apps/v1", "StatefulSet")
	mux.HandleFunc("GET /apis/apps/v1/namespaces/"+namespace+"/statefulsets", func(w http.ResponseWriter, _ *http.Request) {
		c.mu.Lock()
		defer c.mu.Unlock()
		writeJSON(w, http.StatusOK, c.sets)
	})
	mux.HandleFunc("GET /api/v1/namespaces/"+namespace+"/configmaps", func(w http.ResponseWriter, _ *http.Request) {
		c.mu.Lock()
		defer c.mu.Unlock()
		list := core.ConfigMapList{TypeMeta: metav1.TypeMeta{Kind: "ConfigMapList", APIVersion: "v1"}}
		for _, o := range c.objects {
			if config, ok := o.(*core.ConfigMap); ok {
				list.Items = append(list.Items, *config)
			}
		}
		writeJSON(w, http.StatusOK, list)
	})
	mux.HandleFunc("GET /api/v1/namespaces/"+namespace+"/{resource}/{name}", func(w http.ResponseWriter, r *http.Request) {
		c.mu.Lock()
		defer c.mu.Unlock()
		if o := c.objects[r.PathValue("resource")+"/"+r.PathValue("name")]; o != nil {
			writeJSON(w, http.StatusOK, o)
			return
		}
		writeJSON(w, http.StatusNotFound, metav1.Status{
			TypeMeta: metav1.TypeMeta{Kind: "Status", APIVersion: "v1"},
			Status:   metav1.StatusFailure, Reason: metav1.StatusReasonNotFound, Code: http.StatusNotFound,
		})
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return c, &rest.Config{Host: server.URL}
}

func writeJSON(w http.ResponseWriter, code int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	if err := json.NewEncoder(w).Encode(v); err != nil {
		panic(err)
	}
}

func (c *fakeAPI) apply(objects ...runtime.Object) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, o := range objects {
		switch o := o.(type) {
		case *core.Secret:
			c.objects["secrets/"+o.Name] = o
		case *core.ConfigMap:
			c.objects["configmaps/"+o.Name] = o
		case *core.PersistentVolumeClaim:
			c.objects["persistentvolumeclaims/"+o.Name] = o
		case *apps.StatefulSet:
			c.sets.Items = []apps.StatefulSet{*o}
			c.objects["pods/"+o.Name+"-0"] = &core.Pod{TypeMeta: metav1.TypeMeta{Kind: "Pod", APIVersion: "v1"}, Spec: o.Spec.Template.Spec}
		}
	}
}

// applySecret creates or replaces a Secret from alternating keys and values.
func (c *fakeAPI) applySecret(name string, entries ...string) {
	s := &core.Secret{
		TypeMeta:   metav1.TypeMeta{Kind: "Secret", APIVersion: "v1"},
		ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: namespace},
		Data:       make(map[string][]byte),
	}
	for i := 0; i < len(entries); i += 2 {
		s.Data[entries[i]] = []byte(entries[i+1])
	}
	c.apply(s)
}

// cookie returns the cookie that the pods would read from their Secret.
func (c *fakeAPI) cookie(t *testing.T) string {
	t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	pod := c.sets.Items[0].Spec.Template.Spec
	secret, _ := c.objects["secrets/"+pod.Volumes[1].Secret.SecretName].(*core.Secret)
	for _, e := range pod.Containers[0].Env {
		if e.Name == "PARKING_COOKIE_FILE" && secret != nil {
			return string(secret.Data[path.Base(e.Value)])
		}
	}
	t.Fatalf("the pods have no cookie")
	return ""
}

// ownSecret is the Secret that the chart creates.
const ownSecret = "lot-parking-cookie"

func TestCookie(t *testing.T) {
	api, config := newFakeAPI(t)
	install := func(upgrade bool, text string) string {
		t.Helper()
		api.apply(release{"lot", values(t, text), upgrade, config}.objects(t)...)
		return api.cookie(t)
	}
	refused := func(text, says string) {
		t.Helper()
		expectError(t, release{"lot", values(t, text), true, config}, says)
	}

	made := install(false, `{}`)
	if len(made) < 43 {
		t.Fatalf("the new cookie has only %d characters", len(made))
	}
	if other := string(onlyObject[*core.Secret](t, release{name: "lot"}.objects(t)).Data["cookie"]); other == made {
		t.Fatal("two installs have the same cookie")
	}
	for range 2 {
		if kept := install(true, `{gates: 6}`); kept != made {
			t.Fatal("an upgrade has changed the cookie")
		}
	}
	refused(`cookie: {key: secret}`, "cookie.key: the Secret lot-parking-cookie has no key secret; available keys: cookie")
	refused(`cookie: {value: limozeen}`, "cookie.value differs from the cookie in the Secret lot-parking-cookie")

	// After a rotation, the user edits the Secret. Upgrades must not undo that.
	api.applySecret(ownSecret, "cookie", "limozeen\n", "next", "limozeen")
	for _, values := range []string{`{}`, `cookie: {value: limozeen}`} {
		if kept := install(true, values); strings.TrimSpace(kept) != "limozeen" {
			t.Errorf("an upgrade with %s undid a rotation: %s", values, kept)
		}
	}
	refused(`cookie: {value: sesame}`, "change the cookie as described in docs/containers.md")

	// An upgrade may switch Secrets only if the new one holds the same cookie.
	const lose = "doesn't hold the running pods' cookie, so new pods wouldn't be able to join them; first copy their cookie from the Secret lot-parking-cookie, key cookie"
	refused(`cookie: {existingSecret: mine}`, "cookie: the Secret mine "+lose)
	api.applySecret("mine", "cookie", "sesame")
	refused(`cookie: {existingSecret: mine}`, "cookie: the Secret mine "+lose)
	api.applySecret("mine", "cookie", "limozeen", "old", "sesame")
	if kept := install(true, `cookie: {existingSecret: mine}`); kept != "limozeen" {
		t.Errorf("the pods have the cookie %s", kept)
	}
	refused(`cookie: {existingSecret: mine, key: old}`, "cookie: the Secret mine doesn't hold the running pods' cookie")
	refused(`cookie: {existingSecret: mine, key: new}`, "cookie.key: the Secret mine has no key new; available keys: cookie, old")
	delete(api.objects, "secrets/"+ownSecret)
	refused(`{}`, "cookie: the Secret lot-parking-cookie doesn't hold the running pods' cookie")
	if kept := install(true, `cookie: {value: limozeen}`); kept != "limozeen" {
		t.Errorf("the pods have the cookie %s", kept)
	}
	delete(api.objects, "secrets/"+ownSecret)
	refused(`{}`, "cookie: the running pods read their cookie from the Secret lot-parking-cookie, but it has no key cookie; put their cookie back there first")

	if given := string(onlyObject[*core.Secret](t, release{name: "lot", values: values(t, `cookie: {value: sesame}`)}.objects(t)).Data["cookie"]); given != "sesame" {
		t.Errorf("the Secret has the cookie %s, not the given one", given)
	}
}

// The Secret must be created once, by a hook. If it were an ordinary object of the release, a rollback would restore an
// old cookie.
func TestRollbackKeepsCookie(t *testing.T) {
	texts, err := release{name: "lot"}.render()
	if err != nil {
		t.Fatal(err)
	}
	delete(texts, "templates/NOTES.txt")
	hooks, objects, err := util.SortManifests(texts, nil, util.InstallOrder)
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range objects {
		if o.Head.Kind == "Secret" {
			t.Errorf("a rollback writes the Secret %s", o.Head.Metadata.Name)
		}
	}
	for _, h := range hooks {
		if h.Kind != "Secret" {
			continue
		}
		checkSame(t, "when the hook runs", h.Events, []helm.HookEvent{helm.HookPreInstall, helm.HookPreUpgrade})
		// Without a policy, Helm would delete the Secret before every run of the hook.
		checkSame(t, "when helm deletes the Secret", h.DeletePolicies, []helm.HookDeletePolicy{helm.HookFailed})
	}
	if len(hooks) != 2 {
		t.Errorf("%d hooks, want the Secret and the test", len(hooks))
	}

	// An install must reuse a Secret left by an earlier release, not overwrite it.
	api, config := newFakeAPI(t)
	api.applySecret(ownSecret, "cookie", "limozeen")
	again := release{name: "lot", cluster: config}
	if n := objectsOf[*core.Secret](again.objects(t)); len(n) > 0 {
		t.Error("an install would replace the Secret of an earlier release")
	}
	again.values = values(t, `cookie: {value: sesame}`)
	expectError(t, again, "or delete the Secret if no pod uses it")
}

// An upgrade must be refused if it changes a setting in a way that would prevent new pods from joining the running ones.
func TestUpgradeKeepsClusterTogether(t *testing.T) {
	api, config := newFakeAPI(t)
	api.apply(release{name: "lot", cluster: config}.objects(t)...)
	for text, says := range map[string]string{
		`cluster: east`:           "cluster: the running pods use lot-parking, so pods with east wouldn't be able to join them",
		`ledger: raft`:            "ledger: the running pods use crdt, so pods with raft wouldn't be able to join them",
		`gossip: {port: 7947}`:    "gossip.port: the running pods use 7946, so pods with 7947 wouldn't be able to join them",
		`clusterDomain: o.local`:  "clusterDomain: the running pods use dns:lot-parking-headless.garage.svc.cluster.local.:7946, so pods with dns:lot-parking-headless.garage.svc.o.local.:7946 wouldn't be able to join them",
		`nameOverride: other`:     "fullnameOverride or nameOverride: the running pods use lot-parking, so pods with lot-other wouldn't be able to join them",
		`fullnameOverride: other`: "fullnameOverride or nameOverride: the running pods use lot-parking, so pods with other wouldn't be able to join them",
		`{nameOverride: other, fullnameOverride: lot-parking}`: "nameOverride: the running pods use parking, so pods with other wouldn't be able to join them",
	} {
		expectError(t, release{"lot", values(t, text), true, config}, says)
		sets := api.sets.Items
		api.sets.Items = nil // as after "kubectl delete statefulset --cascade=orphan"
		expectError(t, release{"lot", values(t, text), true, config}, says)
		api.sets.Items = sets
	}
	for _, text := range []string{`{}`, `metrics: {port: 9103}`, `{gates: 8, spaces: 7, log: {level: debug}}`, `cluster: lot-parking`, `fullnameOverride: lot-parking`} {
		api.apply(release{"lot", values(t, text), true, config}.objects(t)...)
	}

	// StatefulSets of other releases and programs must be ignored.
	api.sets.Items = append(api.sets.Items, apps.StatefulSet{ObjectMeta: metav1.ObjectMeta{Name: "db"}})
	for _, o := range (release{name: "hill", cluster: config}).objects(t) {
		if s, ok := o.(*apps.StatefulSet); ok {
			api.sets.Items = append(api.sets.Items, *s)
		}
	}
	if _, err := (release{"lot", nil, true, config}).render(); err != nil {
		t.Error(err)
	}
}

func TestOnlySecretHasCookie(t *testing.T) {
	const cookie = "sesame-open"
	texts, err := release{name: "lot", values: values(t, `cookie: {value: `+cookie+`}`)}.render()
	if err != nil {
		t.Fatal(err)
	}
	for path, text := range texts {
		if strings.Contains(text, cookie) || path != "templates/secret.yaml" && strings.Contains(text, base64.StdEncoding.EncodeToString([]byte(cookie))) {
			t.Errorf("%s contains the cookie", path)
		}
	}
}

func renderNotes(t *testing.T, r release) string {
	t.Helper()
	texts, err := r.render()
	if err != nil {
		t.Fatal(err)
	}
	return texts["templates/NOTES.txt"]
}

// The post-install notes must use the real pod names, and warn about risky values.
func TestNotes(t *testing.T) {
	for name, says := range map[string]string{
		"parking": "kubectl exec -it -n garage parking-0 -- /parking attach\n",
		"lot":     "kubectl exec -it -n garage lot-parking-0 -- /parking attach\n",
	} {
		if n := renderNotes(t, release{name: name}); !strings.Contains(n, says) || strings.Contains(n, "WARNING") {
			t.Errorf("the notes of %s:\n%s", name, n)
		}
	}
	for text, says := range map[string]string{
		`replicas: 1`:                                "WARNING: a single node holds all the data",
		`persistence: {enabled: true}`:               "kubectl delete pvc -n garage -l app.kubernetes.io/instance=lot,",
		`metrics: {serviceMonitor: {enabled: true}}`: "WARNING: the NetworkPolicy only lets pods in the namespace garage",
		`{}`: "kubectl delete secret -n garage lot-parking-cookie",

		`ledger: raft`: "stops for good if it loses\na majority",
		`extraEnv: [{name: PARKING_LEDGER, value: raft}]`:           "stops for good if it loses\na majority",
		`{ledger: raft, replicas: 2}`:                               "If one crashes, the lot\nstops for good",
		`{ledger: raft, replicas: 2, persistence: {enabled: true}}`: "If one crashes, the lot\nis unavailable until that node is back",
	} {
		if n := renderNotes(t, release{name: "lot", values: values(t, text)}); !strings.Contains(n, says) {
			t.Errorf("with %s the notes do not say %q:\n%s", text, says, n)
		}
	}
	// The notes must suggest kill-node only if the nodes allow it and the lot would survive.
	for text, want := range map[string]bool{
		`replicas: 2`:                 true,
		`ledger: raft`:                true,
		`replicas: 1`:                 false,
		`noFaults: true`:              false,
		`{ledger: raft, replicas: 2}`: false,
	} {
		if n := renderNotes(t, release{name: "lot", values: values(t, text)}); strings.Contains(n, "kill-node") != want {
			t.Errorf("with %s the notes are:\n%s", text, n)
		}
	}
	open := values(t, `{cookie: {existingSecret: mine}, metrics: {serviceMonitor: {enabled: true}}, networkPolicy: {metricsFrom: [{namespaceSelector: {}}]}}`)
	if n := renderNotes(t, release{name: "lot", values: open}); strings.Contains(n, "WARNING") || strings.Contains(n, "delete secret") {
		t.Errorf("the notes:\n%s", n)
	}
}

// The upgrade notes must list the commands that the user still has to run, and warn if some pods weren't ready.
func TestNotesOfUpgrade(t *testing.T) {
	api, config := newFakeAPI(t)
	api.apply(release{name: "lot", cluster: config}.objects(t)...)
	const attach = "kubectl exec -n garage lot-parking-0 -- /parking attach -c "
	for _, c := range []struct {
		values   string
		ready    int32
		says     string
		warnings int
	}{
		{`log: {level: debug}`, 3, attach + "rebalance", 0},
		{`gates: 6`, 3, attach + "'set gates 6'", 1},
		{`{gates: 6, spaces: 2000000}`, 3, attach + "'set spaces 2000000'", 2},
		{`{}`, 2, "only 2 of 3 pods were ready", 1},
		{`{}`, 0, "only 0 of 3 pods were ready", 1},
	} {
		api.sets.Items[0].Status = apps.StatefulSetStatus{Replicas: 3, ReadyReplicas: c.ready}
		n := renderNotes(t, release{"lot", values(t, c.values), true, config})
		if !strings.Contains(n, c.says) || strings.Count(n, "WARNING") != c.warnings {
			t.Errorf("with %s and %d ready pods, the notes are:\n%s", c.values, c.ready, n)
		}
	}
}

// "helm template" generates a new cookie every time, so its output must warn about that.
func TestRandomCookieSaysSo(t *testing.T) {
	for text, want := range map[string]bool{`{}`: true, `cookie: {value: sesame}`: false} {
		texts, err := release{name: "lot", values: values(t, text)}.render()
		if secret := texts["templates/secret.yaml"]; err != nil || strings.Contains(secret, "set cookie.existingSecret") != want {
			t.Errorf("with %s the Secret is %s (%v)", text, secret, err)
		}
	}
}
