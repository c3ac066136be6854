package e2e

import (
	"bytes"
	"os"
	"reflect"
	"runtime"
	"testing"

	"github.com/spf13/cobra"
)

// The linker must be able to drop unused methods. It can't if any code looks methods up by reflection, as text/template
// does, and the binary then grows by a sixth.
func TestProgramLacksUnusedMethods(t *testing.T) {
	program, err := os.ReadFile(parking)
	if err != nil {
		t.Fatal(err)
	}
	// Searching for a method's name works because Go binaries keep function names for stack traces.
	has := func(method any) bool {
		return bytes.Contains(program, []byte(runtime.FuncForPC(reflect.ValueOf(method).Pointer()).Name()))
	}
	if !has((*cobra.Command).ExecuteC) {
		t.Fatal("the test does not even find a method that the program calls")
	}
	if has((*cobra.Command).DebugFlags) {
		t.Error("the program has a method that it never calls; this command shows the cause:\n" +
			"go build -ldflags=-dumpdep ./cmd/parking 2>&1 | grep ReflectMethod")
	}
}
