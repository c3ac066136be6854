package node

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// If a part of the node is stuck, the liveness check's error must name it. Concurrent callers share one check, but each
// must return when its own context expires.
func TestAliveNamesStuckPart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var check livenessCheck
		var asked []string
		var stuck string
		free := make(chan struct{})
		callParts := func(begin func(string)) {
			for _, name := range []string{"lot", "gates", "members"} {
				begin(name)
				if asked = append(asked, name); name == stuck {
					<-free
				}
			}
		}
		for _, stuck = range []string{"", "lot", "gates", "members", ""} {
			asked = nil
			var callers sync.WaitGroup
			for range 3 {
				callers.Go(func() {
					ctx, cancel := context.WithTimeout(t.Context(), time.Second)
					defer cancel()
					err := check.run(ctx, callParts)
					if (err != nil) != (stuck != "") || err != nil && !strings.HasSuffix(err.Error(), " "+stuck) {
						t.Errorf("while %q is stuck: %v", stuck, err)
					}
				})
			}
			callers.Wait()
			if stuck != "" {
				free <- struct{}{}
				synctest.Wait()
			}
			if len(asked)%3 != 0 || !slices.Equal(asked[:3], []string{"lot", "gates", "members"}) {
				t.Errorf("while %q was stuck, the check asked %q", stuck, asked)
			}
		}
	})
}
