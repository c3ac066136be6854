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
	"parking/node/core/credential"
	"parking/node/core/join"
	"parking/node/core/peer"
	"parking/node/dns"
	"parking/node/lab/history"
	"parking/node/member"
	"parking/node/wait"
	"parking/repl"
	"parking/repl/rundir"
	"parking/repl/settings"
)

// joinInterval is the delay between an unnamed node's attempts to reach the --join node.
const joinInterval = 2 * time.Second

// RunUnderFreeName runs a node that was started without --sname. It sets s.Name to the name that [join.Newcomer] picks,
// and calls run. If the node fails to start, the cause decides what happens next:
//
//	cause                                  action
//	a member has the name                  retry without that name or any other member's
//	a local node has the name              retry without that name
//	the name's stored lot can't be opened  retry without that name, and print a note
//	the --join node is unreachable         retry after joinInterval, unless a script has a command
//	anything else, or ctx is done          return the error
//
// After skipping a stored lot, the node may open another or join a cluster. It never creates a new lot, which would hide
// the one that the user meant, and fails with the last skipped lot's error instead.
//
// The note function passed to run drops duplicates, so that retries don't repeat themselves.
func RunUnderFreeName(ctx context.Context, s *settings.Settings, note func(string), run func(note func(string)) error) error {
	search := &nameSearch{settings: s, note: withoutRepeats(note)}
	for {
		// Choose in the background, so that Ctrl-C works even if the --data disk hangs.
		err := wait.Abandon(ctx, 0, func() error { return search.chooseName(ctx) })
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if isRefusedLot(err) { // this is search.lotErr: only an empty lot is left
			return err
		}

		if search.skipNote != "" {
			search.note(search.skipNote)
		}
		if err == nil {
			err = run(search.note)
		}
		shouldRetry := search.prepareRetry(ctx, err)
		if !shouldRetry {
			return err
		}
	}
}

// A nameSearch holds what RunUnderFreeName has learned from its attempts so far.
type nameSearch struct {
	settings *settings.Settings
	note     func(string)

	excluded []string // names not to try again
	skipNote string   // reports the last skipped lot; not printed if lotErr is about to say the same
	lotErr   error    // if set, the search fails with this error rather than start an empty lot
}

// prepareRetry applies the table in [RunUnderFreeName] to an attempt's result, and reports whether to try again.
func (ns *nameSearch) prepareRetry(ctx context.Context, err error) bool {
	s := ns.settings
	refusal, isTakenByMember := errors.AsType[*node.NameTakenError](err)
	unreachable, isUnreachable := errors.AsType[*node.UnreachableError](err)
	switch {
	case ctx.Err() != nil:
		return false
	case isRefusedLot(err):
		ns.skipNote = "note: skipping the name " + s.Name + ": " + repl.Plain(err)
		ns.lotErr = err
		ns.excluded = append(ns.excluded, s.Name)
		return true
	case isTakenByMember:
		ns.excluded = append(ns.excluded, s.Name)
		ns.excluded = append(ns.excluded, refusal.Members...)
		return true
	case errors.Is(err, rundir.ErrNameTaken):
		ns.excluded = append(ns.excluded, s.Name)
		return true
	case isUnreachable && !s.HasCommand():
		ns.note("note: " + repl.Plain(unreachable) + "; trying again (press Ctrl-C to cancel)")
		return wait.For(ctx, joinInterval)
	default:
		return false
	}
}

// chooseName gives a [join.Newcomer] everything that this host knows, and stores its choice in the settings. It returns
// nil if the node should try to start under that name.
func (ns *nameSearch) chooseName(ctx context.Context) error {
	s := ns.settings
	dir, _, err := s.RuntimeDir()
	if err != nil {
		return err
	}
	n := join.Newcomer{
		Join:       s.Join,
		Lookup:     dns.Lookup,
		Dialer:     tcpDialer{},
		RuntimeDir: dir,
		IsLocal:    join.IsLocal,
		Stored:     storedLots(s),
		Taken:      slices.Clone(ns.excluded),
		IsGuest:    s.IsGuest(),
		HasDisk:    s.Data != "",
	}
	if s.Seeds != nil {
		n.Found, _ = s.Seeds.Seeds(ctx)
	}
	running, dirErr := rundir.List(dir)
	unlisted := rundir.Unregistered(dir, rundir.ID{})

	// Deriving the keys with Argon2 is slow, so skip it if there is no other node to ask or compare cookies with.
	var cluster rundir.ID
	isAlone := len(n.Join)+len(n.Found)+len(running)+len(unlisted) == 0
	mayMeetStopped := n.IsGuest && len(rundir.LastPorts(dir, cluster)) > 0
	if !isAlone || mayMeetStopped {
		_, keys, err := openCookie(s, ns.note)
		if err != nil {
			return err
		}
		cluster = rundir.ID{Cluster: s.Cluster, Fingerprint: keys.Fingerprint()}
		n.Certify = func(h lot.Host) (peer.Credentials, error) {
			identity := credential.Identity{Cluster: s.Cluster, Name: h.Node, Incarnation: h.Incarnation}
			return cookie.NewRing(keys, identity, cryptorand.Reader)
		}
		n.Taken = append(n.Taken, rundir.Unregistered(dir, cluster)...)
		n.LastPorts = rundir.LastPorts(dir, cluster)
	}
	for _, e := range running {
		if !isSameCluster(e.ID, cluster) {
			continue
		}
		n.Taken = append(n.Taken, e.Name)
		if s.JoinLocal {
			n.Found = append(n.Found, e.Addr)
		}
	}
	n.Ended = exitedProcesses(dir, s.Cluster)
	n.Listen = func() (member.Transport, error) { return listenAsNewcomer(ctx, *s, n.Found) }

	choice, err := n.Choose(ctx)
	s.Name = choice.Name
	s.StoppedPorts = choice.StoppedPorts
	_, isUnreachable := errors.AsType[*node.UnreachableError](err)
	switch {
	case isUnreachable && mustJoin(s):
		// New normally reports bad settings, but the user shouldn't have to wait for the --join node to hear of them.
		pages := &pageKeeper{dir: dir, id: func() rundir.ID { return cluster }}
		return cmp.Or(dirErr, checkData(s), checkWebPorts(s, pages), err)
	case err != nil && !isUnreachable:
		return err
	case !choice.HasCluster && !slices.Contains(n.Stored, s.Name): // the node would start an empty lot
		return ns.lotErr
	}
	return nil
}

// exitedProcesses returns the cluster's processes that have run on this host and exited, according to their histories.
func exitedProcesses(runtimeDir, cluster string) (exited []lot.Host) {
	histories, _ := history.NewDir(filepath.Join(runtimeDir, rundir.HistoryDir), cluster).Stored()
	for _, h := range histories {
		if !h.Alive {
			exited = append(exited, h.Host)
		}
	}
	return exited
}

// withoutRepeats wraps note so that it gets each text only once, even from concurrent callers.
func withoutRepeats(note func(string)) func(string) {
	var seen sync.Map
	return func(text string) {
		_, isRepeat := seen.LoadOrStore(text, true)
		if !isRepeat {
			note(text)
		}
	}
}

// listenAsNewcomer opens the port that the node itself will use. found lists the peers discovered without --join.
func listenAsNewcomer(ctx context.Context, s settings.Settings, found []string) (_ member.Transport, err error) {
	s.Join = slices.Concat(s.Join, found)
	s.JoinLocal = false
	s.Seeds = nil
	if s.Addr, err = listenAddress(ctx, s, nil); err != nil {
		return nil, err
	}
	return listenForNodes(&s, 0, slog.New(slog.DiscardHandler))
}

// checkWebPorts returns an error if an explicit --ui or --metrics address is unavailable.
func checkWebPorts(s *settings.Settings, pages *pageKeeper) error {
	ports := []struct {
		flag string
		addr netip.AddrPort
	}{
		{"ui", s.UIAddr},
		{"metrics", s.MetricsAddr},
	}
	for _, p := range ports {
		if !s.IsSet(p.flag) || !p.addr.IsValid() {
			continue
		}
		if len(overlapping(pages.records(), p.addr)) > 0 { // a stand-in would hand the port back
			continue
		}
		l, err := listenAt(p.flag, p.addr)
		if err != nil {
			return err
		}
		defer l.Close() // keep it open, in case both flags give the same port
	}
	return nil
}

// mustJoin reports whether the node may start only once its --join nodes answer. That is true with -c or -f, and of an
// unnamed node with a single --join address and no DNS discovery, which needs the answer to choose a name. The latter
// needn't wait if it took its name from a stored lot, unless that name is larry, which the --join node probably has too.
func mustJoin(s *settings.Settings) bool {
	if s.Scripted() {
		return true
	}
	if !s.AwaitsJoin() {
		return false
	}
	return isDefaultName(s.Name) || !slices.Contains(storedLots(s), s.Name)
}

// isDefaultName reports whether name is larry, the name that a cluster's first node picks.
func isDefaultName(name string) bool { return name == lot.FreeName(nil) }

type tcpDialer struct{}

func (tcpDialer) Dial(addr, _ string, timeout time.Duration) (net.Conn, error) {
	return net.DialTimeout("tcp", addr, timeout)
}
