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

// An old node's truncated description is useless, but any new node's shape makes up for it.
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
	setUp := func(t *testing.T) (larry *fakeNode, endFault func()) {
		c := newCluster(t)
		larry = c.start("larry", 0, 100)
		endFault = larry.cut("isolate gary | larry", c.start("gary", 0, 0))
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

// When one node bridges two large sides, they may never converge, so a story that waited for it would fail.
func TestBridgedPartition(t *testing.T) {
	for description, want := range map[string]bool{"partition larry node0 node1 node2 | node3 and 16 more": false, "isolate node0": true} {
		c := newCluster(t)
		larry := c.start("larry", 0, 100)
		for i := range 20 {
			c.start(fmt.Sprint("node", i), 0, 0)
		}
		larry.cut(description)
		larry.add(history.TypedFault(larry.host, 0, "heal larry"))
		larry.types("track_entry", "A", 1)

		story, err := Write(c.evidence())

		if err != nil {
			t.Fatalf("writing the story: %v", err)
		}
		if got := strings.Contains(story, "await converged"); got != want {
			t.Errorf("whether the story of %q awaits convergence: got %t, want %t:\n%s", description, got, want, story)
		}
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
