package cookie

import (
	"bytes"
	"encoding/hex"
	"errors"
	"strings"
	"testing"

	"parking/node/core/credential"
)

// secretKeys returns deterministic keys. Each value of fill stands for a different cookie.
func secretKeys(t testing.TB, fill byte) *Keys {
	t.Helper()
	k, err := credential.FromSecret(bytes.Repeat([]byte{fill}, credential.SecretSize))
	if err != nil {
		t.Fatal(err)
	}
	return k
}

// Every version must derive the same keys from a cookie, or old and new nodes can't join each other.
func TestDeriveNeverChanges(t *testing.T) {
	k, err := Derive("limozeen")
	if err != nil {
		t.Fatal(err)
	}
	const (
		fingerprint = "5ffa49192afa42ba"
		gossip      = "965e32499b4a0f8820385ba63fc4a5c5572a205ad5d03e97f89da4df7ca9a048"
	)
	if got := k.Fingerprint(); got != fingerprint {
		t.Errorf("fingerprint %s, was %s", got, fingerprint)
	}
	if got := hex.EncodeToString(k.Gossip()); got != gossip {
		t.Errorf("gossip key %s, was %s", got, gossip)
	}
	again, err := Derive("limozeen\n")
	if err != nil {
		t.Fatal(err)
	}
	if again.Fingerprint() != k.Fingerprint() || !bytes.Equal(again.Gossip(), k.Gossip()) {
		t.Error("a newline at the end made another key")
	}
}

func TestDeriveRefuses(t *testing.T) {
	for _, cookie := range []string{"", "\n", "  \r\n", strings.Repeat("x", MaxLen+1)} {
		if _, err := Derive(cookie); !errors.Is(err, ErrInvalid) || strings.Contains(err.Error(), "\n") {
			t.Errorf("Derive(%.10q…): %v, want one line about an invalid cookie", cookie, err)
		}
	}
}

func BenchmarkDerive(b *testing.B) {
	for b.Loop() {
		if _, err := Derive("limozeen"); err != nil {
			b.Fatal(err)
		}
	}
}
