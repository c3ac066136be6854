package story

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"parking/lot"
	"parking/node/lab/history"
)

func TestCommands(t *testing.T) {
	c := newCluster(t)
	larry, gary := c.start("larry", 0, 2), c.start("gary", 0, 0)
	larry.types("track_entry", "ABC 123", 1)
	gary.typesAt(larry, "gate enter", "2FAST4U", 2)
	gary.fails(lot.Full, "gate enter", "LATE 1", 2)
	larry.fails(lot.Present, "track_entry", "2FAST4U", 1)
	larry.types("track_exit", "ABC 123", 0)
	larry.fails(lot.Absent, "track_exit", "ABC 123", 0)
	gary.sets("spaces", 7)
	larry.types("track_entry", "LIMO 1", 3)
	gary.fails(lot.Range, "track_entry", "LATE 1", 9)
	gary.fails(lot.Unknown, "gate enter", "LATE 1", 1)
	c.wantStory(`
start larry gary --spaces 2
larry> await members 2
larry> track_entry "ABC 123" 1
   ok   1 of 2 spaces free
gary> await converged
gary> gate 2 enter "2FAST4U"
   ok   0 of 2 spaces free
! gary> gate 2 enter "LATE 1"
   .code = "full"
larry> await converged
! larry> track_entry "2FAST4U" 1
   .code = "present"
larry> track_exit "ABC 123"
   ok   1 of 2 spaces free
! larry> track_exit "ABC 123"
   .code = "absent"
gary> await converged
gary> set spaces 7
   ok
larry> await converged
larry> track_entry "LIMO 1" 3
   ok   5 of 7 spaces free
gary> await converged
! gary> track_entry "LATE 1" 9
   .code = "range"

# gary> gate 1 enter "LATE 1" had the result "unknown". A script cannot repeat that.

larry> read
   2 of 7 taken
   2FAST4U 2
   LIMO 1 3
larry> verdict
   kept
`)
}

// The story restarts a node with the same directory if the node has read its lot from the disk, and otherwise with a
// new directory.
func TestRestartsWithData(t *testing.T) {
	c := newCluster(t)
	start := func(data string, spaces int) *fakeNode {
		n := c.start("larry", 0, spaces)
		n.add(history.Record{Kind: history.Member, Host: n.host, Text: data})
		return n
	}
	larry := start(history.CreatedData, 2)
	larry.types("track_entry", "ABC 123", 1)
	larry.ends("")
	larry = start(history.RecoveredData, 0)
	larry.fails(lot.Present, "track_entry", "ABC 123", 1)
	larry.ends("")
	larry = start(history.CreatedData, 0)
	larry.change(history.Record{Kind: history.Set, Setting: lot.Setting{Name: "spaces", Value: 3, Initial: true}})
	larry.change(history.Record{Kind: history.Set, Setting: lot.Setting{Name: "gates", Value: 4, Initial: true}})
	larry.types("track_entry", "ABC 123", 2)
	c.wantStory(`
start larry --spaces 2 --data data
larry> track_entry "ABC 123" 1
   ok   1 of 2 spaces free

kill larry
restart larry --data data
! larry> track_entry "ABC 123" 1
   .code = "present"

kill larry
restart larry --spaces 3 --data data3
larry> track_entry "ABC 123" 2
   ok   2 of 3 spaces free

larry> read
   1 of 3 taken
   ABC 123 2
larry> verdict
   kept
`)
}

// The clocks of hosts can differ. This changes the order of the records, but not the story.
func TestClocksDiffer(t *testing.T) {
	for _, late := range []time.Duration{0, -time.Hour, -3 * time.Second, 3 * time.Second, time.Hour} {
		t.Run(late.String(), func(t *testing.T) {
			c := newCluster(t)
			larry, gary := c.start("larry", 0, 2), c.start("gary", late, 0)
			larry.types("track_entry", "ABC 123", 1)
			gary.types("track_entry", "2FAST4U", 1)
			heal := gary.cut("partition larry | gary", gary)
			larry.types("track_exit", "2FAST4U", 0)
			gary.fails(lot.Full, "gate enter", "LATE 1", 1)
			gary.types("track_exit", "ABC 123", 0)
			heal()
			gary.types("track_entry", "ABC 123", 1)
			larry.ends("")
			c.wantStory(`
start larry gary --spaces 2
larry> await members 2
larry> track_entry "ABC 123" 1
   ok   1 of 2 spaces free
gary> await converged
gary> track_entry "2FAST4U" 1
   ok   0 of 2 spaces free
larry> await converged

gary> partition larry | gary
larry> await members 1
larry> track_exit "2FAST4U"
   ok   1 of 2 spaces free
gary> await members 1
! gary> gate 1 enter "LATE 1"
   .code = "full"
gary> track_exit "ABC 123"
   ok   1 of 2 spaces free

# The nodes exchange what they have missed.
gary> heal
gary> await converged
gary> track_entry "ABC 123" 1
   ok   1 of 2 spaces free

kill larry

gary> await members 1
gary> read
   1 of 2 taken
   ABC 123 1
gary> verdict
   kept
`)
		})
	}
}

// Faults can end one by one, but no command ends only a partition. So the story ends all faults with heal, and then
// injects the remaining ones again.
func TestFaultsEndOneByOne(t *testing.T) {
	c := newCluster(t)
	larry, gary, harry := c.start("larry", 0, 100), c.start("gary", 0, 0), c.start("harry", 0, 0)
	harry.types("track_entry", "ABC 123", 1)
	mend := larry.cut("link larry<>harry drop 30% delay 100ms")
	rejoin := larry.cut("isolate gary | larry harry", gary)
	gary.types("track_entry", "2FAST4U", 1)
	rejoin()
	unite := larry.cut("partition harry | larry gary", harry)
	unite()
	larry.types("track_exit", "ABC 123", 1)
	mend()
	wake := larry.cut("pause gary 4s", gary)
	wake()
	c.wantStory(`
start larry gary harry
harry> track_entry "ABC 123" 1
   ok   99 of 100 spaces free
larry> await members 3
larry> await converged

larry> link larry<>harry drop 30% delay 100ms

larry> isolate gary
gary> await members 1
gary> track_entry "2FAST4U" 1
   ok   98 of 100 spaces free
larry> await members 2

# The nodes exchange what they have missed.
larry> heal gary
larry> await converged 30s

larry> partition harry | larry gary
larry> await members 2

larry> heal harry
larry> track_exit "ABC 123" 1
   ok   99 of 100 spaces free

larry> heal
gary> await converged

larry> pause gary
larry> await members 2

larry> heal

larry> read
   1 of 100 taken
   2FAST4U 1
larry> verdict
   kept
`)
}

// With the ledger raft, a node without a majority refuses all commands, and track_entry refuses a vehicle if the lot is
// full. The group may carry out a request whose outcome was unknown, even after the heal.
func TestLedgerWithMajority(t *testing.T) {
	c := newCluster(t)
	c.ledger = "raft"
	larry, gary := c.start("larry", 0, 2), c.start("gary", 0, 0)
	harry := c.start("harry", 0, 0)
	gary.types("track_entry", "ABC 123", 1)
	heal := gary.cut("partition larry | gary harry", larry)
	larry.fails(lot.Unknown, "track_entry", "LATE 1", 1)
	larry.fails(lot.Unreachable, "track_entry", "LARRY 1", 1)
	larry.fails(lot.Unreachable, "set", "", 0)
	gary.fails(lot.Unreachable, "gate enter", "GARY 1", 1)
	heal()
	larry.change(history.Record{Kind: history.Entered, Plate: "LATE 1", Gate: 1})
	c.exchange()
	gary.fails(lot.Full, "track_entry", "GARY 1", 1)
	gary.ends("")
	harry.ends("")
	c.wantStory(`
start larry gary harry --spaces 2 --ledger raft
gary> await members 3
gary> track_entry "ABC 123" 1
   ok   1 of 2 spaces free

gary> partition larry | gary harry

# larry> track_entry "LATE 1" 1 had the result "unknown". A script cannot repeat that.
larry> await members 1
! larry> track_entry "LARRY 1" 1
   .code = "unreachable"

# larry> set had the result "unreachable". A script cannot repeat that.

# gary> gate 1 enter "GARY 1" had the result "unreachable". A script cannot repeat that.
gary> await members 2

gary> heal
larry> track_entry "LATE 1" 1
   ok   0 of 2 spaces free
! gary> track_entry "GARY 1" 1
   .code = "full"

kill gary

kill harry

larry> await members 1
! larry> read
   .code = "unreachable"
larry> verdict
   kept
`)
}

// The story has a command for each gate that a user has moved. It has none for the gates that the nodes have moved
// because another node died or left.
func TestGates(t *testing.T) {
	c := newCluster(t)
	larry, gary := c.start("larry", 0, 100), c.start("gary", 0, 0)
	c.now = c.now.Add(time.Second)
	larry.add(history.Record{Kind: history.GateStopped, Gate: 2})
	gary.runGates(2)
	larry.types("track_entry", "ABC 123", 1)
	larry.ends("")
	gary.runGates(1, 3, 4)
	larry = c.start("larry", 0, 0)
	larry.types("track_entry", "2FAST4U", 1)
	larry.runGates(1, 2, 3, 4)
	gary.ends("left")
	larry.ends("killed by larry")
	c.wantStory(`
start larry gary
gary> gate 2 move gary
larry> await members 2
larry> track_entry "ABC 123" 1
   ok   99 of 100 spaces free
gary> await converged

kill larry
# gary takes over gates of larry.
restart larry
larry> track_entry "2FAST4U" 1
   ok   98 of 100 spaces free

stop gary

larry> kill-node larry
`)
}

func TestPlates(t *testing.T) {
	c := newCluster(t)
	larry := c.start("larry", 0, 100)
	for _, p := range []lot.Plate{`A "1" \B`, "#1", ".x = 1", "1-4", "abc", "ABC", "ÄÖ 7", "東京 1"} {
		larry.types("track_entry", p, 1)
	}
	c.wantStory(`
start larry
larry> track_entry "A \"1\" \\B" 1
   ok   99 of 100 spaces free
larry> track_entry "#1" 1
   ok   98 of 100 spaces free
larry> track_entry ".x = 1" 1
   ok   97 of 100 spaces free
larry> track_entry "1-4" 1
   ok   96 of 100 spaces free
larry> track_entry "abc" 1
   ok   95 of 100 spaces free
larry> track_entry "ABC" 1
   ok   94 of 100 spaces free
larry> track_entry "ÄÖ 7" 1
   ok   93 of 100 spaces free
larry> track_entry "東京 1" 1
   ok   92 of 100 spaces free

larry> read
   8 of 100 taken
   "#1" 1
   ".x = 1" 1
   "1-4" 1
   A "1" \B 1
   ABC 1
   abc 1
   ÄÖ 7 1
   東京 1 1
larry> verdict
   kept
`)
}

// Two users can type at almost the same moment. A script types one command after the other, so the story expects
// another answer, and says so. A node can also die before any other node has its last change. The story only describes
// this.
func TestMilliseconds(t *testing.T) {
	c := newCluster(t)
	larry, gary := c.start("larry", 0, 100), c.start("gary", 0, 0)
	c.now = c.now.Add(time.Second)
	gary.change(history.Record{Kind: history.Entered, Plate: "ABC 123", Gate: 2})
	larry.types("track_entry", "ABC 123", 1)
	gary.fails(lot.Absent, "track_exit", "ABC 123", 0)
	larry.change(history.Record{Kind: history.Entered, Plate: "LOST 1", Gate: 1})
	larry.ends("")
	c.wantStory(`
start larry gary
gary> track_entry "ABC 123" 2
   ok   99 of 100 spaces free
larry> await members 2
larry> await converged

# This command had another result in the session, because users typed at almost the same moment.
! larry> track_entry "ABC 123" 1
   .code = "present"

# larry> track_entry "LOST 1" 1 also succeeded, but the node died before another node had the change.

# This command had another result in the session, because users typed at almost the same moment.
gary> track_exit "ABC 123"
   ok   100 of 100 spaces free

kill larry

gary> await members 1
gary> read
   0 of 100 taken
gary> verdict
   kept
`)
}

// Each event happens twice: a node dies and returns, users move a gate, cut a link, pause a node, and change a setting.
func TestEverythingTwice(t *testing.T) {
	c := newCluster(t)
	larry, gary, harry := c.start("larry", 0, 100), c.start("gary", 0, 0), c.start("harry", 0, 0)
	larry.sets("gates", 12)
	larry.runGates(11, 12)
	for _, g := range []lot.GateID{12, 11} {
		c.now = c.now.Add(time.Second)
		larry.add(history.Record{Kind: history.GateStopped, Gate: g})
		gary.runGates(g)
		gary.types("gate enter", lot.Plate(fmt.Sprint("AT ", g)), g)
	}
	for range 2 {
		harry.ends("")
		harry = c.start("harry", 0, 0)
		harry.types("track_exit", "AT 12", 0)
		harry.types("track_entry", "AT 12", 3)
	}
	for round := range 2 {
		open := gary.cut("link larry<>gary drop 100%")
		harry.types("track_entry", lot.Plate(fmt.Sprint("CUT ", round)), 1)
		open()
		wake := gary.cut("pause larry 4s", larry)
		harry.types("track_entry", lot.Plate(fmt.Sprint("PAUSE ", round)), 1)
		wake()
		harry.sets("spaces", 50+round)
	}
	c.wantStory(`
start larry gary harry
larry> await members 3
larry> set gates 12
   ok
gary> await members 3
gary> await converged
gary> gate 12 move gary
gary> gate 12 enter "AT 12"
   ok   99 of 100 spaces free
gary> gate 11 move gary
gary> gate 11 enter "AT 11"
   ok   98 of 100 spaces free
larry> await converged

kill harry
restart harry
harry> track_exit "AT 12"
   ok   99 of 100 spaces free
harry> track_entry "AT 12" 3
   ok   98 of 100 spaces free
larry> await members 3
larry> await converged

kill harry
restart harry
harry> track_exit "AT 12"
   ok   99 of 100 spaces free
harry> track_entry "AT 12" 3
   ok   98 of 100 spaces free
gary> await members 3
gary> await converged

gary> link larry<>gary drop 100%
harry> track_entry "CUT 0" 1
   ok   97 of 100 spaces free
harry> await converged 30s

gary> heal

gary> pause larry
harry> await members 2
harry> track_entry "PAUSE 0" 1
   ok   96 of 100 spaces free
gary> await members 2
gary> await converged 30s

# The nodes exchange what they have missed.
gary> heal
harry> set spaces 50
   ok
gary> await converged

gary> link larry<>gary drop 100%
harry> track_entry "CUT 1" 1
   ok   45 of 50 spaces free
harry> await converged 30s

gary> heal

gary> pause larry
harry> await members 2
harry> track_entry "PAUSE 1" 1
   ok   44 of 50 spaces free
gary> await members 2
gary> await converged 30s

# The nodes exchange what they have missed.
gary> heal
harry> set spaces 51
   ok

larry> await converged
larry> read
   6 of 51 taken
   AT 11 11
   AT 12 3
   CUT 0 1
   CUT 1 1
   PAUSE 0 1
   PAUSE 1 1
larry> verdict
   kept
`)
}

// A story has at most maxCommands commands of users. What the nodes do by themselves does not count, such as moving
// gates after a crash.
func TestLongestStory(t *testing.T) {
	c := newCluster(t)
	larry := c.start("larry", 0, maxCommands)
	for i := range maxCommands {
		larry.types("track_entry", lot.Plate(fmt.Sprint(i)), 1)
		larry.runGates(1, 2)
	}
	if text, err := Write(c.evidence()); err != nil || strings.Count(text, "> track_entry") != maxCommands {
		t.Errorf("a story with %d entries, %v", strings.Count(text, "> track_entry"), err)
	}
}

func TestNoStory(t *testing.T) {
	session := func() []history.History {
		c := newCluster(t)
		larry, gary := c.start("larry", 0, 100), c.start("gary", 0, 0)
		larry.types("track_entry", "ABC 123", 1)
		gary.types("track_exit", "ABC 123", 1)
		histories, _ := c.evidence()
		return histories
	}
	long := newCluster(t)
	larry := long.start("larry", 0, 100)
	for i := range maxCommands + 1 {
		larry.types("track_entry", lot.Plate(fmt.Sprint(i)), 1)
	}
	tooLong, _ := long.evidence()
	crowd := newCluster(t)
	crowd.start("larry", 0, 100).cut("partition a and 9 more | b and 9 more")
	unnamed, _ := crowd.evidence()
	cut, damaged, invalid := session(), session(), session()
	cut[1].Missing = 3
	invalid[1].Records.Add([]history.Record{{Kind: history.Saw, Host: invalid[0].Host}}) // changes have numbers from 1
	damaged[0].Damaged = true
	for name, tc := range map[string]struct {
		histories []history.History
		want      string
	}{
		"no history":            {nil, "the nodes have no history, "},
		"a lost history":        {session()[:1], "a part of gary's history is missing, "},
		"an incomplete one":     {cut, "a part of gary's history is missing, "},
		"a damaged one":         {damaged, "a part of larry's history is missing, "},
		"an invalid one":        {invalid, "a part of larry's history is missing, "},
		"too many commands":     {tooLong, "the session is too long for a story, which has at most 500 commands; "},
		"a fault without names": {unnamed, `a story cannot repeat the fault "partition a and 9 more | b and 9 more"`},
	} {
		text, err := Write(tc.histories, nil)
		if text != "" || !errors.Is(err, lot.Refused) || !strings.HasPrefix(err.Error(), tc.want) {
			t.Errorf("%s: %v\n%s", name, err, text)
		}
	}
}

// A user types at a node right after the shell's fg. No other node has recorded the end of the pause yet.
func TestCommandEndsPause(t *testing.T) {
	c := newCluster(t)
	larry, gary := c.start("larry", 0, 2), c.start("gary", 0, 0)
	c.now = c.now.Add(time.Second)
	larry.add(history.Record{Kind: history.FaultBegan, First: 1, Text: "pause gary"})
	gary.types("track_entry", "TAXI", 1)
	story, err := Write(c.evidence())
	if _, rest, _ := strings.Cut(story, "larry> heal\n"); err != nil || !strings.Contains(rest, `gary> track_entry "TAXI" 1`) {
		t.Errorf("%v, the story is\n%s", err, story)
	}
}
