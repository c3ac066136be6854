package replicate

import (
	"context"
	"io"
	"net/http"

	"connectrpc.com/connect/v2"

	"parking/lot/wire/wireconnect"
	"parking/node/core/peer"
)

// inMemory is an HTTP transport that passes requests directly to a handler.
type inMemory struct{ http.Handler }

func serveInMemory(calls wireconnect.PeerHandler) inMemory {
	_, h := peer.NewService(0, func(rpcs *connect.Server) { wireconnect.RegisterPeerHandler(rpcs, calls) })
	return inMemory{h}
}

func newTestClient(transport http.RoundTripper, name string) wireconnect.PeerClient {
	return wireconnect.NewPeerClient(peer.NewClient(&http.Client{Transport: transport}, "http://"+name, 0))
}

type memoryResponse struct {
	header http.Header
	body   *io.PipeWriter
	ready  chan struct{}
	status int
}

func (a *memoryResponse) Header() http.Header { return a.header }
func (a *memoryResponse) Flush()              {}

func (a *memoryResponse) WriteHeader(status int) {
	if a.status == 0 {
		a.status = status
		close(a.ready)
	}
}

func (a *memoryResponse) Write(b []byte) (int, error) {
	a.WriteHeader(http.StatusOK)
	return a.body.Write(b)
}

func (h inMemory) RoundTrip(req *http.Request) (*http.Response, error) {
	body, w := io.Pipe()
	a := &memoryResponse{header: make(http.Header), body: w, ready: make(chan struct{})}
	go func() {
		h.ServeHTTP(a, req)
		a.WriteHeader(http.StatusOK)
		w.Close()
	}()
	context.AfterFunc(req.Context(), func() { w.CloseWithError(req.Context().Err()) })
	select {
	case <-a.ready:
	case <-req.Context().Done():
		return nil, req.Context().Err()
	}
	return &http.Response{
		StatusCode: a.status, Proto: "HTTP/2.0", ProtoMajor: 2, Header: a.header, Trailer: make(http.Header), Body: body, Request: req,
	}, nil
}
