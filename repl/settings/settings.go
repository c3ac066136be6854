// Package settings defines a node's configuration and loads it from flags, environment variables and a YAML file, in
// that order of precedence.
//
// Each setting is declared once, as a flag, and its variable and YAML key are derived from the flag's name. After the
// command line is parsed, [Sources.Load] fills in the remaining flags and [Settings.Check] validates the result. Start
// with settings.go.
package settings

import (
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/pflag"
	"golang.org/x/term"

	"parking/lot"
	"parking/node"
	"parking/node/core/join"
	"parking/node/dns"
	"parking/node/wait"
	"parking/repl"
)

// Settings is a node's configuration. The first group of fields holds raw flag values, from which [Settings.Check]
// derives the fields from Level to Seeds.
type Settings struct {
	Name, Cookie, CookieFile, Cluster string
	Join                              []string
	Discover, DNSServer, Bind, PodIP  string
	Gates, Spaces, Ack                int
	Ledger, Data, Push, Profile       string
	NoFaults                          bool
	Metrics, UI                       string
	Pprof                             bool
	LogLevel, LogFormat, Config       string
	TerminalFlags

	Sources
	Level       slog.Level
	Addr        netip.Addr
	Port        int
	MetricsAddr netip.AddrPort // zero if --metrics is off
	UIAddr      netip.AddrPort // zero if --ui is off
	JoinLocal   bool           // discover other nodes on this machine
	Seeds       join.Seeds     // nil unless --discover is dns:NAME

	// FirstCommand is closed once a script has a command to run. It is nil unless the commands come from -c, -f or
	// redirected input.
	FirstCommand <-chan struct{}
	// StoppedPorts lists the ports that a guest must leave to stopped members; see [Settings.IsGuest].
	StoppedPorts []int
}

// TerminalFlags holds the scripting and output flags, which nodes share with sub-commands such as "parking attach".
type TerminalFlags struct {
	Env
	Commands []string
	Files    []string
	Format   string
	NoColor  bool
}

// Keywords accepted by --discover, --metrics, --ui and --log-format.
const (
	DiscoverHost = "host"
	DiscoverNone = "none"
	DiscoverDNS  = "dns:" // followed by NAME[:PORT]
	ListenerOff  = "off"
	logText      = "text"
	LogJSON      = "json"
)

const defaultCookieFile = "~/.parking.cookie"

const nameUsage = "this node's `NAME`, up to 32 characters from a-z, 0-9 and -"

// AddNodeFlags registers the flags for "parking node".
func (s *Settings) AddNodeFlags(f *pflag.FlagSet) {
	s.addCommonFlags(f)
	s.AddFlags(f)
}

// AddServeFlags registers the flags for "parking serve", with defaults suited to a monitored service on a real network.
func (s *Settings) AddServeFlags(f *pflag.FlagSet) {
	s.addCommonFlags(f)
	f.Lookup("sname").Usage = nameUsage + " (required)"
	s.Format = string(repl.Table) // serve has no --format, but Check and "help config" need a valid one
	defaults := map[string]string{
		"profile":   string(node.LAN),
		"metrics":   "127.0.0.1:9102",
		"ui":        ListenerOff,
		"log-level": "info",
	}
	for name, value := range defaults {
		flag := f.Lookup(name)
		flag.DefValue = value
		_ = flag.Value.Set(value) // string flags accept any value
	}
}

func (s *Settings) addCommonFlags(f *pflag.FlagSet) {
	f.SortFlags = false // list flags in declaration order
	f.StringVar(&s.Name, "sname", "", nameUsage+"; if omitted, the node picks a free one")
	f.StringVar(&s.Cookie, "cookie", "", "`SECRET` shared by all nodes in the cluster")
	f.StringVar(&s.CookieFile, "cookie-file", defaultCookieFile,
		"read the cookie from `FILE` unless --cookie is set; created on first start")
	f.StringVar(&s.Cluster, "cluster", "parking", "cluster `NAME`")
	f.StringArrayVar(&s.Join, "join", nil, "join the node at `HOST:PORT` (repeatable)")
	f.StringVar(&s.Discover, "discover", DiscoverHost, "`HOW` to find other nodes: host, dns:NAME[:PORT] or none")
	f.StringVar(&s.DNSServer, "dns-server", "", "use the name server at `HOST:PORT` for --discover dns instead of the system's")
	f.StringVar(&s.Bind, "bind", "127.0.0.1", "listen on `ADDR[:PORT]` or on a named network interface")
	f.StringVar(&s.PodIP, "pod-ip", "", "listen on this Kubernetes pod `IP`")
	f.IntVar(&s.Gates, "gates", 4, "number `N` of gates in a new lot")
	f.IntVar(&s.Spaces, "spaces", 100, "number `N` of spaces in a new lot")
	f.StringVar(&s.Ledger, "ledger", node.Ledger, "`KIND` of ledger: crdt (each node answers on its own) or raft (a majority must agree)")
	f.StringVar(&s.Data, "data", "", "store the lot on disk, in `DIR`/NAME")
	f.StringVar(&s.Push, "push", string(node.Gossip),
		"`LANE` for sending changes: gossip (through other nodes) or fanout (directly to every node)")
	f.IntVar(&s.Ack, "ack", 0, "confirm a change only after `N` other nodes have it")
	f.BoolVar(&s.NoFaults, "no-faults", false, `refuse "kill-node" and other faults`)
	f.StringVar(&s.Profile, "profile", string(node.Laptop), "network `PROFILE`: laptop or lan")
	f.StringVar(&s.Metrics, "metrics", ListenerOff, "`ADDR:PORT` for HTTP health checks and metrics, or off")
	f.StringVar(&s.UI, "ui", DefaultUI, "`ADDR:PORT` for the live page, or off")
	f.BoolVar(&s.Pprof, "pprof", false, "serve Go profiles on the metrics port")
	f.StringVar(&s.LogLevel, "log-level", "error", "minimum `LEVEL` to log to stderr: debug, info, warn or error")
	f.StringVar(&s.LogFormat, "log-format", logText, "log `FORMAT`: text or json")
	f.StringVar(&s.Config, "config", "", "read settings from a YAML `FILE` whose keys are flag names")
}

// AddFlags registers -c, -f, --format and --no-color.
func (t *TerminalFlags) AddFlags(f *pflag.FlagSet) {
	f.StringArrayVarP(&t.Commands, "command", "c", nil, "run `COMMAND` and exit (repeatable)")
	f.StringArrayVarP(&t.Files, "file", "f", nil, "run the commands in `FILE` and exit (repeatable)")
	f.StringVar(&t.Format, "format", string(repl.Table), "output `FORMAT`: table or json")
	t.AddColorFlag(f)
}

// AddColorFlag registers only --no-color.
func (t *TerminalFlags) AddColorFlag(f *pflag.FlagSet) {
	f.BoolVar(&t.NoColor, "no-color", false, "turn off colours (same as setting NO_COLOR)")
}

// RenderOptions validates the terminal flags and returns the output options they select. Any error is a [UsageError].
func (t *TerminalFlags) RenderOptions(isTerminal bool) (repl.Options, error) {
	if len(t.Commands) > 0 && len(t.Files) > 0 {
		return repl.Options{}, Usagef("-c and -f can't be combined; use -c 'source FILE' instead of -f FILE")
	}
	format, err := repl.ParseFormat(t.Format)
	if err != nil {
		return repl.Options{}, &UsageError{err}
	}
	return repl.Options{Format: format, Color: t.UseColor(isTerminal)}, nil
}

// UseColor reports whether to colour the output, given whether it goes to a terminal.
func (t *TerminalFlags) UseColor(isTerminal bool) bool {
	return isTerminal && !t.NoColor && t.Get("NO_COLOR") == "" && t.Get("TERM") != "dumb"
}

// Check validates the settings and fills in the derived fields. It returns the first problem as a [UsageError]. An empty
// name is allowed, since the node or "parking lab" picks one later.
func (s *Settings) Check() error {
	var nameErr error
	if s.Name != "" {
		nameErr = lot.CheckName("name", s.Name)
	}
	_, pushErr := node.ParsePush(s.Push)
	_, profileErr := node.ParseProfile(s.Profile)
	levelErr := s.Level.UnmarshalText([]byte(s.LogLevel))
	// Every check runs, in order. ParsePodIP must follow ParseBind, whose result it overrides.
	checks := []struct {
		setting string
		err     error
	}{
		{"sname", nameErr},
		{"cluster", lot.CheckName("cluster", s.Cluster)},
		{"cookie-file", errorfIf(s.CookieFile == "", "--cookie-file is empty; pass a path, or omit it to use %s", defaultCookieFile)},
		{"cookie-file", s.checkPath(s.CookieFile)},
		{"data", s.checkPath(s.Data)},
		{"cookie", errorfIf(s.IsSet("cookie") && s.Cookie == "",
			"the cookie is empty; set a value, or omit it to use the one in %s", s.CookieFile)},
		{"gates", lot.CheckGates(s.Gates)},
		{"spaces", lot.CheckSpaces(s.Spaces)},
		{"ledger", node.CheckLedger(s.Ledger)},
		{"push", pushErr},
		{"ack", node.CheckAck(s.Ack)},
		{"ack", errorfIf(s.Ack > 0 && s.Ledger == node.RaftLedger,
			"--ack requires --ledger crdt (with raft, a majority already confirms every write)")},
		{"profile", profileErr},
		{"metrics", parseListener("metrics", s.Metrics, &s.MetricsAddr)},
		{"ui", parseListener("ui", s.UI, &s.UIAddr)},
		{"log-level", errorfIf(levelErr != nil, "invalid log level %.20q: expected debug, info, warn or error", s.LogLevel)},
		{"log-format", errorfIf(s.LogFormat != logText && s.LogFormat != LogJSON,
			"invalid log format %.40q: expected text or json", s.LogFormat)},
		{"join", s.checkJoin()},
		{"dns-server", errorfIf(s.DNSServer != "" && !isHostPort(s.DNSServer),
			"invalid --dns-server %.80q: expected HOST:PORT", s.DNSServer)},
		{"discover", s.parseDiscover()},
		{"bind", s.ParseBind()},
		{"pod-ip", s.ParsePodIP()},
	}
	for _, check := range checks {
		if check.err != nil {
			return s.SettingError(check.setting, check.err)
		}
	}
	_, err := s.RenderOptions(false)
	return err
}

func errorfIf(cond bool, format string, args ...any) error {
	if !cond {
		return nil
	}
	return fmt.Errorf(format, args...)
}

func (s *Settings) checkJoin() error {
	for _, address := range s.Join {
		if !isHostPort(address) {
			return fmt.Errorf("invalid --join %.80q: expected HOST:PORT", address)
		}
	}
	return nil
}

// isHostPort reports whether s is HOST:PORT with a port from 1 to 65535.
func isHostPort(s string) bool {
	host, port, err := net.SplitHostPort(s)
	if err != nil || host == "" {
		return false
	}
	n, err := strconv.ParseUint(port, 10, 16)
	return err == nil && n > 0
}

// parseDiscover sets s.JoinLocal and s.Seeds. DNS replaces local discovery, since it should list the whole cluster.
func (s *Settings) parseDiscover() error {
	s.JoinLocal = s.Discover == DiscoverHost
	s.Seeds = nil
	name, byName := strings.CutPrefix(s.Discover, DiscoverDNS)
	switch {
	case byName:
		seeds, err := dns.New(name, strings.Fields(s.DNSServer)...) // an empty list selects the system's name servers
		if err != nil {
			return fmt.Errorf("--discover %.100q: %w", s.Discover, err)
		}
		s.Seeds = seeds
	case s.Discover != DiscoverHost && s.Discover != DiscoverNone:
		return fmt.Errorf("invalid --discover %.80q: expected host, dns:NAME[:PORT] or none", s.Discover)
	case s.DNSServer != "":
		return fmt.Errorf("--dns-server requires --discover dns:NAME, not --discover %s", s.Discover)
	}
	return nil
}

// parseListener parses a --metrics or --ui value into addr. A bare :PORT means loopback, and "off" leaves addr unchanged.
func parseListener(flag, value string, addr *netip.AddrPort) (err error) {
	if value == ListenerOff {
		return nil
	}
	address := value
	if strings.HasPrefix(address, ":") {
		address = "127.0.0.1" + address
	}
	*addr, err = netip.ParseAddrPort(address)
	return errorfIf(err != nil, "invalid --%s %.80q: expected IP:PORT or off", flag, value)
}

// AwaitsJoin reports whether an unnamed node must reach its only --join address before starting. On its own it would
// take the name larry, and later be rejected by a cluster that already has one.
func (s *Settings) AwaitsJoin() bool { return !s.IsSet("sname") && len(s.Join) == 1 && s.Seeds == nil }

// IsScript reports whether the node's commands come from -c, -f or redirected input.
func (s *Settings) IsScript() bool { return s.FirstCommand != nil }

// HasCommand reports whether this is a script whose first command has arrived. Until then, a pipe starts like any other node.
func (s *Settings) HasCommand() bool { return wait.IsClosed(s.FirstCommand) }

// IsGuest reports whether this is a script that must not take a stopped member's name, port or vote, because the user
// has chosen neither its name nor its port.
func (s *Settings) IsGuest() bool { return s.IsScript() && !s.IsSet("sname") && s.Port == 0 }

// Scripted reports whether commands were given with -c or -f.
func (t *TerminalFlags) Scripted() bool { return len(t.Commands) > 0 || len(t.Files) > 0 }

// Interactive reports whether to show a prompt: there is no script, and both stdin and stdout are terminals.
func (t *TerminalFlags) Interactive() bool {
	return !t.Scripted() && term.IsTerminal(int(os.Stdin.Fd())) && term.IsTerminal(int(os.Stdout.Fd()))
}

// UsesCookieSetting reports whether s.Cookie takes precedence over the cookie file. A --cookie-file on the command line
// overrides a cookie from the environment or config file.
func (s *Settings) UsesCookieSetting() bool {
	if s.OnCommandLine("cookie") {
		return true
	}
	return s.IsSet("cookie") && !s.OnCommandLine("cookie-file")
}

// Logger returns a logger that honours --log-level and --log-format, and tags each record with the node and cluster.
func (s *Settings) Logger(to io.Writer) *slog.Logger {
	opt := &slog.HandlerOptions{Level: s.Level}
	var h slog.Handler = slog.NewTextHandler(to, opt)
	if s.LogFormat == LogJSON {
		h = slog.NewJSONHandler(to, opt)
	}
	return slog.New(h).With("node", s.Name, "cluster", s.Cluster)
}

// DefaultUI is the live page's default address. If the port is taken, the node uses the next free one.
const DefaultUI = "127.0.0.1:4000"

// A UsageError reports an invalid command line or setting. It makes parking exit with status 2.
type UsageError struct{ error }

func (e *UsageError) Unwrap() error { return e.error }

// Usagef is like [fmt.Errorf] but returns a [UsageError].
func Usagef(format string, args ...any) error {
	return &UsageError{fmt.Errorf(format, args...)}
}
