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
gary> await members 2
larry> await converged
gary> gate 2 enter "2FAST4U"
larry> await converged
! gary> gate 2 enter "LATE 1"
   .code = "full"
! larry> track_entry "2FAST4U" 1
   .code = "present"
larry> track_exit "ABC 123"
! larry> track_exit "ABC 123"
   .code = "absent"
larry> await converged
gary> set spaces 7
larry> await converged
larry> track_entry "LIMO 1" 3
larry> await converged
! gary> track_entry "LATE 1" 9
   .code = "range"

# Timing can decide the answer to gary> gate 1 enter "LATE 1", which was "unknown". The story leaves the command out.

larry> read
   .vehicles.#.plate = ["2FAST4U", "LIMO 1"]
larry> verdict
`)
}

// A story must restart a node with the same data directory if it recovered its lot from disk, and with a new one otherwise.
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
	for _, n := range c.nodes {
		n.side = 1 // keep the old processes' changes from reaching the new one
	}
	larry = start(history.CreatedData, 0)
	larry.change(history.Record{Kind: history.Set, Setting: lot.Setting{Name: "spaces", Value: 3, Initial: true}})
	larry.change(history.Record{Kind: history.Set, Setting: lot.Setting{Name: "gates", Value: 4, Initial: true}})
	larry.types("track_entry", "ABC 123", 2)
	c.wantStory(`
start larry --spaces 2 --data data
larry> track_entry "ABC 123" 1

kill larry
restart larry --data data
! larry> track_entry "ABC 123" 1
   .code = "present"

kill larry
restart larry --spaces 3 --gates 4 --data data3
larry> track_entry "ABC 123" 2

larry> read
   .vehicles.#.plate = ["ABC 123"]
larry> verdict
`)
}

// Clock skew reorders the records, but must not change the story.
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
gary> await members 2
larry> await converged
gary> track_entry "2FAST4U" 1
larry> await converged

gary> partition larry | gary
larry> await members 1 25s
larry> track_exit "2FAST4U"
gary> await members 1 25s
! gary> gate 1 enter "LATE 1"
   .code = "full"
gary> track_exit "ABC 123"

gary> heal
gary> await members 2
larry> await members 2
larry> await converged
gary> track_entry "ABC 123" 1
larry> await converged

kill larry

gary> read
   .vehicles.#.plate = ["ABC 123"]
gary> verdict
`)
		})
	}
}

// Older releases record that a fault ended, but not the "heal" command that ended it. The story must derive a command
// that heals just that fault.
func TestFaultsEndOneByOne(t *testing.T) {
	c := newCluster(t)
	larry, gary, harry := c.start("larry", 0, 100), c.start("gary", 0, 0), c.start("harry", 0, 0)
	harry.types("track_entry", "ABC 123", 1)
	healLink := larry.cut("link larry<>harry drop 30% delay 100ms")
	rejoin := larry.cut("isolate gary | larry harry", gary)
	gary.types("track_entry", "2FAST4U", 1)
	rejoin()
	unite := larry.cut("partition harry | larry gary", harry)
	unite()
	larry.types("track_exit", "ABC 123", 1)
	healLink()
	wake := larry.cut("pause gary 4s", gary)
	wake()
	c.wantStory(`
start larry gary harry
harry> await members 3
harry> track_entry "ABC 123" 1
larry> await members 3
larry> await converged

larry> link larry<>harry drop 30% delay 100ms

larry> isolate gary
gary> await members 1 25s
gary> track_entry "2FAST4U" 1

? larry> heal gary<>harry gary<>larry
gary> await members 3 25s
gary> await converged 25s

larry> partition harry | larry gary

larry> heal gary<>harry harry<>larry
larry> await members 3
larry> track_exit "ABC 123" 1
larry> await converged

larry> pause gary

larry> resume gary

larry> read
   .vehicles.#.plate = ["2FAST4U"]
larry> verdict
`)
}

// A story must reproduce Raft's refusals: a minority can't write, and track_entry fails in a full lot. It must also
// reproduce a request that reported an unknown outcome but committed after the heal.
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
larry> await members 3
gary> await members 3
harry> await members 3
gary> track_entry "ABC 123" 1
larry> await converged

gary> partition larry | gary harry
larry> await members 1 25s

# Timing can decide the answer to larry> track_entry "LATE 1" 1, which was "unknown". The story leaves the command out.

? larry> read
! larry> track_entry "LARRY 1" 1
   .code = "unreachable"

# larry refused a setting, because it had no majority.
gary> await members 2 25s
harry> await members 2 25s

# Timing can decide the answer to gary> gate 1 enter "GARY 1", which was "unreachable". The story leaves the command out.

gary> heal
larry> await members 3
gary> await members 3
harry> await members 3

# The next change took effect, but no answer to it is on record.
? larry> track_entry "LATE 1" 1
! gary> track_entry "GARY 1" 1
   .code = "full"
larry> await converged

kill gary

kill harry

larry> read --stale
   .vehicles.#.plate = ["ABC 123", "LATE 1"]
larry> verdict
`)
}

// A story must include the gate moves that users made, but not those caused by a crash or a leave.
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
larry> await members 2
gary> await members 2
? gary> gate 2 move gary
larry> track_entry "ABC 123" 1
larry> await converged

kill larry
restart larry
larry> await members 2
gary> await members 2
gary> await converged
larry> track_entry "2FAST4U" 1
gary> await converged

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
larry> track_entry "#1" 1
larry> track_entry ".x = 1" 1
larry> track_entry "1-4" 1
larry> track_entry "abc" 1
larry> track_entry "ABC" 1
larry> track_entry "ÄÖ 7" 1
larry> track_entry "東京 1" 1

larry> read
   .vehicles.#.plate = ["#1", ".x = 1", "1-4", "A \"1\" \\B", "ABC", "abc", "ÄÖ 7", "東京 1"]
larry> verdict
`)
}

// The story must flag results that depend on timing. Examples are the results of near-simultaneous commands, and the
// final vehicle list if a node crashes before replicating its last change.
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
gary> await members 2

# The next change took effect, but no answer to it is on record.
? gary> track_entry "ABC 123" 2
larry> await members 2

# Timing can decide what the next command does, because that depends on the changes that have reached larry.
? larry> track_entry "ABC 123" 1
larry> await converged

# The next change took effect, but no answer to it is on record.
? larry> track_entry "LOST 1" 1
larry> await converged

# Timing can decide the answer to gary> track_exit "ABC 123", which was "absent". The story leaves the command out.

kill larry

# Timing can decide which vehicles gary will have at the end.
gary> read
gary> verdict
`)
}

// A story must reproduce repeated events. Here each of these happens twice: a restart, a gate move, a link fault, a
// pause and "set spaces".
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
gary> await members 3
harry> await members 3
larry> await converged
? gary> gate 12 move gary
gary> gate 12 enter "AT 12"
larry> await converged
? gary> gate 11 move gary
gary> gate 11 enter "AT 11"
larry> await converged

kill harry
restart harry
harry> await members 3
larry> await members 3
larry> await converged
harry> track_exit "AT 12"
harry> track_entry "AT 12" 3
larry> await converged

kill harry
restart harry
harry> await members 3
larry> await members 3
larry> await converged
harry> track_exit "AT 12"
harry> track_entry "AT 12" 3
larry> await converged
gary> await members 3

gary> link larry<>gary drop 100%
harry> await members 3 25s
harry> track_entry "CUT 0" 1

gary> heal
larry> await members 3
larry> await converged
gary> await members 3

gary> pause larry
harry> await members 2
harry> track_entry "PAUSE 0" 1

gary> resume larry
harry> await members 3
harry> set spaces 50
larry> await members 3
larry> await converged
gary> await members 3

gary> link larry<>gary drop 100%
harry> await members 3 25s
harry> track_entry "CUT 1" 1

gary> heal
larry> await members 3
larry> await converged
gary> await members 3

gary> pause larry
harry> await members 2
harry> track_entry "PAUSE 1" 1

gary> resume larry
harry> await members 3
harry> set spaces 51

larry> await members 3
larry> await converged
larry> read
   .vehicles.#.plate = ["AT 11", "AT 12", "CUT 0", "CUT 1", "PAUSE 0", "PAUSE 1"]
larry> verdict
`)
}

// Only users' commands count towards maxCommands, not what nodes do by themselves, such as starting gates.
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
	invalid[1].Records.Add([]history.Record{{Kind: history.Saw, Host: invalid[0].Host}}) // invalid: sequence numbers start at 1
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
		if text != "" {
			t.Errorf("%s: Write returned a story, want none:\n%s", name, text)
		}
		if !errors.Is(err, lot.Refused) {
			t.Errorf("%s: Write returned the error %v, want lot.Refused", name, err)
			continue
		}
		if !strings.HasPrefix(err.Error(), tc.want) {
			t.Errorf("%s: Write refused with %q, want a message starting with %q", name, err, tc.want)
		}
	}
}

// If a user resumes a paused node with the shell's "fg" and immediately types a command, no node has recorded the end
// of the pause yet. The story must still put "resume" before that command.
func TestCommandEndsPause(t *testing.T) {
	c := newCluster(t)
	larry, gary := c.start("larry", 0, 2), c.start("gary", 0, 0)
	c.now = c.now.Add(time.Second)
	larry.add(history.Record{Kind: history.FaultBegan, First: 1, Text: "pause gary"})
	gary.types("track_entry", "TAXI", 1)
	story, err := Write(c.evidence())
	if _, rest, _ := strings.Cut(story, "larry> resume gary\n"); err != nil || !strings.Contains(rest, `gary> track_entry "TAXI" 1`) {
		t.Errorf("%v, the story is\n%s", err, story)
	}
}

// Two nodes on a slow link enter the same plate concurrently. The story must keep both commands, without asserting the
// second one's result.
func TestSlowLink(t *testing.T) {
	c := newCluster(t)
	larry, gary := c.start("larry", 0, 100), c.start("gary", 0, 0)
	heal := larry.cut("link larry<>gary delay 20s", gary)
	larry.types("track_entry", "ONE", 1)
	gary.types("track_entry", "ONE", 2)
	gary.types("track_entry", "TWO", 2)
	heal()
	c.wantStory(`
start larry gary
larry> await members 2

larry> link larry<>gary delay 20s
larry> track_entry "ONE" 1

# Timing can decide what the next command does, because that depends on the changes that have reached gary.
? gary> track_entry "ONE" 2
gary> track_entry "TWO" 2

larry> heal

larry> await members 2
larry> await converged
larry> read
larry> verdict
`)
}

// Under Raft, two nodes out of five have no quorum even though they reach each other, so the story must expect them to
// refuse a write.
func TestMinorityOfTwo(t *testing.T) {
	c := newCluster(t)
	c.ledger = "raft"
	ann, _, _, dan, eve := c.start("ann", 0, 100), c.start("ben", 0, 0), c.start("cay", 0, 0), c.start("dan", 0, 0), c.start("eve", 0, 0)
	ann.cut("partition ann ben cay | dan eve", dan, eve)
	ann.types("track_entry", "ONE", 1)
	dan.fails(lot.Unreachable, "track_entry", "TWO", 1)
	c.wantStory(`
start ann ben cay dan eve --ledger raft
ann> await members 5

ann> partition ann ben cay | dan eve
ann> await members 3 25s
ben> await members 3 25s
cay> await members 3 25s
ann> track_entry "ONE" 1
dan> await members 2 25s
eve> await members 2 25s
? dan> read
! dan> track_entry "TWO" 1
   .code = "unreachable"

ann> await converged 25s
ann> read
   .vehicles.#.plate = ["ONE"]
dan> read --stale
   .vehicles.#.plate = []
`)
}

// The story must run each fault and heal command on the node where it was typed, even if no node recorded its effect. A
// "heal" with nothing to heal must be omitted.
func TestTypedFaults(t *testing.T) {
	c := newCluster(t)
	larry, gary, harry := c.start("larry", 0, 100), c.start("gary", 0, 0), c.start("harry", 0, 0)
	gary.side = 1
	for id, command := range []string{"heal", "link larry<>gary dup 5%", "partition larry | gary | harry"} {
		c.now = c.now.Add(time.Second)
		harry.add(history.TypedFault(harry.host, uint64(id), command))
	}
	c.now = c.now.Add(time.Second)
	larry.add(history.TypedFault(larry.host, 0, "heal larry<>harry"))
	harry.types("track_entry", "ONE", 1)
	c.wantStory(`
start larry gary harry
harry> await members 3

harry> link larry<>gary dup 5%
harry> await members 3 25s

harry> partition larry | gary | harry

larry> heal larry<>harry
harry> await members 2 25s
harry> track_entry "ONE" 1

larry> await members 2 25s
larry> await converged 25s
larry> read
   .vehicles.#.plate = ["ONE"]
gary> read
   .vehicles.#.plate = []
`)
}

// A paused process records nothing, so if it is killed, its history ends before the pause. The story must still put the
// kill after the pause.
func TestPausedNodeIsKilled(t *testing.T) {
	c := newCluster(t)
	larry, gary := c.start("larry", 0, 100), c.start("gary", 0, 0)
	gary.hasEnded = true
	wake := larry.cut("pause gary")
	larry.types("track_entry", "ONE", 1)
	wake()
	c.wantStory(`
start larry gary
larry> await members 2

larry> pause gary
larry> await members 1
larry> track_entry "ONE" 1

kill gary

larry> read
   .vehicles.#.plate = ["ONE"]
larry> verdict
`)
}

// A node that is cut off loses its vote, so a leave can shrink the group to two voters. A crash right after the heal then
// costs the majority, and the story must not count on one.
func TestLeaveWhileNodeIsCutOff(t *testing.T) {
	for name, test := range map[string]struct {
		isCutOff, diesFirst bool
		want                string
	}{
		"all nodes are present": {want: "ann> read"},
		"a node is cut off":     {isCutOff: true, want: "ann> read --stale"},
		"a node is dead":        {diesFirst: true, want: "ann> read"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			c.ledger = "raft"
			ann, ben := c.start("ann", 0, 100), c.start("ben", 0, 0)
			c.start("cay", 0, 0)
			dan := c.start("dan", 0, 0)
			heal := func() {}
			if test.isCutOff {
				heal = ben.cut("isolate ann", ann)
			}
			if test.diesFirst {
				dan.ends("")
			}
			ben.ends("left")
			heal()
			if !test.diesFirst {
				dan.ends("")
			}

			c.wantLine(test.want)
		})
	}
}
