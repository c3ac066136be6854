//go:build unix

package mapped

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// WriteAt must fall back to a plain write if the mapping faults, or if the write extends past the mapping.
func TestWriteWithoutMemory(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "file"))
	if err != nil {
		t.Fatal(err)
	}
	m, err := Map(f, GrowthSize)
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	if err := unix.Mprotect(m.Bytes(), unix.PROT_READ); err != nil {
		t.Fatal(err)
	}
	for _, offset := range []int64{7, GrowthSize - 2} {
		_, err := m.WriteAt([]byte("larry"), offset)
		text, readErr := os.ReadFile(f.Name())
		if err := errors.Join(err, readErr); err != nil || !strings.HasPrefix(string(text[offset:]), "larry") {
			t.Errorf("the write at %d is lost: %v", offset, err)
		}
	}
}

func TestGuardHidesNoBug(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("Guard has taken an index out of range for a fault")
		}
	}()
	var none []byte
	Guard(func() { none[0] = 1 })
}
