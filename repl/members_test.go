package repl

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"parking/node"
)

// The version vector gains an entry each time a node starts. "status" must abbreviate a long one in text, but print all
// of it in JSON.
func TestStatusShortensLongVersion(t *testing.T) {
	for _, c := range []struct {
		nodes, starts int
		want          string
	}{
		{2, 4, "a/0=2 a/1=2 a/2=2 a/3=2 b/0=2 b/1=2 b/2=2 b/3=2"},
		{3, 3, "a/*=6 b/*=6 c/*=6 (9 replicas; --format json lists each)"},
		{2, 300, "a/*=600 b/*=600 (600 replicas; --format json lists each)"},
		{20, 1, "a/*=2 b/*=2 c/*=2 d/*=2 e/*=2 f/*=2 g/*=2 h/*=2 and 12 more nodes (20 replicas; --format json lists each)"},
	} {
		f := fakeNode{status: node.Status{Ledger: node.Ledger, Version: make(map[string]uint64)}}
		for i := range c.nodes * c.starts {
			f.status.Version[fmt.Sprintf("%c/%d", 'a'+i%c.nodes, i/c.nodes)] = 2
		}
		if text, _, err := f.run(t, "status", Options{}); err != nil || !strings.Contains(text, "  "+c.want+"\n") {
			t.Errorf("status says %.500s, %v, want %s", text, err, c.want)
		}
		if document, _, _ := f.run(t, "status", Options{Format: JSON}); strings.Count(document, "/") != len(f.status.Version) {
			t.Errorf("the JSON of %d replicas is %.500s", len(f.status.Version), document)
		}
	}
}

type pausing struct{ Node }

func (pausing) Name() string { return "larry" }
func (pausing) Pause(context.Context, string, time.Duration, string) (isolated bool, err error) {
	return false, nil
}
func (pausing) Members() []node.Member                 { return nil }
func (pausing) Consents(context.Context, string) error { return nil }
func (pausing) Resume(context.Context, string) error   { return nil }
