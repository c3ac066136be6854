package cookie

import "testing"

// ParseIdentity is re-exported for outside programs, and only this test calls it through this package.
func TestParseIdentity(t *testing.T) {
	want := Identity{Cluster: "parking", Name: "larry", Incarnation: 7}
	if got, err := ParseIdentity(want.String()); got != want || err != nil {
		t.Errorf("ParseIdentity(%q) = %+v, %v", want, got, err)
	}
}
