package crdt

import "testing"

func TestReplicaString(t *testing.T) {
	d := Dot{NewReplica("curly", 0xabc), 7}
	if got := d.String(); got != "curly/0000000000000abc:7" {
		t.Error(got)
	}
	if got := (Replica{}).String(); got != "-" {
		t.Error(got)
	}

	r, err := DecodeReplica("curly", 0xabc)
	if err != nil {
		t.Fatalf("DecodeReplica(curly, 0xabc) failed: %v", err)
	}
	if r != d.Replica {
		t.Errorf("DecodeReplica(curly, 0xabc) = %v, want the same replica as NewReplica returns, %v", r, d.Replica)
	}
	if got := r.Node(); got != "curly" {
		t.Errorf("the decoded replica's Node() = %q, want \"curly\"", got)
	}
	if got := r.Incarnation(); got != 0xabc {
		t.Errorf("the decoded replica's Incarnation() = %#x, want 0xabc", got)
	}
}

func TestReplicasAreOrderedByNameThenIncarnation(t *testing.T) {
	ordered := []Replica{NewReplica("a", 2), NewReplica("b", 1), NewReplica("b", 3), NewReplica("bb", 0)}
	for i, a := range ordered {
		for j, b := range ordered {
			if got := a.Compare(b); (got < 0) != (i < j) || (got > 0) != (i > j) {
				t.Errorf("%v against %v: %d", a, b, got)
			}
		}
	}
}
