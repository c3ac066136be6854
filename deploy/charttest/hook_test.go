package charttest

import (
	"testing"

	helm "helm.sh/helm/v4/pkg/release/v1"
	"helm.sh/helm/v4/pkg/release/v1/util"
)

// The "helm test" pod must not be deleted when it finishes. Before Helm 4.0.5, "helm test --logs" would delete it
// before reading its log.
func TestTestPodKeepsItsLog(t *testing.T) {
	texts, err := release{name: "lot"}.render()
	if err != nil {
		t.Fatal(err)
	}
	const file = "templates/tests/joins.yaml"
	hooks, _, err := util.SortManifests(map[string]string{file: texts[file]}, nil, util.InstallOrder)
	if err != nil || len(hooks) != 1 {
		t.Fatalf("%d hooks, %v", len(hooks), err)
	}
	checkSame(t, "when helm deletes the pod", hooks[0].DeletePolicies, []helm.HookDeletePolicy{helm.HookBeforeHookCreation})
}
