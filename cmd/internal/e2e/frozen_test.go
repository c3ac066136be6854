package e2e

import (
	"strings"
	"testing"

	"parking/cmd/internal/session"
	"parking/node"
)

// In the "frozen" session, larry wakes from a pause and admits a vehicle at a gate that another node has taken over.
// Occasionally larry hears of the takeover first, and forwards the command. Under Raft, the session must pass in that
// case too, but must fail if larry records the vehicle itself.
func TestFrozenWhenNewsArrivesFirst(t *testing.T) {
	t.Parallel()
	const late, news = `larry> gate 1 enter "LATE 1"`, "gary> resume larry\ngary> await members 3\nlarry> await converged\n"
	text := readRepoFile(t, "scripts/frozen.park")
	play := func(before string) (err error) {
		script, err := session.Parse("frozen.park", strings.NewReader(strings.Replace(text, late, before+late, 1)))
		if err != nil || !strings.Contains(text, late) {
			t.Fatalf("cannot insert steps before %s: %v", late, err)
		}
		inVirtualTime(t, func(t *testing.T) {
			opt := session.DefaultOptions()
			opt.Show = session.ShowNothing
			err = simulate(t, script, opt, node.RaftLedger)
		})
		return err
	}
	if err := play(news); err != nil {
		t.Errorf("larry forwards the vehicle: %v", err)
	}
	if err := play(news + "gary> gate 1 move larry\n"); err == nil || !strings.Contains(err.Error(), `= ["LATE 1"]`) {
		t.Errorf("larry records the vehicle, and the error is %v", err)
	}
}
