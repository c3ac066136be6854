package lot

import (
	"cmp"
	"slices"
	"testing"
)

// Every node must pick the same winner among competing claims, so hosts and claims need a total order.
func TestOrderOfHostsAndClaims(t *testing.T) {
	hosts := []Host{{"a", 1}, {"a", 2}, {"a", 10}, {"a-", 1}, {"b", 0}, {"b", 1 << 63}, {"b1", 0}}
	var claims []Claim // in ascending order
	for _, epoch := range []uint64{0, 2, 10, 1 << 63} {
		for i, h := range hosts {
			claims = append(claims, Claim{Host: h, Epoch: epoch, Reason: string(rune('z' - i))}) // Reason must not outrank Host
		}
	}
	for i, a := range hosts {
		for j, b := range hosts {
			if got, want := a.Compare(b), cmp.Compare(i, j); got != want {
				t.Errorf("%v compared with %v gives %d, want %d", a, b, got, want)
			}
		}
	}
	for i, a := range claims {
		for j, b := range claims {
			if got, want := a.Compare(b), cmp.Compare(i, j); got != want {
				t.Errorf("%v compared with %v gives %d, want %d", a, b, got, want)
			}
		}
	}
	if last := slices.MaxFunc(claims, Claim.Compare); last.Host != hosts[len(hosts)-1] || last.Epoch != 1<<63 {
		t.Errorf("the highest claim is %v", last)
	}
}

// A plate may contain any printable ASCII character, though it can't begin or end with a space. Control characters are
// invalid in any position.
func TestEachASCIICharacterInPlates(t *testing.T) {
	for c := range byte(128) {
		for text, isInside := range map[string]bool{
			string([]byte{c}): false, string([]byte{c, 'A'}): false, string([]byte{'A', c}): false, string([]byte{'A', c, 'B'}): true,
			"ABCDEFGHIJKLMN" + string([]byte{c, 'P'}): true,
		} {
			want := c > ' ' && c <= '~' || c == ' ' && isInside
			if got := Plate(text).Valid(); got != want {
				t.Errorf("%q is valid: %v, want %v", text, got, want)
			}
		}
	}
}
