package gates

// A chanMutex is a mutex that may be held while waiting on the network, for example while Raft commits a claim. A
// goroutine blocked on a sync.Mutex stalls the virtual clock of testing/synctest, but one blocked on a channel doesn't.
type chanMutex chan struct{}

func newChanMutex() chanMutex { return make(chanMutex, 1) }

func (l chanMutex) Lock()   { l <- struct{}{} }
func (l chanMutex) Unlock() { <-l }
