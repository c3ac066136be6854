package clustertest

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"parking/lot"
	"parking/node"
	"parking/node/core/join"
	"parking/node/disk"
	"parking/node/lab/fault"
	"parking/node/member"
	"parking/node/nodetest/machine"
)

// nameAt returns the name that a new node would choose on the computer with the given number.
func (l *lab) nameAt(number int, change ...func(*join.Newcomer)) string {
	l.t.Helper()
	n := l.newcomer(firstPort + number)
	n.Join = addrs(firstPort, 1)
	for _, c := range change {
		c(&n)
	}
	choice, err := n.Choose(l.t.Context())
	if err != nil {
		l.t.Error(err)
	}
	return choice.Name
}

func (l *lab) wantName(number int, want string, change ...func(*join.Newcomer)) {
	l.t.Helper()
	if got := l.nameAt(number, change...); got != want {
		l.t.Errorf("computer %d chooses %s, want %s", number, got, want)
	}
}

func withLots(names ...string) func(*join.Newcomer) {
	return func(n *join.Newcomer) { n.Stored = names }
}

// inClass runs f in a classroom: larry, gary and harry on computers 0, 1 and 2, with the LAN profile.
func inClass(t *testing.T, f func(*testing.T, *lab)) {
	inLab(t, func(t *testing.T, l *lab) {
		l.configure = func(c *node.Config) { c.Profile = node.LAN }
		for i, name := range []string{"larry", "gary", "harry"} {
			l.atLaptop(i, name, 0)
		}
		l.settled(10 * time.Second)
		f(t, l)
	})
}

func TestNewcomersAtOnceDiffer(t *testing.T) {
	inClass(t, func(t *testing.T, l *lab) {
		names := make([]string, 5)
		var students sync.WaitGroup
		for i := range names {
			students.Go(func() { names[i] = l.nameAt(3+i, func(n *join.Newcomer) { n.Join = addrs(firstPort+i%3, 1) }) })
		}
		students.Wait()
		if got := fmt.Sprint(slices.Sorted(slices.Values(names))); got != "[barry curly jerry moe shemp]" {
			t.Errorf("the students choose %v", names)
		}
		l.wantName(3, names[0]) // a retry after a failed start gets the same name
		time.Sleep(time.Minute)
		l.wantName(9, "moe")
	})
}

// A new node must not be given a name that is in use, even if it asks larry, which has just restarted. At first larry
// knows no members, and it never hears from the frozen harry.
func TestNewcomerAfterTeachersRestart(t *testing.T) {
	inClass(t, func(_ *testing.T, l *lab) {
		l.get("harry").Host.Freeze(true)
		time.Sleep(time.Minute)
		l.crash("larry")
		time.Sleep(time.Minute)
		gary := l.get("gary").Host
		gary.Freeze(true)
		// Keep gary unreachable until the restarted larry has finished its first search for peers.
		time.AfterFunc(2100*time.Millisecond, func() { gary.Freeze(false) })
		l.atLaptop(0, "larry", 0)
		l.wantName(3, "moe")
		l.wantName(4, "curly", withLots("harry"))
	})
}

// Serf forgets a member ten minutes after it leaves. Its name must stay reserved longer than that, in case its computer
// rejoins, but not forever.
func TestNameOutlivesTombstone(t *testing.T) {
	needsLongWithoutRace(t, "lets many minutes pass")
	inClass(t, func(t *testing.T, l *lab) {
		l.leave("gary")
		l.leave("harry")
		time.Sleep(12 * time.Minute)
		if members := l.get("larry").Members(); len(members) > 1 {
			t.Fatalf("larry still lists %v", members)
		}
		l.wantName(2, "harry")
		l.wantName(3, "moe")
		time.Sleep(time.Hour)
		l.wantName(3, "gary")
	})
}

func TestKeptFaultKeepsName(t *testing.T) {
	needsLongWithoutRace(t, "lets many minutes pass")
	inClass(t, func(t *testing.T, l *lab) {
		_, err := l.get("larry").Partition(fault.WithKeep(t.Context()), [][]string{{"larry", "gary"}, {"harry"}}, "partition")
		l.must(err)
		l.leave("harry")
		time.Sleep(11 * time.Minute)
		for i, name := range []string{"larry", "gary"} {
			l.leave(name)
			l.atLaptop(i, name, 0)
			time.Sleep(10 * time.Second)
		}
		l.wantName(3, "moe")
		l.wantName(2, "harry")
	})
}

func TestNameFollowsComputerToNewAddress(t *testing.T) {
	inClass(t, func(_ *testing.T, l *lab) {
		harry := l.get("harry")
		l.vanish(harry)
		l.wantName(3, "harry", func(n *join.Newcomer) { n.Ended = []lot.Host{harry.Self} })
		l.leave("gary")
		l.wantName(4, "gary", withLots("gary"))
	})
}

// Voters' names must stay reserved while they are down, even when the only record of them is on larry's disk.
func TestVotersKeepNames(t *testing.T) {
	inLab(t, func(_ *testing.T, l *lab) {
		names, disks := []string{"larry", "gary", "harry"}, make([]disk.Memory, 3)
		start := func(i int) {
			l.atLaptop(i, names[i], 0, func(c *node.Config) { c.Ledger, c.Data = node.RaftLedger, &disks[i] })
		}
		for i := range names {
			start(i)
		}
		l.eventually(10*time.Second, "three voters", func() bool { return every(l.living(), isReady) })
		for _, name := range names {
			l.leave(name)
		}
		start(0)
		l.wantName(3, "moe")
		l.wantName(2, "harry", withLots("curly", "harry"))
	})
}

// A new node that is still choosing a name must avoid holding its port, which another node on the computer may need. It
// may listen only briefly, and only if the --join address doesn't respond.
func TestNewcomerHoldsPortBriefly(t *testing.T) {
	inClass(t, func(t *testing.T, l *lab) {
		n, opened := l.newcomer(firstPort+3), time.Time{}
		n.Join = addrs(firstPort, 1)
		n.Listen = func() (member.Transport, error) {
			opened = time.Now()
			return l.Net.Host(machine.IP, firstPort+3)
		}
		if _, err := n.Choose(t.Context()); err != nil || !opened.IsZero() {
			t.Errorf("with an answer, the newcomer listens at %v: %v", opened, err)
		}
		l.vanish(l.get("larry"))
		n.Dialer = l.newcomer(firstPort + 3).Dialer
		if _, err := n.Choose(t.Context()); err == nil || time.Since(opened) > time.Second/2 {
			t.Errorf("without an answer, the newcomer listens for %v: %v", time.Since(opened), err)
		}
	})
}
