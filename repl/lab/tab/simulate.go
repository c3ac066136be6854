package tab

import (
	"parking/node/lab/watch"
	"parking/repl/lab/session"
)

// Simulate returns the nodes of a tab without its page. In a bubble of testing/synctest, they play sessions in virtual
// time. The caller must call stop, which ends all nodes.
func Simulate(ledger string) (_ session.Nodes, stop func(), err error) {
	n, err := newNodes(ledger, watch.NewLocalHub(func(*watch.Event) {}))
	if err != nil {
		return nil, nil, err
	}
	newCarrier(n, func(any) {})
	return n, n.close, nil
}
