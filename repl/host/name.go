package host

import (
	"cmp"
	"context"
	cryptorand "crypto/rand"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"parking/lot"
	"parking/node"
	"parking/node/cookie"
	"parking/node/core/join"
	"parking/node/core/peer"
	"parking/node/core/wait"
	"parking/node/discover"
	"parking/node/discover/dns"
	"parking/node/lab/history"
	"parking/node/member"
	"parking/repl"
	"parking/repl/settings"
)

// joinInterval is the interval at which a node without a name tries to reach the node in --join.
const joinInterval = 2 * time.Second

// RunUnderFreeName sets s.Name to the name that [join.Newcomer] chooses, and calls run, which runs the node. It chooses
// again if another node was faster, if the node refuses the lot stored under that name, or if it must wait for the node in
// --join. run gets a note that skips repeats.
func RunUnderFreeName(ctx context.Context, s *settings.Settings, note func(string), run func(note func(string)) error) error {
	var noted sync.Map
	noteOnce := func(text string) {
		if _, isRepeat := noted.LoadOrStore(text, true); !isRepeat {
			note(text)
		}
	}
	var ifNoLot error
	var skipped string
	for taken := []string(nil); ; {
		var err error
		chosen := make(chan error, 1)
		go func() { chosen <- chooseName(ctx, s, taken, ifNoLot, noteOnce) }()
		select {
		case err = <-chosen:
		case <-ctx.Done(): // the disk of --data may hang
			return ctx.Err()
		}
		if _, hasNoLot := errors.AsType[refusedLotError](err); hasNoLot {
			return err
		}
		if skipped != "" {
			noteOnce(skipped)
		}
		if err == nil {
			s.HasSkippedLot = skipped != "" || isFallback(s, s.Name) && slices.Contains(preferredLots(s), s.Name)
			err = run(noteOnce)
		}
		refusal, isTaken := errors.AsType[*node.NameTakenError](err)
		unreachable, isUnreachable := errors.AsType[*node.UnreachableError](err)
		_, isLotRefused := errors.AsType[refusedLotError](err)
		switch {
		case ctx.Err() != nil:
			return err
		case isLotRefused:
			skipped = "note: skipping the name " + s.Name + ": " + repl.Plain(err)
			if ifNoLot != nil || !mayStartOver(s) {
				ifNoLot = err
			}
			taken = append(taken, s.Name)
		case isTaken:
			taken = append(append(taken, s.Name), refusal.Members...)
		case errors.Is(err, discover.ErrNameTaken): // a node of this host has the name
			taken = append(taken, s.Name)
		case isUnreachable && !s.Scripted():
			noteOnce("note: " + repl.Plain(unreachable) + "; trying again (press Ctrl-C to cancel)")
			if !wait.For(ctx, joinInterval) {
				return err
			}
		default:
			return err
		}
	}
}

// chooseName tells a join.Newcomer what this host knows, and sets s.Name. It leaves mistakes in the settings to New,
// unless the node has to wait for --join first. If the node has no lot to open or join, it returns ifNoLot.
func chooseName(ctx context.Context, s *settings.Settings, taken []string, ifNoLot error, note func(string)) error {
	dir, _, err := s.RuntimeDir()
	if err != nil {
		return err
	}
	n := join.Newcomer{
		Join:       s.Join,
		Lookup:     dns.Lookup,
		Dialer:     tcpDialer{},
		Kind:       s.Ledger,
		RuntimeDir: dir,
		IsLocal:    join.IsLocal,
		Stored:     preferredLots(s),
		Taken:      slices.Clone(taken),
	}
	if s.Seeds != nil {
		n.Found, _ = s.Seeds.Seeds(ctx)
	}
	running, dirErr := discover.List(dir)
	var keys *cookie.Keys
	unlisted := discover.Unregistered(dir, discover.ID{})
	if len(n.Join)+len(n.Found)+len(running)+len(unlisted) > 0 { // the first node saves the time for Argon2
		if _, keys, err = openCookie(s, note); err != nil {
			return err
		}
		n.Taken = append(n.Taken, discover.Unregistered(dir, discover.ID{Cluster: s.Cluster, Fingerprint: keys.Fingerprint()})...)
	}
	n.Certify = func(h lot.Host) (peer.Credentials, error) {
		return cookie.NewRing(keys, cookie.Identity{Cluster: s.Cluster, Name: h.Node, Incarnation: h.Incarnation}, cryptorand.Reader)
	}
	for _, e := range running {
		if e.Cluster == s.Cluster && e.Fingerprint == keys.Fingerprint() {
			if n.Taken = append(n.Taken, e.Name); s.JoinLocal {
				n.Found = append(n.Found, e.Addr)
			}
		}
	}
	histories, _ := history.NewDir(filepath.Join(dir, discover.HistoryDir), s.Cluster).Stored()
	for _, h := range histories {
		if !h.Alive {
			n.Ended = append(n.Ended, h.Host)
		}
	}
	n.Listen = func() (member.Transport, error) { return listenAsNewcomer(ctx, *s, n.Found) }
	s.Name, err = n.ChooseName(ctx)
	if err == nil && len(n.Join)+len(n.Found) == 0 && !slices.Contains(n.Stored, s.Name) {
		return ifNoLot
	}
	if _, isUnreachable := errors.AsType[*node.UnreachableError](err); !isUnreachable {
		return err
	} else if !mustJoin(s) {
		return nil
	}
	id := func() discover.ID { return discover.ID{Cluster: s.Cluster, Fingerprint: keys.Fingerprint()} }
	return cmp.Or(dirErr, checkData(s), checkWebPorts(s, &pageKeeper{dir: dir, id: id}), err)
}

// listenAsNewcomer listens where the node will, given the addresses of the nodes that it has found without --join.
func listenAsNewcomer(ctx context.Context, s settings.Settings, found []string) (_ member.Transport, err error) {
	s.Join, s.JoinLocal, s.Seeds = slices.Concat(s.Join, found), false, nil
	if s.Addr, err = listenAddress(ctx, s, nil); err != nil {
		return nil, err
	}
	return listenForNodes(&s, 0, slog.New(slog.DiscardHandler))
}

// checkWebPorts returns an error if the node could not listen at the addresses that the user has given in --ui and --metrics.
func checkWebPorts(s *settings.Settings, pages *pageKeeper) error {
	for i, at := range []netip.AddrPort{s.UIAddr, s.MetricsAddr} {
		flag := []string{"ui", "metrics"}[i]
		if !s.IsSet(flag) || !at.IsValid() || len(overlapping(pages.records(), at)) > 0 { // a stand-in gives its port back
			continue
		}
		l, err := listenAt(flag, at)
		if err != nil {
			return err
		}
		defer l.Close() // not earlier, because both flags may name one port
	}
	return nil
}

// mustJoin reports whether the node starts only if the nodes in --join answer. A node that has the name of its lot need
// not wait, unless that is larry, which the node in --join probably has.
func mustJoin(s *settings.Settings) bool {
	return s.Scripted() || s.AwaitsJoin() && (s.Name == lot.FreeName(nil) || !slices.Contains(storedLots(s), s.Name))
}

type tcpDialer struct{}

func (tcpDialer) Dial(addr, _ string, timeout time.Duration) (net.Conn, error) {
	return net.DialTimeout("tcp", addr, timeout)
}
