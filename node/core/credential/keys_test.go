package credential

import (
	"bytes"
	"fmt"
	"regexp"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// secretKeys returns deterministic keys. Each value of fill stands for a different cookie.
func secretKeys(t testing.TB, fill byte) *Keys {
	t.Helper()
	k, err := FromSecret(bytes.Repeat([]byte{fill}, SecretSize))
	if err != nil {
		t.Fatal(err)
	}
	return k
}

func TestKeysAreIndependent(t *testing.T) {
	a, b := secretKeys(t, 1), secretKeys(t, 2)
	if len(a.Gossip()) != 32 || bytes.Equal(a.Gossip(), b.Gossip()) {
		t.Error("two secrets must give two gossip keys of 32 bytes")
	}
	if bytes.Equal(a.Gossip(), a.caKey.Seed()) {
		t.Error("one key serves two purposes")
	}
	if !regexp.MustCompile(`^[0-9a-f]{16}$`).MatchString(a.Fingerprint()) || a.Fingerprint() == b.Fingerprint() {
		t.Errorf("fingerprints %s and %s", a.Fingerprint(), b.Fingerprint())
	}
	a.Gossip()[0]++
	if !bytes.Equal(a.Gossip(), secretKeys(t, 1).Gossip()) {
		t.Error("a caller's write reached the key")
	}
	if _, err := FromSecret(make([]byte, 16)); err == nil {
		t.Error("a short secret was accepted")
	}
}

func TestKeysDoNotPrint(t *testing.T) {
	k := secretKeys(t, 1)
	want := "cookie.Keys(" + k.Fingerprint() + ")"
	for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%x"} {
		if got := fmt.Sprintf(verb, k); got != want {
			t.Errorf("%s printed %s", verb, got)
		}
	}
}
