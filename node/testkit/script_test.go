package testkit

import (
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
)

func TestWriteScriptWhileOthersFork(t *testing.T) {
	for worker := range 8 {
		t.Run(strconv.Itoa(worker), func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			for i := range 100 {
				path := filepath.Join(dir, strconv.Itoa(i))
				WriteScript(t, path, "#!/bin/sh\n")
				if err := exec.Command(path).Run(); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}
