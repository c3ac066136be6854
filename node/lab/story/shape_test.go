package story

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"parking/node/lab/history"
	"parking/node/lab/internal/shape"
)

func (c *cluster) wantLine(line string) {
	c.t.Helper()
	if story, err := Write(c.evidence()); !strings.Contains(story, line+"\n") {
		c.t.Errorf("writing the story: got %v and\n%s\nwant a story with the line %q", err, story, line)
	}
}

func (c *cluster) wantTruncationError() {
	c.t.Helper()
	const want = "only the start of the command"
	if story, err := Write(c.evidence()); err == nil || !strings.Contains(err.Error(), want) {
		c.t.Errorf("writing the story: got %v and\n%s\nwant an error with %q", err, story, want)
	}
}

// Old releases truncate long fault commands in their histories. Writing the story must then fail, unless a newer node
// recorded the whole fault.
func TestLongFaultTypedAtOldNode(t *testing.T) {
	c := newCluster(t)
	larry, gary, harry := c.start("larry", 0, 100), c.start("gary", 0, 0), c.start("harry", 0, 0)
	description := "partition larry" + strings.Repeat(" ", 200) + "| gary | harry --keep"
	larry.add(history.TypedFault(larry.host, 1, description))
	gary.cut(description, gary)

	c.wantTruncationError()

	s := shape.Shape{Kind: shape.Partition, Sides: [][]string{{"larry"}, {"gary"}, {"harry"}}, IsKept: true}
	for _, r := range s.Records(harry.host, 1) {
		harry.add(r)
	}

	c.wantLine("larry> partition larry | gary | harry --keep")
}

func TestLongHealTypedAtOldNode(t *testing.T) {
	setUp := func(t *testing.T, otherFaults ...string) (larry *fakeNode, endFault func()) {
		c := newCluster(t)
		larry = c.start("larry", 0, 100)
		gary, harry := c.start("gary", 0, 0), c.start("harry", 0, 0)
		for _, description := range otherFaults {
			larry.cut(description)
		}
		endFault = larry.cut("isolate larry | gary harry", gary, harry)
		c.now = c.now.Add(time.Second)
		larry.add(history.TypedFault(larry.host, 0, "heal"+strings.Repeat(" larry>gary", 20)))
		return larry, endFault
	}
	t.Run("part of the fault remains", func(t *testing.T) {
		larry, endFault := setUp(t)
		larry.types("track_entry", "A", 1)
		endFault()

		larry.wantTruncationError()
	})
	t.Run("the fault ends", func(t *testing.T) {
		larry, endFault := setUp(t)
		endFault()
		larry.types("track_entry", "A", 1)

		larry.wantLine("larry> heal")
	})
	t.Run("a fault with a single link remains", func(t *testing.T) {
		larry, endFault := setUp(t, "link gary>harry delay 5ms")
		endFault()
		larry.types("track_entry", "A", 1)

		larry.wantLine("larry> heal gary<>larry harry<>larry")
	})
}

func TestIsolatedNodeGetsTimeToNoticeEveryone(t *testing.T) {
	for size, want := range map[int]string{12: "25s", 30: "145s"} {
		c := newCluster(t)
		larry := c.start("larry", 0, 100)
		for i := 1; i < size; i++ {
			c.start(fmt.Sprint("node", i), 0, 0)
		}
		larry.cut("isolate larry", larry)
		larry.types("track_entry", "A", 1)

		c.wantLine("larry> await members 1 " + want)
	}
}

// If a partition has many small sides, connected only through one node, they may never converge. The story must then
// omit "await converged".
func TestBridgedPartition(t *testing.T) {
	for _, test := range []struct {
		name      string
		sizes     []int
		wantAwait bool
	}{
		{"one isolated node", []int{1, 20}, true},
		{"a small and a large side", []int{3, 12}, true},
		{"two large sides", []int{12, 12}, true},
		{"four pairs", []int{2, 2, 2, 2}, true},
		{"eight pairs", []int{2, 2, 2, 2, 2, 2, 2, 2}, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := newCluster(t)
			larry := c.start("larry", 0, 100)
			var sides []string
			for i, size := range test.sizes {
				var names []string
				for j := range size {
					names = append(names, fmt.Sprintf("%c%d", 'a'+i, j))
					c.start(names[j], 0, 0)
				}
				sides = append(sides, strings.Join(names, " "))
			}
			larry.cut("partition " + strings.Join(sides, " | ") + " larry")
			larry.add(history.TypedFault(larry.host, 0, "heal larry"))
			larry.types("track_entry", "A", 1)

			story, err := Write(c.evidence())

			if err != nil {
				t.Fatalf("writing the story: %v", err)
			}
			if got := strings.Contains(story, "await converged"); got != test.wantAwait {
				t.Errorf("whether the story awaits convergence: got %t, want %t:\n%s", got, test.wantAwait, story)
			}
		})
	}
}

func TestPartitionThatSparesANode(t *testing.T) {
	for status, want := range map[string]string{"alive": "link larry<>gary cut", "left": "partition larry | gary"} {
		c := newCluster(t)
		larry := c.start("larry", 0, 100)
		c.start("gary", 0, 0)
		harry := c.start("harry", 0, 0)
		larry.add(history.Record{Kind: history.Member, Host: harry.host, Text: status})
		s := shape.Shape{Kind: shape.Partition, Sides: [][]string{{"larry"}, {"gary"}}}
		for _, r := range append(s.Records(larry.host, 1), history.TypedFault(larry.host, 1, "rack failure")) {
			larry.add(r)
		}
		harry.ends("left")

		c.wantLine("larry> " + want)
	}
}

// If a node exited on another machine, its history is unavailable. The story never starts that node, so no command may
// mention it.
func TestFaultNamesNodeWithoutHistory(t *testing.T) {
	for description, want := range map[string]string{
		"partition larry | gary far --keep": "larry> partition larry | gary --keep",
		"isolate far --keep":                "",
		"link larry>far cut --keep":         "",
	} {
		t.Run(description, func(t *testing.T) {
			c := newCluster(t)
			larry := c.start("larry", 0, 100)
			c.start("gary", 0, 0)
			larry.cut(description)
			larry.add(history.TypedFault(larry.host, 0, "heal far larry<>far gary"))
			larry.types("track_entry", "A", 1)

			story, err := Write(c.evidence())

			if err != nil {
				t.Fatalf("writing the story: %v", err)
			}
			if strings.Contains(story, "far") {
				t.Errorf("writing the story: got\n%s\nwant no mention of far", story)
			}
			if want != "" {
				c.wantLine(want)
				c.wantLine("larry> heal gary")
			}
		})
	}
}

// A story can't reproduce a --keep fault on a node whose earlier history is missing. If that node restarts while the
// fault is active, Write must fail, because omitting the fault would change the outcome.
func TestNodeWithoutHistoryReturns(t *testing.T) {
	for name, isHealedFirst := range map[string]bool{"behind the cut": false, "after the heal": true} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			larry := c.start("larry", 0, 100)
			endFault := larry.cut("partition larry | far --keep")
			if isHealedFirst {
				endFault()
			}
			c.now = c.now.Add(time.Second)
			c.start("far", 0, 0)

			story, err := Write(c.evidence())

			isRefused := err != nil && strings.Contains(err.Error(), "the history of far")
			if isRefused == isHealedFirst {
				t.Errorf("writing the story: got %v and\n%s\nwant a refusal: %t", err, story, !isHealedFirst)
			}
		})
	}
}

// "*" would also affect a node that the original fault spared, so the story must list the links.
func TestWildcardThatMissedANode(t *testing.T) {
	c := newCluster(t)
	larry := c.start("larry", 0, 100)
	for _, name := range []string{"gary", "harry", "moe"} {
		c.start(name, 0, 0)
	}
	s := shape.Shape{Kind: shape.LinkFault, Links: []shape.Link{
		{From: "larry", To: "gary", Words: "cut"},
		{From: "larry", To: "harry", Words: "cut"},
	}}
	for _, r := range append(s.Records(larry.host, 1), history.TypedFault(larry.host, 1, "link larry>* cut")) {
		larry.add(r)
	}

	c.wantLine("larry> link larry>gary cut\nlarry> link larry>harry cut")
}
