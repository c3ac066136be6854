package session

import (
	"fmt"
	"strings"
	"testing"
)

func TestCheckCommands(t *testing.T) {
	const accepted = "<nil>"
	for line, want := range map[string]string{
		"larry> restart gary # again":  `x.park:2: in a session, "restart" is a step rather than a command; remove "larry>" and write "restart gary"`,
		"larry> start moe":             `write "start moe"`,
		"larry> sleep 2":               "await CONDITION",
		"larry> watch gates":           `"watch" never finishes`,
		"larry> ui":                    "with --ui",
		"larry> raed":                  `did you mean "read"?`,
		"larry> track_entry A":         "missing argument",
		"larry> await convergd":        `did you mean "converged"?`,
		"larry> await vehicle ABC 123": "in quotes",
		"larry> gate 1 entre A":        `did you mean "enter"?`,
		"larry> set space 3":           `did you mean "spaces"?`,
		"larry> link a>b delay fast":   "takes a duration",
		"larry> time maybe":            "on or off",
		"larry> gary> raed":            `did you mean "read"?`,

		"larry> link --keep a>b cut":    accepted,
		"larry> gary> kill-node":        accepted,
		"! larry> restart gary":         accepted,
		"? larry> watch gates":          accepted,
		"larry> ui\n   raft: error":     accepted,
		"start moe --ui=:0\nmoe> ui":    accepted,
		"larry> await gates 2 nodes 1m": accepted,
		"larry> await gates":            accepted,
		"larry> await gates 1m":         accepted,
	} {
		script, err := Parse("x.park", strings.NewReader("start larry gary\n"+line))
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(script.CheckCommands()); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}

func TestCheckForComparison(t *testing.T) {
	for lines, want := range map[string]string{
		"larry> ui":                        "<nil>",
		"larry> ui\nlarry> gaet 1 enter A": "x.park:3: unknown command gaet",
		"larry> watch gates":               `"watch" never finishes`,
	} {
		script, err := Parse("x.park", strings.NewReader("start larry gary\n"+lines))
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(script.CheckForComparison()); !strings.Contains(got, want) {
			t.Errorf("checking %q: got %s, want %s", lines, got, want)
		}
	}
}
