package settings

import (
	"net/netip"
	"os"
	"os/exec"
	"strings"

	"github.com/kballard/go-shellquote"
)

// MaskedCookie is the placeholder for the cookie in printed commands.
const MaskedCookie = "SECRET"

// StartCommand returns a shell command that adds a node to this cluster on the same machine. secret is the cookie or
// [MaskedCookie]. If name is empty the new node picks its own, and if addr is empty it relies on discovery.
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
	case s.UsesCookieSetting() && s.SourceKind("cookie") == "file": // covered by --config
	case s.UsesCookieSetting() && s.SourceKind("cookie") == "env":
		line += ` --cookie "$` + EnvVariable("cookie") + `"` // fails loudly in a shell where the variable is unset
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
	// The new node may inherit our config file and environment, so override any ports they set to avoid a conflict.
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

// Invitation returns a shell command that joins this cluster from another machine, and a hint to print before it. The
// cookie is revealed only if it was already on this node's command line.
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

// ProgramName returns how to invoke this program from a shell: "parking" if that is on the PATH, or else the executable's
// path. A binary built by "go run" is temporary, so it yields a "go run" command instead. The result starts with an
// assignment to PARKING_RUNTIME_DIR if that is set.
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
