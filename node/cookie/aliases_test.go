package cookie

import "testing"

// Only programs outside this module use ParseIdentity under this name.
func TestParseIdentity(t *testing.T) {
	want := Identity{Cluster: "parking", Name: "larry", Incarnation: 7}
	if got, err := ParseIdentity(want.String()); got != want || err != nil {
		t.Errorf("ParseIdentity(%q) = %+v, %v", want, got, err)
	}
}
