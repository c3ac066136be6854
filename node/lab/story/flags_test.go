package story

import (
	"strings"
	"testing"

	"parking/lot"
	"parking/node/lab/history"
)

// A "start" or "restart" command must not repeat a flag, even if the lot's initial settings were recorded twice, by one
// process or by two nodes that started together.
func TestFlagsAppearOnce(t *testing.T) {
	c := newCluster(t)
	open := func(n *fakeNode, spaces int) {
		n.change(history.Record{Kind: history.Set, Setting: lot.Setting{Name: "gates", Value: 4, Initial: true}})
		n.change(history.Record{Kind: history.Set, Setting: lot.Setting{Name: "spaces", Value: spaces, Initial: true}})
	}
	c.start("larry", 0, 3)
	harry := c.start("harry", 0, 0)
	open(harry, 3)
	harry.ends("")
	harry = c.start("harry", 0, 0)
	open(harry, 100)
	open(harry, 100)
	text, err := Write(c.evidence())
	for _, want := range []string{"\nstart larry harry --spaces 3\n", "\nrestart harry --gates 4 --spaces 100\n"} {
		if err != nil || !strings.Contains(text, want) {
			t.Errorf("the story is missing %q:\n%s%v", want, text, err)
		}
	}
}
