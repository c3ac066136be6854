package lotfile

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Read and Sample must tolerate a missing or malformed version vector ("seen"). Sample runs with two limits: one stops
// it early, and the other lets it parse the whole file.
func TestVersionVectorIsOptional(t *testing.T) {
	for name, c := range map[string]struct {
		field string
		want  VersionVector
	}{
		"missing":      {``, nil},
		"valid":        {`"seen":{"larry/01":2,"gary/02":7},`, VersionVector{"larry/01": 2, "gary/02": 7}},
		"capitalized":  {`"Seen":{"larry/01":2},`, VersionVector{"larry/01": 2}},
		"null":         {`"seen":null,`, nil},
		"string":       {`"seen":"larry/01",`, nil},
		"list":         {`"seen":[1,{}],`, nil},
		"huge number":  {`"seen":1e999,`, nil},
		"partly valid": {`"seen":{"larry/01":-1,"gary/02":7},`, VersionVector{"gary/02": 7}},
	} {
		t.Run(name, func(t *testing.T) {
			text := strings.Replace(exampleLot, `"spaces"`, c.field+`"spaces"`, 1)
			path := filepath.Join(t.TempDir(), "lot")
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}

			if got, err := Read("lot", strings.NewReader(text)); err != nil || len(got.Vehicles) != 2 {
				t.Errorf("reading a lot with %#q: got %d vehicles, %v; want 2", c.field, len(got.Vehicles), err)
			}
			for _, limit := range []int{1, 1000} {
				got, _, err := Sample(path, limit)
				maps.DeleteFunc(got, func(_ string, seq uint64) bool { return seq == 0 }) // zero is the same as absent
				if err != nil || !maps.Equal(got, c.want) {
					t.Errorf("sampling %d vehicles of a lot with %#q: got the version %v, %v; want %v", limit, c.field, got, err, c.want)
				}
			}
		})
	}
}
