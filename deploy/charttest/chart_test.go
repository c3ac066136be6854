// Package charttest tests the Helm chart without a Kubernetes cluster. It lints and renders the chart with Helm's
// libraries, decodes the result into Kubernetes types, and runs the rendered pods as local processes to exercise DNS
// discovery, probes, restarts at new addresses and persistent volumes. It is a separate module to keep those libraries
// out of the program's dependencies.
//
// Not covered: NetworkPolicy enforcement, the delay before pods see a changed Secret, losing a machine, and how
// Kubernetes updates and evicts pods, provisions volumes and adopts running pods.
package charttest

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/common/util"
	"helm.sh/helm/v4/pkg/chart/v2/lint"
	"helm.sh/helm/v4/pkg/chart/v2/lint/support"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/engine"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	sigsyaml "sigs.k8s.io/yaml"
)

const chartDir = "../chart"

// A release holds all the inputs for rendering the chart.
type release struct {
	name    string
	values  map[string]any
	upgrade bool
	cluster *rest.Config // the API server for lookups; nil mimics "helm template"
}

// render returns each template's output, keyed by its path within the chart.
func (r release) render() (map[string]string, error) {
	c, err := loader.Load(chartDir)
	if err != nil {
		return nil, err
	}
	options := common.ReleaseOptions{
		Name: r.name, Namespace: namespace, Revision: 1, IsInstall: !r.upgrade, IsUpgrade: r.upgrade,
	}
	values, err := util.ToRenderValues(c, r.values, options, common.DefaultCapabilities)
	if err != nil {
		return nil, err
	}
	texts, err := func() (map[string]string, error) {
		if r.cluster == nil {
			return engine.Render(c, values)
		}
		return engine.RenderWithClient(c, values, r.cluster)
	}()
	if err != nil {
		return nil, err
	}
	short := make(map[string]string)
	for path, text := range texts {
		short[strings.TrimPrefix(path, c.Name()+"/")] = text
	}
	return short, nil
}

const namespace = "garage"

// objects renders and decodes the chart, failing the test on unknown or duplicate fields.
func (r release) objects(t *testing.T) []runtime.Object {
	t.Helper()
	texts, err := r.render()
	if err != nil {
		t.Fatal(err)
	}
	var all []runtime.Object
	for _, path := range slices.Sorted(maps.Keys(texts)) {
		if filepath.Ext(path) != ".yaml" {
			continue
		}
		for _, doc := range documents(t, texts[path]) {
			object, _, err := strict.Decode(doc, nil, nil)
			if err != nil {
				t.Fatalf("decoding an object rendered from %s in strict mode: %v\n%s", path, err, doc)
			}
			all = append(all, object)
		}
	}
	return all
}

var strict = serializer.NewCodecFactory(scheme.Scheme, serializer.EnableStrict).UniversalDeserializer()

func documents(t *testing.T, text string) [][]byte {
	t.Helper()
	var docs [][]byte
	for reader := yaml.NewYAMLReader(bufio.NewReader(strings.NewReader(text))); ; {
		doc, err := reader.Read()
		if errors.Is(err, io.EOF) {
			return docs
		}
		if err != nil {
			t.Fatal(err)
		}
		if j, err := yaml.ToJSON(doc); err != nil || !bytes.Equal(j, []byte("null")) {
			docs = append(docs, doc)
		}
	}
}

func onlyObject[T runtime.Object](t *testing.T, objects []runtime.Object) T {
	t.Helper()
	found := objectsOf[T](objects)
	if len(found) != 1 {
		t.Fatalf("%d objects of type %T, want one", len(found), *new(T))
	}
	return found[0]
}

func objectsOf[T runtime.Object](objects []runtime.Object) (found []T) {
	for _, o := range objects {
		if o, ok := o.(T); ok {
			found = append(found, o)
		}
	}
	return found
}

// valueFiles parses the files in testdata/values, keyed by base name.
func valueFiles(t *testing.T) map[string]map[string]any {
	t.Helper()
	paths, err := filepath.Glob("testdata/values/*.yaml")
	if err != nil || len(paths) < 4 {
		t.Fatalf("value files %v, %v", paths, err)
	}
	files := make(map[string]map[string]any)
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		files[strings.TrimSuffix(filepath.Base(path), ".yaml")] = values(t, string(text))
	}
	return files
}

func values(t *testing.T, text string) map[string]any {
	t.Helper()
	v := make(map[string]any)
	if err := sigsyaml.UnmarshalStrict([]byte(text), &v); err != nil {
		t.Fatalf("%v in %s", err, text)
	}
	return v
}

func TestLint(t *testing.T) {
	for name, values := range valueFiles(t) {
		t.Run(name, func(t *testing.T) {
			for _, m := range lint.RunAll(chartDir, values, namespace).Messages {
				if m.Severity >= support.WarningSev {
					t.Error(m)
				}
			}
		})
	}
}

func TestVersion(t *testing.T) {
	c, err := loader.Load(chartDir)
	if err != nil {
		t.Fatal(err)
	}
	changelog, err := os.ReadFile("../../CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(changelog), "("+c.Metadata.AppVersion+")") && !strings.Contains(string(changelog), "## "+c.Metadata.AppVersion) {
		t.Errorf("appVersion %s is not in CHANGELOG.md", c.Metadata.AppVersion)
	}
}
