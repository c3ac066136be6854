package crdt_test

import (
	"fmt"
	"math/rand/v2"
	"time"

	"parking/lot/crdt"
)

// Two replicas change the lot independently, then converge by exchanging what each is missing.
func Example() {
	larry := crdt.New(crdt.NewReplica("larry", rand.Uint64()), crdt.DefaultLog)
	gary := crdt.New(crdt.NewReplica("gary", rand.Uint64()), crdt.DefaultLog)
	now := time.Now()

	// Handle both of Since's results: a replica that is far behind gets a full state instead of a delta.
	sendMissing := func(from, to *crdt.Document) {
		delta, state := from.Since(to.Version())
		for _, m := range delta {
			to.Join(m)
		}
		if state != nil {
			to.JoinState(state)
		}
	}

	larry.Enter(now, "ABC 123", 1)
	gary.Enter(now, "XYZ 789", 2)
	for range 1000 { // leave larry far behind
		gary.Enter(now, "TAXI", 2)
		gary.Exit(now, "TAXI", 2)
	}
	fmt.Println("before:", larry.Taken(), gary.Taken(), larry.Digest() == gary.Digest())

	sendMissing(larry, gary) // a delta
	sendMissing(gary, larry) // a full state
	fmt.Println("after:", larry.Taken(), gary.Taken(), larry.Digest() == gary.Digest())
	// Output:
	// before: 1 1 false
	// after: 2 2 true
}

// An exit removes only the entries that its replica has seen. Here gary records a second entry for a vehicle while
// larry records its exit, so the vehicle stays in the lot (add wins).
func ExampleDocument_Exit() {
	larry := crdt.New(crdt.NewReplica("larry", rand.Uint64()), crdt.DefaultLog)
	gary := crdt.New(crdt.NewReplica("gary", rand.Uint64()), crdt.DefaultLog)
	now := time.Now()

	gary.Join(larry.Enter(now, "ABC 123", 1))
	exit := larry.Exit(now, "ABC 123", 1)
	entry := gary.Enter(now, "ABC 123", 2)
	larry.Join(entry)
	gary.Join(exit)

	v, in := larry.Vehicle("ABC 123")
	fmt.Println(in, "by gate", v.Gate, "on", v.Node)
	fmt.Println(larry.Digest() == gary.Digest())
	// Output:
	// true by gate 2 on gary
	// true
}

// To apply a delta from a peer, decode it, then check and join each mutation. Joinable reports whether the mutations
// are usable despite an error from Decode.
func ExampleDecode() {
	larry := crdt.New(crdt.NewReplica("larry", rand.Uint64()), crdt.DefaultLog)
	gary := crdt.New(crdt.NewReplica("gary", rand.Uint64()), crdt.DefaultLog)
	delta := crdt.Encode([]crdt.Mutation{larry.Enter(time.Now(), "ABC 123", 1)})

	ms, err := crdt.Decode(delta)
	if !crdt.Joinable(err) {
		fmt.Println(err)
		return
	}
	for _, m := range ms {
		if err := gary.Check(&m); err != nil {
			fmt.Println(err)
			continue
		}
		gary.Join(m)
	}
	fmt.Println(gary.In("ABC 123"))
	// Output: true
}
