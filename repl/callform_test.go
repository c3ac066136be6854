package repl

import (
	"strings"
	"testing"
)

func TestParseReadsCalls(t *testing.T) {
	for line, want := range map[string]string{
		`Parking.Lot.track_entry("ABC 123", 1)`:        "track_entry|ABC 123|1",
		`  larry> Parking.Lot.track_exit("ABC 123",1)`: "track_exit|ABC 123|1",
		"\ufeffParking.Lot.track_entry(“ABC 123”, 1)":  "track_entry|ABC 123|1",
		`Lot.track_entry "ABC 123", 1`:                 "track_entry|ABC 123|1",
		`parking.lot.spaces`:                           "spaces",
		`DeltaCrdt.read(Parking.Lot.Crdt)`:             "read",
		`DeltaCrdt.read( Parking.Lot.Crdt ); # all`:    "read",
		`DeltaCrdt.read Parking.Lot.Crdt`:              "read",
		`track_exit("ABC 123", 1) # it left (at last)`: "track_exit|ABC 123|1",
		"track_exit(“ABC 123”)\u200b\u00a0":            "track_exit|ABC 123",
		`track_entry("A) #1", 1) # so`:                 "track_entry|A) #1|1",
		`track_entry ("ABC 123", 1)`:                   "track_entry|ABC 123|1",
		`track_entry(ABC,1)`:                           "track_entry|ABC|1",
		`gate(1,"enter","ABC 123")`:                    "gate|1|enter|ABC 123",
		`gate(1, :enter,“ABC 123”)`:                    "gate|1|enter|ABC 123",
		`set(spaces,3)`:                                "set|spaces|3",
		`kill_node(:gary)`:                             "kill_node|gary",
		`link(larry>gary,drop,30%)`:                    "link|larry>gary|drop|30%",
		`watch(1s,gates)`:                              "watch|1s|gates",

		`Parking.Gate.enter(1, "XYZ 789")`: "gate|1|enter|XYZ 789",
		`Gate.exit( 2,“XYZ 789” )`:         "gate|2|exit|XYZ 789",
		`Parking.Gate.enter 1, "XYZ 789"`:  "gate|1|enter|XYZ 789",
		`Parking.Lot.available_spaces()`:   "spaces",
		`Parking.Lot.vehicles`:             "read",
		`iex(1)> Node.list()`:              "members",
		`iex(gary@my-laptop)12> Node.list`: "members",

		// Commas, colons and parentheses aren't always call syntax: plates and file names may contain them.
		`track_entry(A,B, 1)`:        "track_entry|A,B|1",
		`track_entry(:A 1)`:          "track_entry|:A|1",
		`track_exit(A,1)`:            "track_exit|A,1",
		`gate(1, enter, A,B)`:        "gate|1|enter|A,B",
		`await(no, vehicle, :A,B)`:   "await|no|vehicle|:A,B",
		`save(a,b.json)`:             "save|a,b.json",
		`read(Parking.Lot.Crdt)`:     "read|Parking.Lot.Crdt",
		`track_exit (A)`:             "track_exit|(A)",
		`track_exit (A,1)`:           "track_exit|(A,1)",
		`track_entry (A, 1 # (a, b)`: "track_entry|(A|1",
		`track_entry Lot.A(1) 1`:     "track_entry|Lot.A(1)|1",
	} {
		l := Parse(line)
		if got := strings.Join(append([]string{l.name}, l.Args...), "|"); l.Err != nil || got != want {
			t.Errorf("%q: %q, %v; want %q", line, got, l.Err, want)
		}
		// An attached terminal sends l.Text to the node, so parsing that must give the same result.
		if again := Parse(l.Text); again.Command != l.Command || strings.Join(again.Args, "|") != strings.Join(l.Args, "|") {
			t.Errorf("%q: the node reads %q as %s %q", line, l.Text, again.name, again.Args)
		}
	}
}

func TestParseRefusesWrongCalls(t *testing.T) {
	for line, want := range map[string]string{
		`Parking.Lot.track_entyr("ABC 123", 1)`: `unknown command track_entyr; did you mean "track_entry"?`,
		`Parking.Gate.exit("ABC 123", 1)`:       `unknown command Parking.Gate.exit; did you mean "gate 1 exit PLATE"?`,
		`File.read("lot.json")`:                 `unknown command File.read; "help" lists the commands`,
		`DeltaCrdt.read(Other.Crdt)`:            `unknown command DeltaCrdt.read; did you mean "read"?`,
		`track_entry("ABC 123, 1)`:              `unclosed quote "; close it, as in "ABC 123"`,
		`track_entry("ABC 123", 1`:              `the call does not end in a parenthesis; write it as in track_entry("ABC 123", 1)`,
		`spaces(); Lot.read()`:                  "only one command is allowed per line; put the part after the semicolon on its own line",
	} {
		if err := Parse(line).Err; err == nil || err.Error() != want {
			t.Errorf("%s: %v, want %s", line, err, want)
		}
	}
}

func TestIexPromptActsAsPrefix(t *testing.T) {
	for line, want := range map[string]string{
		"iex(gary@laptop)3> read":   "gary",
		"larry> iex(3)> read":       "larry",
		"iex(My_App@laptop)3> read": "",
	} {
		if got := Parse(line); got.Prompt != want || got.Text != "read" {
			t.Errorf("%s: got %q at %q, want read at %q", line, got.Text, got.Prompt, want)
		}
	}
}
