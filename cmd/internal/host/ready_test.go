package host

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parking/repl"
)

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

// startingNode is a fake node that reports a reason for waiting until the time readyAt.
type startingNode struct {
	readyAt time.Time
	reason  func() string
	ended   bool
}

func (s *startingNode) WaitsFor(context.Context) (string, error) {
	switch {
	case s.ended:
		return "", errors.New("EOF")
	case time.Now().Before(s.readyAt):
		return s.reason(), nil
	}
	return "", nil
}

func TestAttachWaitsForNode(t *testing.T) {
	joining := func() string { return "joining" }
	for name, c := range map[string]struct {
		readyAfter time.Duration
		patience   time.Duration
		reason     func() string
		wantTime   time.Duration
		wantText   string // what attach prints while it waits
		wantErr    string
	}{
		"ready":             {0, AttachTimeout, joining, 0, "", ""},
		"ready in a moment": {attachPoll / 2, AttachTimeout, joining, attachPoll, "", ""},
		"ready late": {9 * time.Second, AttachTimeout, joining, 9 * time.Second,
			"larry is not ready: joining; waiting for up to 30s\n", ""},
		"never ready": {time.Hour, AttachTimeout, joining, AttachTimeout,
			"larry is not ready: joining; waiting for up to 30s\n", "larry is not ready after 30s: joining"},
		"at a terminal": {time.Hour, 0, joining, time.Hour, "larry is not ready: joining; waiting (press Ctrl-C to cancel)\n", ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				begin := time.Now()
				var says strings.Builder
				err := awaitReady(t.Context(), (&startingNode{readyAt: begin.Add(c.readyAfter), reason: c.reason}).WaitsFor, "larry", c.patience, &says)
				if got := errorText(err); got != c.wantErr || says.String() != c.wantText {
					t.Errorf("attach printed %q and failed with %q, want %q and %q", says.String(), got, c.wantText, c.wantErr)
				}
				if took := time.Since(begin); took != c.wantTime {
					t.Errorf("attach waited for %v, want %v", took, c.wantTime)
				}
			})
		})
	}
}

// While attach waits for a node to become ready, it must print the reason at most once every five seconds, even if the
// reason keeps changing. It must stop waiting when the user gives up or the node exits.
func TestAttachLimitsRemarks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := time.Now()
		n := &startingNode{readyAt: begin.Add(time.Hour), reason: func() string { return time.Since(begin).String() }}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var says strings.Builder
		if err := awaitReady(ctx, n.WaitsFor, "larry", 0, &says); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("the wait ended with %v", err)
		}
		if lines := strings.Count(says.String(), "\n"); lines != 12 {
			t.Errorf("%d lines in a minute, want one every five seconds:\n%s", lines, says.String())
		}
		n.ended = true
		if err := awaitReady(t.Context(), n.WaitsFor, "larry", 0, &says); !errors.Is(err, repl.ErrGone) {
			t.Errorf("after the node ended, the error is %v", err)
		}
	})
}

type unreadyNode struct{ calls int }

func (u *unreadyNode) WaitsFor(context.Context) (string, error) {
	u.calls++
	return "joining", nil
}

func TestAttachPollsAtSteadyPace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const patience = time.Minute
		n := &unreadyNode{}
		if err := awaitReady(t.Context(), n.WaitsFor, "larry", patience, io.Discard); err == nil {
			t.Error("the node counts as ready")
		}
		if want := int(patience/attachPoll) + 1; n.calls != want {
			t.Errorf("%d calls in %v, want %d", n.calls, patience, want)
		}
	})
}

type pausedNode struct{}

func (pausedNode) WaitsFor(ctx context.Context) (string, error) {
	<-ctx.Done()
	return "", ctx.Err()
}

// AttachTimeout must apply even if the node never responds.
func TestAttachToPausedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := time.Now()
		err := awaitReady(t.Context(), pausedNode{}.WaitsFor, "larry", AttachTimeout, io.Discard)
		if got := errorText(err); got != "larry is not ready after 30s: it does not answer" || time.Since(begin) != AttachTimeout {
			t.Errorf("after %v: %q", time.Since(begin), got)
		}
	})
}
