package peer

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect/v2"

	"parking/lot/wire"
	"parking/lot/wire/wireconnect"
)

// Whatever error a handler returns, the caller must get its code and text, and know that the peer answered.
func TestHandlerErrorsReachCaller(t *testing.T) {
	for name, tc := range map[string]struct {
		err  error
		code connect.Code
		text string
	}{
		"coded":     {connect.NewError(connect.CodeUnavailable, "starting"), connect.CodeUnavailable, "starting"},
		"plain":     {errors.New("disk full"), connect.CodeUnknown, "disk full"},
		"forwarded": {connect.NewError(connect.CodeNotFound, "no moe").WithRemote(), connect.CodeNotFound, "no moe"},
		"cancelled": {context.Canceled, connect.CodeCanceled, "context canceled"},
		"timed out": {fmt.Errorf("pull: %w", context.DeadlineExceeded), connect.CodeDeadlineExceeded, "pull: context deadline exceeded"},
	} {
		t.Run(name, func(t *testing.T) {
			withServer(t, func(t *testing.T, s *testServer, larry *testHost) {
				s.digest = func(context.Context) error { return tc.err }
				s.start(certify(t, "k", "gary", 1))
				link := NewLink(larry, certify(t, "k", "larry", 1), "gary", garysAddress)
				defer link.Close()

				err := call(t.Context(), link)

				if got := connect.CodeOf(err); got != tc.code {
					t.Errorf("CodeOf(%q) = %v, want %v", err, got, tc.code)
				}
				if got := Cause(err).Error(); got != tc.text {
					t.Errorf("Cause(%q) = %q, want %q", err, got, tc.text)
				}
				if !IsAnswer(err) {
					t.Errorf("IsAnswer(%q) = false, want true", err)
				}
			})
		})
	}
}

func TestTransportErrorsAreNotAnswers(t *testing.T) {
	for name, setUp := range map[string]func(*testing.T, *testServer){
		"refused connection": func(*testing.T, *testServer) {},
		"wrong cookie":       func(t *testing.T, s *testServer) { s.start(certify(t, "x", "gary", 1)) },
		"wrong node":         func(t *testing.T, s *testServer) { s.start(certify(t, "k", "moe", 1)) },
		"timeout": func(t *testing.T, s *testServer) {
			s.digest = func(context.Context) error {
				time.Sleep(2 * time.Minute)
				return nil
			}
			s.start(certify(t, "k", "gary", 1))
		},
		"reset stream": func(t *testing.T, s *testServer) {
			s.digest = func(context.Context) error { panic(http.ErrAbortHandler) }
			s.start(certify(t, "k", "gary", 1))
		},
	} {
		t.Run(name, func(t *testing.T) {
			withServer(t, func(t *testing.T, s *testServer, larry *testHost) {
				setUp(t, s)
				link := NewLink(larry, certify(t, "k", "larry", 1), "gary", garysAddress)
				defer link.Close()
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()

				err := call(ctx, link)

				if err == nil {
					t.Fatal("the call succeeded, want an error")
				}
				if IsAnswer(err) {
					t.Errorf("IsAnswer(%q) = true, want false", err)
				}
			})
		})
	}
}

// postToPeer sends an empty request straight to a Peer service whose Digest handler is digest.
func postToPeer(ctx context.Context, path string, digest func(context.Context) error) *httptest.ResponseRecorder {
	calls := &testServer{digest: digest}
	_, h := NewService(maxMessage, func(rpcs *connect.Server) { wireconnect.RegisterPeerHandler(rpcs, calls) })
	req := httptest.NewRequestWithContext(ctx, http.MethodPost, path, http.NoBody)
	req.Header.Set("Content-Type", "application/proto")
	reply := httptest.NewRecorder()
	h.ServeHTTP(reply, req)
	return reply
}

func TestAbandonedCallIsSkipped(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()

	reply := postToPeer(ctx, wireconnect.PeerDigestProcedure, func(context.Context) error {
		t.Error("the handler ran although its caller had cancelled")
		return nil
	})

	if got, want := reply.Body.String(), `"canceled"`; !strings.Contains(got, want) {
		t.Errorf("reply to a cancelled call = %s, want code %s", got, want)
	}
}

// A newer node may make calls that this one doesn't know.
func TestUnknownProcedureIsUnimplemented(t *testing.T) {
	reply := postToPeer(t.Context(), "/parking.v1.Peer/Teleport", nil)

	if got, want := reply.Body.String(), `"unimplemented"`; !strings.Contains(got, want) {
		t.Errorf("reply to an unknown procedure = %s, want code %s", got, want)
	}
}

type rosterFunc func(*wire.NamesRequest) *wire.NamesReply

func (f rosterFunc) Names(_ context.Context, req *wire.NamesRequest) (*wire.NamesReply, error) {
	return f(req), nil
}

// The limits given to NewService and NewClient must replace Connect's default of 4 MiB, whether they are lower or higher.
func TestMessageLimits(t *testing.T) {
	echo := rosterFunc(func(req *wire.NamesRequest) *wire.NamesReply {
		return &wire.NamesReply{Reserved: []string{req.GetReserve()}}
	})
	for name, tc := range map[string]struct {
		size, maxRequest, maxReply int
		isTooLarge                 bool
	}{
		"above the default": {size: 5 << 20, maxRequest: 6 << 20, maxReply: 0},
		"large request":     {size: 2000, maxRequest: 1000, maxReply: 3000, isTooLarge: true},
		"large reply":       {size: 2000, maxRequest: 3000, maxReply: 1000, isTooLarge: true},
	} {
		t.Run(name, func(t *testing.T) {
			_, h := NewService(tc.maxRequest, func(rpcs *connect.Server) { wireconnect.RegisterRosterHandler(rpcs, echo) })
			server := httptest.NewServer(h)
			defer server.Close()
			client := wireconnect.NewRosterClient(NewClient(server.Client(), server.URL, tc.maxReply))

			_, err := client.Names(t.Context(), &wire.NamesRequest{Reserve: strings.Repeat("x", tc.size)})

			if tc.isTooLarge && connect.CodeOf(err) != connect.CodeResourceExhausted {
				t.Errorf("echoing %d bytes: got %v, want resource_exhausted", tc.size, err)
			}
			if !tc.isTooLarge && err != nil {
				t.Errorf("echoing %d bytes: %v", tc.size, err)
			}
		})
	}
}
