// Mini is parking boiled down to four short files: nodes share a list of vehicles, and gates move when their node dies.
// A fifth file handles the terminal. Start with lot.go, or see README.md for how to run it.
package main

import (
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/fatih/color"
	"github.com/hashicorp/serf/serf"
	"github.com/kballard/go-shellquote"
)

func main() {
	name := flag.String("sname", "", "this node's `name`")
	cookie := flag.String("cookie", "", "`secret` shared by all nodes in the cluster")
	flag.Parse()
	if !regexp.MustCompile(`^[\w-]{1,16}$`).MatchString(*name) || *cookie == "" || flag.NArg() > 0 {
		fmt.Fprintln(os.Stderr, "usage: mini --sname NAME --cookie SECRET (NAME is 1 to 16 letters, digits, hyphens or underscores)")
		exit(2)
	}
	n, err := start(*name, *cookie)
	if err != nil {
		fmt.Fprintln(os.Stderr, "mini:", err)
		exit(1)
	}
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	go func() { exit(128 + int((<-signals).(syscall.Signal))) }()
	for readLine := newLineReader(*name + "> "); ; {
		if err := n.exec(strings.TrimSpace(readLine())); err != nil {
			fmt.Fprintln(os.Stderr, color.RedString("%v", err))
		}
	}
}

// commands lists the syntax that exec accepts, for completion and error messages.
var commands = []string{
	"track_entry PLATE GATE", "track_exit PLATE GATE", "read", "gates", "gate GATE enter|exit PLATE", "kill-node", "quit",
}

func (n *Node) exec(line string) error {
	words, err := shellquote.Split(strings.NewReplacer("“", `"`, "”", `"`, "\ufeff", "").Replace(line))
	if err != nil {
		return errors.New("unclosed quote or trailing backslash")
	} else if len(words) == 0 {
		return nil
	}
	command, args := strings.ToLower(words[0]), words[1:]
	switch {
	case command == "track_entry" && len(args) == 2:
		return submit(args[0], args[1], false, n.track)
	case command == "track_exit" && len(args) == 2:
		return submit(args[0], args[1], true, n.track)
	case command == "gate" && len(args) == 3 && args[1] == "enter":
		return submit(args[2], args[0], false, n.callGate)
	case command == "gate" && len(args) == 3 && args[1] == "exit":
		return submit(args[2], args[0], true, n.callGate)
	case command == "read" && len(args) == 0:
		vehicles := n.vehicles()
		for _, plate := range slices.Sorted(maps.Keys(vehicles)) {
			fmt.Printf("%-16s  gate %d  %s\n", plate, vehicles[plate].Gate, nameOf(vehicles[plate].Node))
		}
		fmt.Printf("%d of %d spaces taken\n", len(vehicles), spaces)
	case command == "gates" && len(args) == 0:
		fmt.Println(n.placement())
	case command == "kill-node" && len(args) == 0:
		exit(137) // like kill -9: peers have to detect the failure themselves
	case command == "quit" && len(args) == 0:
		_ = n.serf.Leave() // say goodbye, so that peers take over the gates at once
		exit(0)
	default:
		return fmt.Errorf("invalid command %.40q; expected one of: %s", line, strings.Join(commands, ", "))
	}
	return nil
}

// submit validates the plate and gate that the user typed, and passes the resulting change to do.
func submit(plate, gate string, isExit bool, do func(Change) error) error {
	c := Change{Plate: strings.TrimSpace(plate), IsExit: isExit}
	if !regexp.MustCompile(`^[^\pC\x{FFFD}]{1,16}$`).MatchString(c.Plate) {
		return fmt.Errorf("invalid plate %.40q: use 1 to 16 printable characters", plate)
	}
	c.Gate, _ = strconv.Atoi(gate)
	if c.Gate < 1 || c.Gate > gates {
		return fmt.Errorf("invalid gate %.40q: expected a number from 1 to %d", gate, gates)
	}
	if err := do(c); err != nil {
		return err
	}
	color.Green("ok")
	return nil
}

// serfConfig sets up Serf to stay on loopback, and to encrypt its traffic with a key derived from the cookie.
func serfConfig(id, cookie string, port int, events chan<- serf.Event) *serf.Config {
	c := serf.DefaultConfig()
	c.NodeName = id
	c.EventCh = events
	c.LogOutput = io.Discard
	c.QuerySizeLimit, c.QueryResponseSizeLimit = maxPayload+headerRoom, maxPayload+headerRoom
	c.ReconnectInterval = time.Second              // retry failed members, which may only have been frozen
	c.BroadcastTimeout = 40 * time.Millisecond     // don't make quit wait for every retransmission
	c.LeavePropagateDelay = 200 * time.Millisecond // give the last gossip time to go out

	key := sha256.Sum256([]byte("mini " + cookie))
	m := c.MemberlistConfig
	m.BindAddr, m.BindPort = "127.0.0.1", port
	m.SecretKey = key[:]
	m.LogOutput = io.Discard
	m.UDPBufferSize = maxPayload + 2*headerRoom
	m.TCPTimeout = time.Second

	// Queries travel by gossip too. By default Serf sends four copies to random members, including dead ones, so all
	// four can miss the target. Send one to every member instead; Serf ignores duplicates.
	m.GossipInterval = 20 * time.Millisecond
	m.GossipNodes = maxNodes
	m.RetransmitMult = maxNodes         // enough copies for two rounds, since a query may start mid-round
	m.GossipToTheDeadTime = time.Second // don't waste copies on IDs from before a restart
	m.EnableCompression = false         // compressing costs more than sending the copies

	// The failure detector, SWIM, pings members in turn. With these settings it notices a crash in 1 to 2 seconds.
	m.ProbeInterval = 200 * time.Millisecond
	m.ProbeTimeout = 100 * time.Millisecond
	m.SuspicionMaxTimeoutMult = 1
	return c
}
