package tab

import (
	"parking/cmd/internal/session"
	"parking/node/lab/watch"
)

// Simulate returns a tab's nodes without a page, for playing sessions in virtual time inside a [testing/synctest] bubble.
// The caller must call stop to shut them down.
func Simulate(ledger string) (_ session.Nodes, stop func(), err error) {
	n, err := newNodes(ledger, watch.NewLocalHub(func(*watch.Event) {}))
	if err != nil {
		return nil, nil, err
	}
	newCarrier(n, func(any) {})
	return n, n.close, nil
}
