package cookie

import "testing"

// ParseIdentity is re-exported here for outside programs. Nothing else in this module calls the alias.
func TestParseIdentity(t *testing.T) {
	want := Identity{Cluster: "parking", Name: "larry", Incarnation: 7}
	if got, err := ParseIdentity(want.String()); got != want || err != nil {
		t.Errorf("ParseIdentity(%q) = %+v, %v", want, got, err)
	}
}
