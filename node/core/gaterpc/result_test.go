package gaterpc

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"testing"

	"parking/gates"
	"parking/lot"
	"parking/node/core/peer"
)

// A user learns from the node of the gate why it has refused a request. The refusal keeps its code and its text on the
// way, whatever the reason is.
func TestEachRefusalReachesCaller(t *testing.T) {
	if err := decodeResult(encodeResult(1, nil)); err != nil {
		t.Errorf("a success became %v", err)
	}
	if err := decodeResult(encodeResult(1, fmt.Errorf("%w: gate 1", gates.ErrElsewhere))); !errors.Is(err, gates.ErrElsewhere) {
		t.Errorf("a gate on another node became %v", err)
	}
	for _, code := range []lot.Code{
		lot.Full, lot.Present, lot.Absent, lot.Range, lot.Unreachable, lot.Unknown, lot.Timeout, lot.Usage, lot.Refused, lot.Broken,
	} {
		want := lot.Refuse(code, "gate %d says %s", 12, code)
		if err := decodeResult(encodeResult(12, want)); !errors.Is(err, code) || err.Error() != want.Error() {
			t.Errorf("the refusal %q with the code %s became %q", want, code, err)
		}
	}
	for err, code := range map[error]lot.Code{gates.ErrBusy: lot.Unreachable, gates.ErrCrashed: lot.Unknown} {
		if got := decodeResult(encodeResult(12, err)); !errors.Is(got, code) {
			t.Errorf("%v became %v", err, got)
		}
	}
}

// If a request was not sent, the caller may send it again. If the answer was lost, nobody knows the outcome.
func TestLostCalls(t *testing.T) {
	c := Client{Log: slog.New(slog.DiscardHandler)}
	if err := c.callError(fmt.Errorf("%w: refused", peer.ErrDial), "gate 1"); !errors.Is(err, gates.ErrUnreached) {
		t.Errorf("a request that was not sent: %v", err)
	}
	if err := c.callError(context.DeadlineExceeded, "gate 1"); !errors.Is(err, lot.Unknown) || errors.Is(err, gates.ErrUnreached) {
		t.Errorf("a lost answer: %v", err)
	}
}
