package charttest

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	sigsyaml "sigs.k8s.io/yaml"
)

func buildProgram(t *testing.T) string {
	t.Helper()
	path, err := built()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

var (
	programDir string
	built      = sync.OnceValues(func() (string, error) {
		path := filepath.Join(programDir, "parking")
		build := exec.Command("go", "build", "-o", path, "./cmd/parking")
		build.Dir = "../.."
		if out, err := build.CombinedOutput(); err != nil {
			return "", fmt.Errorf("%w\n%s", err, out)
		}
		return path, nil
	})
)

func TestMain(m *testing.M) {
	syscall.Umask(0o022) // as in a container, so that the pods' users can reach the program and mounts
	dir, err := os.MkdirTemp("", "charttest")
	if err != nil {
		panic(err)
	}
	if err := os.Chmod(dir, 0o755); err != nil { // pods may run as other users
		panic(err)
	}
	programDir = dir
	code := m.Run()
	os.RemoveAll(dir)
	os.Exit(code)
}

// setting is one item in the JSON output of "parking help config".
type setting struct {
	Name, Source, Env string
	Value             any
}

// settingsOf returns the settings that parking derives from a config file and environment, keyed by name.
func settingsOf(t *testing.T, file string, env ...string) (map[string]setting, error) {
	t.Helper()
	c := exec.Command(buildProgram(t), "help", "config", "--config", file, "--format", "json")
	c.Env = append([]string{"HOME=" + t.TempDir()}, env...)
	var stderr strings.Builder
	c.Stderr = &stderr
	out, err := c.Output()
	if err != nil {
		return nil, fmt.Errorf("%w: %s", err, stderr.String())
	}
	var told struct{ Settings []setting }
	if err := json.Unmarshal(out, &told); err != nil {
		t.Fatalf("%v in %s", err, out)
	}
	settings := make(map[string]setting)
	for _, s := range told.Settings {
		settings[s.Name] = s
	}
	return settings, nil
}

// The program must accept every setting in the ConfigMap, and recognize the pods' environment variables. The live page
// must be enabled only if livePage is set, and must listen only on loopback.
func TestProgramAcceptsSettings(t *testing.T) {
	eachFile(t, func(t *testing.T, values map[string]any, objects []runtime.Object) {
		text := onlyObject[*core.ConfigMap](t, objects).Data["parking.yaml"]
		file := filepath.Join(t.TempDir(), "parking.yaml")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		settings, err := settingsOf(t, file)
		if err != nil {
			t.Fatalf("loading the ConfigMap's parking.yaml: got %v, want the program to accept it:\n%s", err, text)
		}
		said := make(map[string]any)
		if err := sigsyaml.UnmarshalStrict([]byte(text), &said); err != nil {
			t.Fatal(err)
		}
		for name, value := range said {
			if s := settings[name]; fmt.Sprint(s.Value) != fmt.Sprint(value) || !strings.HasPrefix(s.Source, "file ") {
				t.Errorf("%s is %v from %q, want %v from the file", name, s.Value, s.Source, value)
			}
		}
		if page := said["ui"]; page != nil != (values["livePage"] == true) || page != nil && page != "127.0.0.1:4000" {
			t.Errorf("with livePage %v, the page listens at %v", values["livePage"], page)
		}
		variables := map[string]bool{"GOMEMLIMIT": true}
		for _, s := range settings {
			variables[s.Env] = true
		}
		for _, e := range onlyObject[*apps.StatefulSet](t, objects).Spec.Template.Spec.Containers[0].Env {
			if !variables[e.Name] {
				t.Errorf("the program does not know the variable %s", e.Name)
			}
		}
	})
}

// The values schema must match the program's limits for gates, spaces and ack. For ledger, push and profile, it must
// list only values that the program accepts.
func TestSchemaMatchesProgram(t *testing.T) {
	schema, err := os.ReadFile(chartDir + "/values.schema.json")
	if err != nil {
		t.Fatal(err)
	}
	var s struct {
		Properties map[string]struct {
			Minimum, Maximum *int64
			Enum             []string
		}
	}
	if err := json.Unmarshal(schema, &s); err != nil {
		t.Fatal(err)
	}
	accepts := func(name string, value any) bool {
		file := filepath.Join(t.TempDir(), "parking.yaml")
		if err := os.WriteFile(file, fmt.Appendf(nil, "%s: %v\n", name, value), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := settingsOf(t, file)
		return err == nil
	}
	for _, name := range []string{"gates", "spaces", "ack"} {
		p := s.Properties[name]
		if !accepts(name, *p.Minimum) || !accepts(name, *p.Maximum) || accepts(name, *p.Minimum-1) || accepts(name, *p.Maximum+1) {
			t.Errorf("%s: the schema allows %d to %d, but the program has other limits", name, *p.Minimum, *p.Maximum)
		}
	}
	for _, name := range []string{"ledger", "push", "profile"} {
		for _, value := range s.Properties[name].Enum {
			if !accepts(name, value) {
				t.Errorf("%s: the program refuses %s", name, value)
			}
		}
	}
}

// needAddress skips the test if it can't listen on ip, or fails it under PARKING_TEST_NO_SKIP=1.
func needAddress(t *testing.T, ip string) {
	t.Helper()
	l, err := net.Listen("tcp", net.JoinHostPort(ip, "0"))
	switch {
	case err == nil:
		l.Close()
	case os.Getenv("PARKING_TEST_NO_SKIP") == "1":
		t.Fatalf("the test needs the address %s: %v", ip, err)
	default:
		t.Skipf("the test needs the address %s: %v", ip, err)
	}
}
