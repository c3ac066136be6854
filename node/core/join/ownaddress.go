package join

import (
	"context"
	"crypto/tls"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"parking/lot/wire"
	"parking/node/core/peer"
)

// ownDialTimeout limits a newcomer's attempt to dial itself. It is short because the newcomer is holding a port that
// another node on this host may want.
const ownDialTimeout = 200 * time.Millisecond

// isOwnAddress reports whether any of addrs leads to the port that this node will use. It finds out by listening on
// that port briefly and dialling each address.
func (q *nameQuery) isOwnAddress(ctx context.Context, addrs []string) (bool, error) {
	if q.Listen == nil {
		return false, nil
	}
	own, err := q.Listen()
	if err != nil {
		return false, err
	}
	defer func() { _ = own.Shutdown() }()
	ctx, cancel := context.WithTimeout(ctx, helloTimeout)
	var server, calls sync.WaitGroup
	defer server.Wait()
	defer cancel()
	server.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case c := <-own.StreamCh():
				server.Go(func() {
					defer c.Close()
					_ = tls.Server(c, q.credentials.Server("h2")).HandshakeContext(ctx)
				})
			}
		}
	})
	var found atomic.Bool
	for _, addr := range addrs {
		calls.Go(func() {
			link := peer.NewLink(quickDialer{q.Dialer}, q.credentials, "", addr)
			defer link.Close()
			_, _ = link.Digest(ctx, &wire.DigestRequest{}) // only the TLS handshake matters
			if leadsTo(link, q.self) {
				found.Store(true)
			}
		})
	}
	calls.Wait()
	return found.Load(), nil
}

type quickDialer struct{ peer.Dialer }

func (d quickDialer) Dial(addr, name string, _ time.Duration) (net.Conn, error) {
	return d.Dialer.Dial(addr, name, ownDialTimeout)
}
