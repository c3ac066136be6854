package settings

import (
	"net/netip"
	"os"
	"os/exec"
	"strings"

	"github.com/kballard/go-shellquote"
)

// MaskedCookie replaces the cookie in printed commands.
const MaskedCookie = "SECRET"

// StartCommand returns the shell command that starts another node in this cluster. The argument secret is the cookie,
// or MaskedCookie to hide it. The new node joins the node at addr, or discovers the cluster if addr is empty. If name
// is empty, it chooses one.
func (s *Settings) StartCommand(name, secret, addr string) string {
	line := s.ProgramName()
	add := func(flag, value string) { line += " --" + flag + " " + shellquote.Join(value) }
	if name != "" {
		add("sname", name)
	}
	if s.Config != "" {
		add("config", s.absolutePath(s.Config))
	}
	switch {
	case s.UsesCookieSetting() && s.SourceKind("cookie") == "file": // the file of --config contains the cookie
	case s.UsesCookieSetting() && s.SourceKind("cookie") == "env":
		line += ` --cookie "$` + EnvVariable("cookie") + `"` // if the variable is not set, the node refuses to start
	case s.UsesCookieSetting():
		add("cookie", secret)
	case s.IsSet("cookie-file"):
		add("cookie-file", s.absolutePath(s.CookieFile))
	}
	if s.IsSet("cluster") {
		add("cluster", s.Cluster)
	}
	if s.IsSet("ledger") {
		add("ledger", s.Ledger)
	}
	if s.Data != "" {
		add("data", s.absolutePath(s.Data))
	}
	// The new node may read the same configuration file and environment. If they set ports that this node already uses,
	// override these ports.
	isInherited := func(setting string) bool { return s.IsSet(setting) && !s.OnCommandLine(setting) }
	switch {
	case s.IsAddressSet():
		add("bind", s.Addr.String())
	case isInherited("bind"):
		add("bind", ":0")
	}
	if s.MetricsAddr.Port() != 0 && isInherited("metrics") {
		add("metrics", ListenerOff)
	}
	if s.UIAddr.Port() != 0 && isInherited("ui") {
		add("ui", "127.0.0.1:0")
	}
	if addr != "" {
		add("join", addr)
	}
	return line
}

// Invitation returns the command that starts a node of this cluster on another machine, and a text that introduces
// the command. The command contains the cookie only if the command line of this node contains it, too.
func (s *Settings) Invitation(at netip.AddrPort) (hint, command string) {
	hint = "on another machine"
	command = "parking --join " + at.String()
	add := func(setting, value string) { command += " --" + setting + " " + shellquote.Join(value) }
	switch {
	case s.UsesCookieSetting() && s.OnCommandLine("cookie"):
		add("cookie", s.Cookie)
	case s.UsesCookieSetting():
		hint += ", with " + s.Name + "'s cookie in place of " + MaskedCookie
		add("cookie", MaskedCookie)
	case s.IsSet("cookie-file"):
		hint += ", with a copy of " + s.CookieFile + " saved as " + defaultCookieFile
	default:
		hint += ", with a copy of " + defaultCookieFile
	}
	if s.IsSet("cluster") {
		add("cluster", s.Cluster)
	}
	if s.IsSet("ledger") {
		add("ledger", s.Ledger)
	}
	if s.IsSet("profile") {
		add("profile", s.Profile)
	}
	return hint + ":", command
}

// ProgramName returns the beginning of a shell command that runs this program: "parking" if it is in PATH, and its
// full path otherwise. "go run" deletes the program at its end, so the user has to type "go run" again. If the user has
// set PARKING_RUNTIME_DIR, the command also sets it.
func (e Env) ProgramName() string {
	name := "parking"
	if _, err := exec.LookPath(name); err != nil {
		if exe, err := os.Executable(); err == nil {
			name = shellquote.Join(exe)
			if strings.Contains(exe, "/go-build") {
				name = "go run ./cmd/parking"
			}
		}
	}
	if dir := e.Get(EnvPrefix + "RUNTIME_DIR"); dir != "" {
		name = EnvPrefix + "RUNTIME_DIR=" + shellquote.Join(e.absolutePath(dir)) + " " + name
	}
	return name
}
