package tmux

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"

	"golang.org/x/term"
)

// The user's configuration gives a lab its keys and colours. This file overrides the settings that would decide when the
// lab ends, or keep it from working. In the user's own server, it changes only the lab's window.

// createWindow creates the lab's window, and returns its ID and that of its pane. The pane runs a placeholder, so that
// the window is set up before the first node starts.
func (l *Lab) createWindow() (window, pane string, err error) {
	var commands [][]string
	create := []string{"new-window", "-n", l.Name}
	if !l.InsideTmux {
		width, height, err := term.GetSize(int(os.Stdout.Fd()))
		if err != nil {
			return "", "", err
		}
		commands, err = l.startServer()
		if err != nil {
			return "", "", err
		}
		create = []string{"new-session", "-d", "-s", l.Name, "-n", "lab", "-x", strconv.Itoa(width), "-y", strconv.Itoa(height)}
	}
	create = append(create, "-P", "-F", "#{window_id} #{pane_id}", "sleep", "60")
	answer, err := l.Script(append(commands, create)...)
	if err != nil {
		return "", "", err
	}
	ids := regexp.MustCompile(`(?m)^(@\d+) (%\d+)$`).FindStringSubmatch(answer) // hooks may print other lines
	if ids == nil {
		return "", "", fmt.Errorf("unexpected output from tmux: %.40q; %s", answer, tmuxNeeded)
	}
	return ids[1], ids[2], nil
}

// startServer starts the lab's own server, which reads the user's configuration. The server then waits without a
// session. The returned commands remove the user's hooks, and make the server last exactly as long as its sessions.
func (l *Lab) startServer() (commands [][]string, err error) {
	options, err := l.Script(
		[]string{"set-option", "-s", "exit-empty", "off"},
		[]string{"show-options", "-g"},
		[]string{"show-options", "-gw"},
	)
	if err != nil {
		return nil, err
	}
	withHooks, err := l.Script([]string{"show-options", "-gH"}, []string{"show-options", "-gwH"}) // show-hooks may need a session
	if err != nil {
		return nil, err
	}
	arrayOption := regexp.MustCompile(`(?m)^([a-z-]+)\[`)
	for _, array := range arrayOption.FindAllStringSubmatch(withHooks, -1) {
		isHook := !strings.Contains(options, array[0])
		if isHook {
			commands = append(commands, []string{"set-hook", "-gu", array[1]})
		}
	}
	return append(commands,
		[]string{"set-option", "-s", "exit-empty", "on"},
		[]string{"set-option", "-s", "exit-unattached", "off"},
		[]string{"set-option", "-g", "destroy-unattached", "off"},
		[]string{"set-option", "-g", "detach-on-destroy", "on"},
	), nil
}

// windowSetup returns the commands that prepare a new window for the nodes with these names.
func (l *Lab) windowSetup(window, pane string, names []string) [][]string {
	commands := [][]string{
		{"kill-pane", "-a", "-t", pane}, // other panes come from hooks, and would outlast the nodes
		{"set-option", "-w", "-t", window, "remain-on-exit", "off"},
		{"set-option", "-w", "-t", window, "synchronize-panes", "off"},
		{"set-option", "-wq", "-t", window, "allow-set-title", "on"}, // -q, because old versions lack this option
		{"set-option", "-w", "-t", window, "pane-border-status", "top"},
		{"set-option", "-w", "-t", window, "pane-border-format", borderFormat(names)},
	}
	if l.InsideTmux {
		return commands
	}
	return append(commands,
		[]string{"kill-session", "-a", "-t", window}, // other sessions come from the configuration, and would outlast the lab
		[]string{"set-option", "-t", window, "mouse", "on"},
		[]string{"set-option", "-t", window, "status-left-length", "60"},
		[]string{"set-option", "-t", window, "status-right-length", "60"},
		[]string{"set-option", "-t", window, "status-right", " #{prefix} o: next pane   #{prefix} d: detach "},
	)
}

// EndingOption returns the name of an option by which the user's own server ends the lab when the user detaches, or "".
// The lab cannot override it, because it also concerns the user's other windows.
func (l *Lab) EndingOption() string {
	for _, option := range []string{"destroy-unattached", "exit-unattached"} {
		value, _ := l.Run("", "display-message", "-p", "#{"+option+"}")
		value = strings.TrimSpace(value)
		if value == "1" || value == "on" {
			return option
		}
	}
	return ""
}
