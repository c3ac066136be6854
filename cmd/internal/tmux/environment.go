package tmux

import (
	"regexp"
	"slices"
	"strings"

	"parking/repl/settings"
)

// unsetVariable names the variable that tells paneScript what to unset. tmux can set variables per pane, but can't
// remove them.
const unsetVariable = "UNSET_IN_PARKING_LAB"

// terminalVariables describe the pane's terminal, so nodes inherit them from tmux rather than from Lab.Env.
var terminalVariables = []string{"COLORTERM", "TERM", "TERM_PROGRAM", "TERM_PROGRAM_VERSION", "TMUX", "TMUX_PANE"}

// IsInside reports whether the server and the pane that set TMUX still exist. The variable can outlive them, for example
// in an editor's terminal, and a new server may have taken over the socket.
func IsInside(program string, env settings.Env) bool {
	fields := strings.Split(env.Get("TMUX"), ",") // socket,pid,session
	if len(fields) < 3 {
		return false
	}
	serverPID := fields[len(fields)-2]
	l := &Lab{Tmux: program, InsideTmux: true}
	list, _ := l.Run("", "list-panes", "-a", "-F", "#{pid} #{pid}#{pane_id}")
	return slices.Contains(strings.Fields(list), serverPID+env.Get("TMUX_PANE")) // a popup has no pane
}

// StartedByLab reports whether env was inherited from one of a lab's panes.
func StartedByLab(env settings.Env) bool { return env.Get(labVariable) != "" }

// environmentFlags returns the -e flags that give a node in pane's session the environment l.Env. By default, it would
// inherit tmux's global and session environments, which date from the server's start or later tmux commands.
func (l *Lab) environmentFlags(pane string) (flags []string, err error) {
	inherited, err := l.Script([]string{"show-environment", "-g"}, []string{"show-environment", "-t", pane})
	if err != nil {
		return nil, err
	}
	var unset []string
	variableName := regexp.MustCompile(`(?m)^([A-Za-z_]\w*)=`)
	for _, match := range variableName.FindAllStringSubmatch(inherited, -1) {
		name := match[1]
		if _, isSet := l.Env.Lookup(name); !isSet && !slices.Contains(terminalVariables, name) {
			unset = append(unset, name)
		}
	}
	for _, assignment := range l.Env {
		if name, _, _ := strings.Cut(assignment, "="); !slices.Contains(terminalVariables, name) {
			flags = append(flags, "-e"+assignment)
		}
	}
	return append(flags, "-e"+unsetVariable+"="+strings.Join(unset, " ")), nil
}
