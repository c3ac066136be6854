package tmux

import (
	"regexp"
	"slices"
	"strings"

	"parking/repl/settings"
)

// unsetVariable lists the variables that paneScript unsets. tmux can add a variable to one pane, but not remove it.
const unsetVariable = "UNSET_IN_PARKING_LAB"

// terminalVariables describe the pane. They are the only variables that a node gets from tmux.
var terminalVariables = []string{"COLORTERM", "TERM", "TERM_PROGRAM", "TERM_PROGRAM_VERSION", "TMUX", "TMUX_PANE"}

// IsInside reports whether the server and the pane that set TMUX still exist. The variable can outlive them, for example
// in an editor's terminal, and a new server may have taken over the socket.
func IsInside(program string, env settings.Env) bool {
	fields := strings.Split(env.Get("TMUX"), ",") // the socket, the server's process ID, and the session
	if len(fields) < 3 {
		return false
	}
	serverPID := fields[len(fields)-2]
	l := &Lab{Tmux: program, InsideTmux: true}
	list, _ := l.Run("", "list-panes", "-a", "-F", "#{pid} #{pid}#{pane_id}")
	return slices.Contains(strings.Fields(list), serverPID+env.Get("TMUX_PANE")) // a popup has no pane
}

// StartedByLab reports whether a lab has passed its environment to this process.
func StartedByLab(env settings.Env) bool { return env.Get(labVariable) != "" }

// environmentFlags returns the flags that give a node the environment l.Env, in the session of this pane. Without them,
// the node would inherit the variables with which the server once started, and those that tmux commands have set.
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
