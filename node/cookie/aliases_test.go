package cookie

import "testing"

// Nothing in this module calls ParseIdentity through this package, but outside programs may.
func TestParseIdentity(t *testing.T) {
	want := Identity{Cluster: "parking", Name: "larry", Incarnation: 7}
	if got, err := ParseIdentity(want.String()); got != want || err != nil {
		t.Errorf("ParseIdentity(%q) = %+v, %v", want, got, err)
	}
}
