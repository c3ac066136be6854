package clustertest

import (
	"context"
	"strings"
	"testing"
	"time"

	"parking/lot"
	"parking/node"
)

// If both sides of a partition rotate the cookie, they can't merge after the heal. Each node must tell its user how to
// fix that, once per peer on the other side, and following the advice must lose no write.
func TestBothSidesOfPartitionRotate(t *testing.T) {
	for what, unite := range map[string]func(nodes []*testNode) error{
		"one node accepts": func(nodes []*testNode) error {
			_, _, err := nodes[2].AcceptCookie(context.Background(), "one")
			return err
		},
		"a side rotates to the other's": func(nodes []*testNode) error {
			_, err := nodes[0].RotateCookie(context.Background(), "two")
			return err
		},
	} {
		t.Run(what, func(t *testing.T) {
			inLab(t, func(t *testing.T, l *lab) { bothSidesRotate(t, l, unite) })
		})
	}
}

func bothSidesRotate(t *testing.T, l *lab, unite func([]*testNode) error) {
	nodes := l.cluster("larry", "gary", "harry")
	others := []string{"larry", "gary"}
	l.cut([]string{"harry"}, others)
	l.eventually(time.Minute, "each side to be alone", func() bool {
		return l.get("larry").countAlive() == 2 && l.get("gary").countAlive() == 2 && l.get("harry").countAlive() == 1
	})
	if _, err := nodes[0].RotateCookie(t.Context(), "one"); err != nil {
		t.Fatal(err)
	}
	if _, err := nodes[2].RotateCookie(t.Context(), "two"); err != nil {
		t.Fatal(err)
	}
	for _, n := range nodes {
		if _, err := n.TrackEntry(t.Context(), lot.Plate("BY "+strings.ToUpper(n.Name())), 1); err != nil {
			t.Fatal(err)
		}
	}
	l.heal([]string{"harry"}, others)
	time.Sleep(time.Minute)
	for _, n := range nodes {
		notices := 0
		for _, e := range n.received(node.Notice) {
			if strings.Contains(e.Reason, "has another cookie") && strings.Contains(e.Reason, "cookie accept FILE") && !strings.Contains(e.Reason, "\n") {
				notices++
			}
		}
		want := 1 // larry and gary each warn about harry
		if n == nodes[2] {
			want = 2 // harry warns about both of them
		}
		if notices != want {
			t.Errorf("%s has %d notices: %+v", n.Name(), notices, n.received(node.Notice))
		}
		if ready, why := n.Readiness(); !ready {
			t.Errorf("%s is not ready: %s", n.Name(), why)
		}
	}
	if l.get("larry").countAlive() == 3 || l.get("harry").countAlive() == 2 {
		t.Error("the sides merged without a common cookie")
	}
	if err := unite(nodes); err != nil {
		t.Fatal(err)
	}
	l.settled(10 * time.Second)
	for _, n := range nodes {
		for _, from := range nodes {
			if p := lot.Plate("BY " + strings.ToUpper(from.Name())); len(n.Traces(p)) == 0 {
				t.Errorf("%s lacks %s", n.Name(), p)
			}
		}
	}
	k, err := nodes[0].Cookie(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	l.eventually(2*time.Minute, "the other cookie to be dropped", func() bool { return l.allAccept(k.Fingerprint) })
	l.settled(10 * time.Second)
}

// A node that was partitioned throughout a rotation must report after the heal that the cookie has changed. Once its
// user accepts the new cookie, the node must rejoin without losing its writes.
func TestNodeMissesWholeRotation(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		nodes := l.cluster("larry", "gary", "harry")
		others := []string{"larry", "gary"}
		l.cut([]string{"harry"}, others)
		l.eventually(time.Minute, "harry to be listed as failed", func() bool { return l.get("larry").countAlive() == 2 && l.get("gary").countAlive() == 2 })
		if _, err := nodes[2].TrackEntry(t.Context(), "AWAY", 1); err != nil {
			t.Fatal(err)
		}
		r, err := nodes[0].RotateCookie(t.Context(), "next")
		if err != nil {
			t.Fatalf("rotating while harry is listed as failed: got %v, want no error", err)
		}
		if len(r.Nodes) != 3 {
			t.Fatalf("rotating while harry is listed as failed: got results %+v, want one for each of the 3 nodes", r.Nodes)
		}
		if !r.Nodes[1].Away {
			t.Fatalf("rotating while harry is listed as failed: got results %+v, want harry second and marked Away", r.Nodes)
		}

		time.Sleep(5 * time.Minute)
		l.heal([]string{"harry"}, others)
		reported := func() bool {
			for _, e := range nodes[2].received(node.Notice) {
				if strings.Contains(e.Reason, "rotated at") && strings.Contains(e.Reason, "cookie accept FILE") {
					return true
				}
			}
			return false
		}
		l.eventually(time.Minute, "harry to report the rotation", reported)
		if l.get("larry").countAlive() == 3 {
			t.Error("harry is a member with the old cookie")
		}
		if _, _, err := nodes[2].AcceptCookie(t.Context(), "next"); err != nil {
			t.Fatal(err)
		}
		l.settled(10 * time.Second)
		if len(nodes[0].Traces("AWAY")) == 0 {
			t.Error("a write that harry acknowledged during the cut is lost")
		}
		l.eventually(2*time.Minute, "the former cookie to be dropped", func() bool { return l.allAccept(r.To) })
		l.settled(10 * time.Second)
	})
}
