package e2e

import (
	"bytes"
	"os"
	"reflect"
	"runtime"
	"testing"

	"github.com/spf13/cobra"
)

// The linker drops the methods that nobody calls, unless the program can find any method by reflection, as a template
// does. Then the program grows by a sixth.
func TestProgramLacksUnusedMethods(t *testing.T) {
	program, err := os.ReadFile(parking)
	if err != nil {
		t.Fatal(err)
	}
	// A program has the names of all its functions, because stack traces need them.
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
