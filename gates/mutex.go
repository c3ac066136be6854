package gates

// A chanMutex is a mutex that a goroutine may hold while it waits for other nodes, for example until they have agreed to a
// claim. A sync.Mutex would stop the virtual time of tests (testing/synctest) while another goroutine waits for it. A
// channel does not stop this time.
type chanMutex chan struct{}

func newChanMutex() chanMutex { return make(chanMutex, 1) }

func (l chanMutex) Lock()   { l <- struct{}{} }
func (l chanMutex) Unlock() { <-l }
