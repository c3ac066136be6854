package story

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"parking/lot"
	"parking/node/lab/history"
	"parking/node/lab/internal/shape"
)

// Parsing a fault's description must yield the affected links and a command with the same effect. Dead nodes are
// omitted, unless the fault has --keep.
func TestFaultsAreParsed(t *testing.T) {
	const aroundGary, halves = "gary<>harry gary<>larry gary<>moe", "gary<>harry gary<>moe harry<>larry larry<>moe"
	for _, c := range []struct{ text, command, links, effect string }{
		{"pause gary 4s", "isolate gary", aroundGary, "cut"},
		{"isolate gary | larry harry moe", "isolate gary", aroundGary, "cut"},
		{"isolate gary | 12 more --keep", "isolate gary --keep", aroundGary, "cut"},
		{"link larry>gary cut", "link larry>gary cut", "larry>gary", "cut"},
		{"link larry<>gary drop 10%", "link larry<>gary drop 10%", "gary<>larry", "slow"},
		{"link larry>gary drop pushes delay 1s", "link larry>gary drop pushes delay 1s", "larry>gary", "slow"},
		{"link larry>gary drop pushes dup 5%", "link larry>gary drop pushes dup 5%", "larry>gary", ""},
		{"link larry>dead cut", "", "", ""},
		{"link larry>dead cut --keep", "link larry>dead cut --keep", "larry>dead", "cut"},
		{"partition larry gary | harry moe", "partition larry gary | harry moe", halves, "cut"},
		{"partition larry gary | dead | harry moe", "partition larry gary | harry moe", halves, "cut"},
		{"partition larry gary | 12 more", "partition larry gary", halves, "cut"},
	} {
		f, commands := newFault(1, shape.Parse(c.text), []string{"larry", "gary", "harry", "moe"})
		command := strings.Join(commands, "\n")
		effect := ""
		for _, e := range f.links {
			if e.isCut {
				effect = "cut"
			} else if e.isSlow {
				effect = "slow"
			}
		}
		if links := strings.Join(f.healArguments(), " "); command != c.command || links != c.links || effect != c.effect {
			t.Errorf("%q became %q, with the effect %q on %q; want %+v", c.text, command, effect, links, c)
		}
	}
}

// A story's final check must list up to maxListed plates. Beyond that, it must only count the vehicles.
func TestListedVehicles(t *testing.T) {
	for _, count := range []int{0, 1, maxListed, maxListed + 1} {
		c := newCluster(t)
		larry := c.start("larry", 0, 100)
		for i := range count {
			larry.types("track_entry", lot.Plate(fmt.Sprintf("P%02d", i)), lot.GateID(i%4+1))
		}
		text, err := Write(c.evidence())
		if err != nil {
			t.Fatal(err)
		}
		var plates []string
		for i := range count {
			plates = append(plates, fmt.Sprintf(`"P%02d"`, i))
		}
		want := ".vehicles.#.plate = [" + strings.Join(plates, ", ") + "]"
		if count > maxListed {
			want = fmt.Sprint(".spaces.taken = ", count)
		}
		if !strings.HasSuffix(text, "\nlarry> read\n   "+want+"\nlarry> verdict\n") {
			t.Errorf("with %d vehicles, the story is\n%s", count, text)
		}
	}
}

// A story must insert "set ack" only when the ack level changes. Each node has its own level.
func TestConfirmations(t *testing.T) {
	c := newCluster(t)
	larry, gary := c.start("larry", 0, 100), c.start("gary", 0, 0)
	enter := func(n *fakeNode, p lot.Plate, acks int) {
		c.now = c.now.Add(time.Second)
		seq := n.change(history.Record{Kind: history.Entered, Plate: p, Gate: 4})
		c.exchange()
		n.add(history.Record{Kind: history.Answered, Text: "track_entry", Plate: p, Gate: 4, Host: n.host, First: seq, Last: seq, Need: acks})
	}
	for i, acks := range []int{0, 1, 1, 2, 0, 0} {
		enter(larry, lot.Plate(fmt.Sprint("P", i)), acks)
	}
	enter(gary, "Q", 1)
	text, err := Write(c.evidence())
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for line := range strings.Lines(text) {
		if strings.Contains(line, "ack") || strings.Contains(line, "track_entry") {
			got = append(got, strings.TrimSpace(line))
		}
	}
	want := []string{
		`larry> track_entry "P0" 4`, "larry> set ack 1", `larry> track_entry "P1" 4`, `larry> track_entry "P2" 4`, "larry> set ack 2", `? larry> track_entry "P3" 4`,
		"larry> set ack 0", `larry> track_entry "P4" 4`, `larry> track_entry "P5" 4`, "gary> set ack 1", `gary> track_entry "Q" 4`,
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("the story has %q, want %q", got, want)
	}
}

// The story must stop each node with a command that matches how the node exited.
func TestEndsOfNodes(t *testing.T) {
	c := newCluster(t)
	larry := c.start("larry", 0, 100)
	for range 2 {
		for _, why := range []string{"left", "", "killed by gary", "killed by larry", "killed by nobody"} {
			c.start("gary", 0, 0).ends(why)
		}
	}
	larry.types("track_entry", "A", 1)
	text, err := Write(c.evidence())
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for line := range strings.Lines(text) {
		if strings.Contains(line, "gary") {
			got = append(got, strings.TrimSpace(line))
		}
	}
	want := []string{"start larry gary", "stop gary"}
	for i := range 2 {
		if i > 0 {
			want = append(want, "restart gary", "stop gary")
		}
		want = append(want, "restart gary", "kill gary", "restart gary", "gary> kill-node gary", "restart gary", "larry> kill-node gary", "restart gary", "kill gary")
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("the story has\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// A story's first "start" command must include flags only for settings that differ from the defaults.
func TestFlagsOfFirstNode(t *testing.T) {
	for _, c := range []struct {
		ledger string
		spaces int
		want   string
	}{{"crdt", 100, "start larry"}, {"crdt", 99, "start larry --spaces 99"}, {"raft", 100, "start larry --ledger raft"}, {"raft", 1, "start larry --spaces 1 --ledger raft"}} {
		w := newCluster(t)
		w.ledger = c.ledger
		w.start("larry", 0, c.spaces)
		text, err := Write(w.evidence())
		if lines := strings.Split(text, "\n"); err != nil || lines[0] != "# A session of 1 March 2026, 08:30 UTC" || lines[2] != c.want {
			t.Errorf("the story begins with %q, %v; want %q", lines[:3], err, c.want)
		}
	}
}

// When nodes start together, only one records the lot's settings. The story's "start" command must include them even if
// another node started first.
func TestFlagsOfOtherNode(t *testing.T) {
	c := newCluster(t)
	larry, gary := c.start("larry", 0, 3), c.start("gary", 0, 0)
	gary.from = larry.from.Add(-time.Millisecond)
	gary.types("track_entry", "A", 1)
	text, err := Write(c.evidence())
	if err != nil || !strings.Contains(text, "\nstart gary larry --spaces 3\n") {
		t.Errorf("the story does not begin with 3 spaces:\n%s%v", text, err)
	}
}

// A killed process can't record its exit. The story must place the kill at the time the process was last seen, so that
// it precedes even a quick restart.
func TestQuickRestart(t *testing.T) {
	c := newCluster(t)
	larry, gary := c.start("larry", 0, 100), c.start("gary", 0, 0)
	larry.types("track_entry", "A", 1)
	gary.last, gary.hasEnded = c.now, true
	c.now = c.now.Add(time.Millisecond - time.Second) // restart after 1ms (c.start adds a second)
	c.start("gary", 0, 0).types("track_exit", "A", 1)
	text, err := Write(c.evidence())
	if err != nil || !strings.Contains(text, "\nkill gary\nrestart gary\n") {
		t.Errorf("the story is\n%s%v", text, err)
	}
}

// When a gate moves off a running node, the story must include a "gate move" command. If the node leaves soon
// afterwards, the move was part of its handover, so the command must be omitted.
func TestMovesByLeavingNodes(t *testing.T) {
	for stayed, isMove := range map[time.Duration]bool{time.Second: false, leaveTime - 2*time.Second: false, leaveTime: true, time.Hour: true} {
		w := newCluster(t)
		larry, gary := w.start("larry", 0, 100), w.start("gary", 0, 0)
		w.now = w.now.Add(time.Second)
		gary.runGates(4)
		w.now = w.now.Add(stayed)
		larry.ends("left")
		text, err := Write(w.evidence())
		if got := strings.Contains(text, "gary> gate 4 move gary"); err != nil || got != isMove {
			t.Errorf("larry leaves after %v: the story moves the gate: %v, want %v; %v\n%s", stayed, got, isMove, err, text)
		}
	}
}

// A story can't refer to a saved lot, so each loaded entry must become a "track_entry" command on the node that loaded it.
func TestLoadedEntries(t *testing.T) {
	c := newCluster(t)
	larry, gary := c.start("larry", 0, 100), c.start("gary", 0, 0)
	moe := lot.Host{Node: "moe", Incarnation: 99} // synthetic author of the saved entries
	c.now = c.now.Add(time.Second)
	loaded := history.History{Host: moe, Ledger: "crdt", LoadedBy: gary.host, From: c.now, LastSeen: c.now}
	for i := range 11 {
		loaded.Records.Add([]history.Record{{Kind: history.Entered, Real: c.now, First: uint64(i + 1), Plate: lot.Plate(fmt.Sprint("SAVED ", i)), Gate: 3}})
	}
	for _, n := range []*fakeNode{gary, larry} {
		n.add(history.Record{Kind: history.Saw, Host: moe, First: 1, Last: 11})
	}
	larry.types("track_exit", "SAVED 10", 4)
	histories, running := c.evidence()
	text, err := Write(append(histories, loaded), running)
	if got := strings.Count(text, `gary> track_entry "SAVED`); err != nil || got != 11 || strings.Contains(text, "moe") || !strings.Contains(text, `larry> track_exit "SAVED 10" 4`) {
		t.Errorf("%d of 11 loaded entries are in the story, %v\n%s", got, err, text)
	}
}

// The limit of maxRecords must apply to all histories combined, not to each one.
func TestLimitOfRecords(t *testing.T) {
	c := newCluster(t)
	c.start("larry", 0, 100)
	c.start("gary", 0, 0)
	histories, running := c.evidence()
	half := make([]history.Record, maxRecords/2)
	for i := range half {
		half[i] = history.Record{Kind: history.GateStopped, Real: c.now, Gate: 1}
	}
	for i := range histories {
		histories[i].Records.Add(half)
	}
	if _, err := Write(histories, running); err == nil || !strings.Contains(err.Error(), "too long") {
		t.Errorf("two histories with more than %d records: %v", maxRecords, err)
	}
}

// Histories come from other nodes and may be damaged, so Write must never panic.
func FuzzWrite(f *testing.F) {
	c := newCluster(f)
	larry, gary := c.start("larry", 0, 2), c.start("gary", 0, 0)
	larry.types("track_entry", "A", 1)
	heal := gary.cut("partition larry | gary", gary)
	gary.fails(lot.Full, "gate enter", "B", 2)
	heal()
	gary.runGates(2)
	gary.types("track_exit", "A", 2)
	larry.ends("")
	f.Add(larry.log.Segments()[0], gary.log.Segments()[0])
	f.Fuzz(func(_ *testing.T, first, second string) {
		var histories []history.History
		for _, segment := range []string{first, second} {
			if h, ok := history.Read([]string{segment}); ok {
				h.Damaged, h.Missing = false, 0
				histories = append(histories, h)
			}
		}
		_, _ = Write(histories, nil)
	})
}

// A change is recorded before its command is answered, so the change alone doesn't prove that the command succeeded.
func TestChangeWithoutAnswer(t *testing.T) {
	for name, dies := range map[string]bool{"the command is still waiting": false, "its node died": true} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			c.start("larry", 0, 100)
			gary := c.start("gary", 0, 0)
			c.now = c.now.Add(time.Second)
			gary.change(history.Record{Kind: history.Entered, Plate: "SLOW", Gate: 1})
			if dies {
				gary.ends("")
			}

			c.wantLine("# The next change took effect, but no answer to it is on record.\n" + `? gary> track_entry "SLOW" 1`)
		})
	}
}

// "load" records no answers, so its settings and entries must not look like unfinished commands.
func TestLoadNeedsNoAnswer(t *testing.T) {
	c := newCluster(t)
	larry, gary := c.start("larry", 0, 100), c.start("gary", 0, 0)
	c.now = c.now.Add(time.Second)
	gary.change(history.Record{Kind: history.Set, Setting: lot.Setting{Name: "spaces", Value: 7}})
	c.now = c.now.Add(time.Millisecond) // another node, such as Raft's leader, may see the entries first
	loaded := history.History{Host: lot.Host{Node: "moe", Incarnation: 99}, Ledger: "crdt", LoadedBy: larry.host}
	loaded.Records.Add([]history.Record{{Kind: history.Entered, Real: c.now, First: 1, Plate: "SAVED", Gate: 3}})
	histories, running := c.evidence()

	story, err := Write(append(histories, loaded), running)

	for _, want := range []string{"\ngary> set spaces 7\n", "\nlarry> track_entry \"SAVED\" 3\n"} {
		if !strings.Contains(story, want) {
			t.Errorf("writing the story of a load: got %v and\n%s\nwant it to contain%s", err, story, want)
		}
	}
}
