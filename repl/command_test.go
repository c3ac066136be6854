package repl

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"parking/lot"
)

func TestFindSuggestsSimilarCommands(t *testing.T) {
	for name, want := range map[string]string{
		"track_entry": "track_entry", "track-entry": "track_entry", "TRACK_ENTRY": "track_entry",
		"kill-node": "kill-node", "kill_node": "kill-node", "Read": "read",
	} {
		switch c, err := findCommand(name); {
		case err != nil:
			t.Errorf("findCommand(%q): got error %v, want command %q", name, err, want)
		case c.Name != want:
			t.Errorf("findCommand(%q): got command %q, want %q", name, c.Name, want)
		}
	}
	const shellHint = `; it belongs in a shell, so type "quit" first or use another terminal`
	for name, want := range map[string]string{
		"trak_entry":               `unknown command trak_entry; did you mean "track_entry"?`,
		"track_entyr":              `unknown command track_entyr; did you mean "track_entry"?`,
		"?":                        `unknown command ?; did you mean "help"?`,
		"ls":                       `unknown command ls; did you mean "read"?`,
		"park":                     `unknown command park; did you mean "track_entry"?`,
		"start":                    `unknown command start; did you mean "parking --sname NAME" in another terminal?`,
		"list":                     `unknown command list; did you mean "read"?`,
		"Enter":                    `unknown command Enter; did you mean "gate 1 enter PLATE"?`,
		"kilnode":                  `unknown command kilnode; did you mean "kill-node"?`,
		"exitt":                    `unknown command exitt; did you mean "exit"?`,
		"iex(1)>":                  "unknown command iex(1)>; if it is the prompt of another program, leave it out",
		"q":                        `unknown command q; did you mean "quit"?`,
		"kill":                     `unknown command kill; did you mean "kill-node"?`,
		"track":                    `unknown command track; "help" lists the commands`,
		"gatess":                   `unknown command gatess; did you mean "gates"?`,
		"reed":                     `unknown command reed; did you mean "read"?`,
		"parking":                  "unknown command parking" + shellHint,
		"./parking":                "unknown command ./parking" + shellHint,
		"/opt/parking-0.7":         "unknown command /opt/parking-0.7" + shellHint,
		"PARKING_RUNTIME_DIR=/x":   "unknown command PARKING_RUNTIME_DIR=/x" + shellHint,
		"Learn":                    "unknown command Learn" + shellHint,
		"go":                       "unknown command go" + shellHint,
		"parking.gate.enter":       `unknown command parking.gate.enter; did you mean "gate 1 enter PLATE"?`,
		"x":                        `unknown command x; "help" lists the commands`,
		"frobnicate":               `unknown command frobnicate; "help" lists the commands`,
		"\x1b[2J":                  `unknown command ?[2J; "help" lists the commands`,
		strings.Repeat("long", 20): "unknown command " + strings.Repeat("long", 10) + `; "help" lists the commands`,
	} {
		if _, err := findCommand(name); err == nil || err.Error() != want || !errors.Is(err, lot.Usage) {
			t.Errorf("%q: %v, want %s", name, err, want)
		}
	}
}

// Every command must reject too few or too many arguments, and accept its own example.
func TestNumberOfArguments(t *testing.T) {
	for _, c := range commands {
		if c.minArgs > 0 {
			err := c.checkArguments(CommandLine{name: c.Name, Args: make([]string, c.minArgs-1)})
			if err == nil || !strings.HasPrefix(err.Error(), "missing argument: "+c.Usage()+"; for example: ") {
				t.Errorf("%s, too few: %v", c.Name, err)
			}
		}
		if c.maxArgs >= 0 {
			err := c.checkArguments(CommandLine{name: c.Name, Args: make([]string, c.maxArgs+1)})
			want := c.Usage()
			if c.maxArgs == 0 {
				want = `"` + c.Name + `" takes none`
			}
			if err == nil || !strings.HasPrefix(err.Error(), "too many arguments: "+want) {
				t.Errorf("%s, too many: %v", c.Name, err)
			}
		}
		w, err := parse(c.Example)
		if err == nil {
			err = c.checkArguments(w)
		}
		if err != nil || w.name != c.Name {
			t.Errorf("the example %q of %s: %v", c.Example, c.Name, err)
		}
		if c.run == nil && c.runAtTerminal == nil {
			t.Errorf("%s runs nowhere", c.Name)
		}
	}
}

func TestTableHasAllDocumentedCommands(t *testing.T) {
	var names []string
	for _, c := range commands {
		names = append(names, c.Name)
	}
	for _, name := range []string{
		"track_entry", "track_exit", "read", "spaces", "gate", "gates", "members", "status", "diff", "why", "set", "rebalance", "kill-node", "partition", "isolate", "link", "heal", "faults", "clock",
		"await", "watch", "source", "time", "events", "history", "clear", "help", "quit",
	} {
		if !slices.Contains(names, name) {
			t.Errorf("there is no %s", name)
		}
	}
}
