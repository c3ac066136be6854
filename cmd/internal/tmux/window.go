package tmux

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"

	"golang.org/x/term"
)

// A lab keeps the key bindings and colours from the user's tmux configuration, but overrides options that would break it
// or change its lifetime. In the user's own server, it touches only its own window.

// createWindow creates the lab's window and returns the window and pane IDs. The pane runs a placeholder so that the
// window can be configured before the first node starts.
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

// startServer starts a dedicated server, which loads the user's configuration and stays up without a session. It returns
// commands to run when creating the session: they remove the user's hooks and tie the server's lifetime to its sessions.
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

// windowSetup returns the commands that configure a new window for the named nodes.
func (l *Lab) windowSetup(window, pane string, names []string) [][]string {
	commands := [][]string{
		{"kill-pane", "-a", "-t", pane}, // panes opened by hooks would outlive the nodes
		{"set-option", "-w", "-t", window, "remain-on-exit", "off"},
		{"set-option", "-w", "-t", window, "synchronize-panes", "off"},
		{"set-option", "-wq", "-t", window, "allow-set-title", "on"}, // -q because old versions don't have this option
		{"set-option", "-w", "-t", window, "pane-border-status", "top"},
		{"set-option", "-w", "-t", window, "pane-border-format", borderFormat(names)},
	}
	if l.InsideTmux {
		return commands
	}
	return append(commands,
		[]string{"kill-session", "-a", "-t", window}, // sessions opened by the user's configuration would outlive the lab
		[]string{"set-option", "-t", window, "mouse", "on"},
		[]string{"set-option", "-t", window, "status-left-length", "60"},
		[]string{"set-option", "-t", window, "status-right-length", "60"},
		[]string{"set-option", "-t", window, "status-right", " #{prefix} o: next pane   #{prefix} d: detach "},
	)
}

// EndingOption returns the option, if any, that will make the user's server kill the lab on detach. The lab can't turn
// it off without affecting the user's other windows.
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
