package clustertest

import (
	"errors"
	"testing"
	"time"

	"parking/lot"
	"parking/node"
)

// A program that embeds a node can pass it anything. Invalid writes must be refused before they are recorded, since
// peers would reject them, and later writes must still replicate.
func TestInvalidWritesAreRefused(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		nodes := l.cluster("larry", "gary")
		larry, gary := nodes[0], nodes[1]
		before := larry.Digest()
		ctx := t.Context()
		for what, c := range map[string]struct {
			write func() error
			want  lot.Code
		}{
			"an entry with a line end":       {func() error { _, err := larry.TrackEntry(ctx, "x\ny", 1); return err }, lot.Usage},
			"an entry without a plate":       {func() error { _, err := larry.TrackEntry(ctx, "", 1); return err }, lot.Usage},
			"an entry not in UTF-8":          {func() error { _, err := larry.TrackEntry(ctx, "\xff", 1); return err }, lot.Usage},
			"an entry with blanks":           {func() error { _, err := larry.TrackEntry(ctx, " A", 1); return err }, lot.Usage},
			"an entry by no gate":            {func() error { _, err := larry.TrackEntry(ctx, "A", 0); return err }, lot.Range},
			"an exit with a line end":        {func() error { _, err := larry.TrackExit(ctx, "x\ny", 1); return err }, lot.Usage},
			"a gate's entry with a line end": {func() error { return larry.Enter(ctx, 1, "x\ny") }, lot.Usage},
			"a gate's exit without a plate":  {func() error { return larry.Exit(ctx, 1, "") }, lot.Usage},
			"one of several movements": {func() error {
				_, err := larry.Track(ctx, lot.Movement{Plate: "A", Gate: 1}, lot.Movement{Plate: "x\ny", Gate: 1})
				return err
			}, lot.Usage},
			"gates beyond the most":     {func() error { return larry.SetGates(ctx, lot.MaxGates+1) }, lot.Range},
			"no spaces":                 {func() error { return larry.SetSpaces(ctx, 0) }, lot.Range},
			"more nodes than there are": {func() error { return larry.SetSpaces(node.WithAck(ctx, node.MaxAck+1), 5) }, lot.Range},
		} {
			if err := c.write(); !errors.Is(err, c.want) {
				t.Errorf("%s: %v, want a refusal with code %s", what, err, c.want)
			}
		}
		if larry.Digest() != before {
			t.Error("a refused write has changed the lot")
		}
		if _, err := larry.TrackEntry(ctx, "GOOD 1", 1); err != nil {
			t.Fatal(err)
		}
		l.eventually(3*time.Second, "the entry after them at gary", func() bool { return gary.has("GOOD 1") })
		if n := gary.Status().Refused; n > 0 {
			t.Errorf("gary refused %d messages", n)
		}
	})
}

// If a buggy program records an invalid plate, the other nodes must log and skip it, without fetching it repeatedly or
// holding up later changes. The node that recorded it must drop it too, so that the replicas converge.
func TestInvalidEntryBlocksNothing(t *testing.T) {
	for way, setup := range map[string]func(*node.Config){
		"gossip": func(c *node.Config) { c.Push = node.Gossip },
		"fanout": func(c *node.Config) { c.Push = node.Fanout },
	} {
		t.Run(way, func(t *testing.T) {
			inLab(t, func(t *testing.T, l *lab) {
				l.configure = setup
				nodes := l.cluster("larry", "gary", "harry")
				larry, gary := nodes[0], nodes[1]
				larry.TrackUnchecked("x\ny")
				if _, err := larry.TrackEntry(node.WithAck(t.Context(), 2), "GOOD 1", 1); err != nil {
					t.Errorf("an acknowledged entry after it: %v", err)
				}
				l.settled(10 * time.Second)
				late := l.start("moe")
				l.settled(10 * time.Second)
				for _, n := range []*testNode{larry, gary, nodes[2], late} {
					if !n.has("GOOD 1") || n.has("x\ny") {
						t.Errorf("%s has GOOD 1: %v, the invalid plate: %v", n.Name(), n.has("GOOD 1"), n.has("x\ny"))
					}
				}
				if gary.warnings.count("no lot may hold") == 0 {
					t.Errorf("gary has not logged the invalid entry: %q", gary.warnings.all)
				}
				before := gary.Status().Refused
				time.Sleep(time.Minute)
				if n := gary.Status().Refused; n != before {
					t.Errorf("gary refuses the entry again and again: %d times, then %d", before, n)
				}
			})
		})
	}
}
