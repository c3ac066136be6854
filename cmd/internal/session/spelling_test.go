package session

import (
	"strings"
	"testing"
)

// Like commands, expectations must tolerate the curly quotes, dashes and invisible characters that editors introduce.
func TestExpectationsAsEditorsSaveThem(t *testing.T) {
	got := answer{
		text:     "M\u00dc 1 is larry's; O’B AB-1 - see --limit",
		document: `{"code":"full","vehicles":[{"plate":"MÜ 1","lag":-1},{"plate":"O’B"}]}`,
	}
	for line, holds := range map[string]bool{
		"MU\u0308\u00a01":                          true,
		"\u200bM\u00dc 1 i\u00ads":                 true,
		"larry’s O’B AB‑1 – see —limit":            true,
		".code = “full”":                           true,
		".code\u00a0=\u00a0„full“":                 true,
		".vehicles.0.plate = \"MU\u0308 1\"":       true,
		".vehicles.#(plate==“M\u00dc 1”).lag = –1": true,
		".vehicles.1.plate = “O’B”":                true,
		".vehicles.1.plate = \"O’B\"":              true,

		"MU 1":                        false,
		"m\u00fc 1":                   false,
		"O'B":                         false, // a different plate from O’B
		".code = “absent”":            false,
		".vehicles.1.plate = \"O'B\"": false,
	} {
		for _, end := range []string{"\n", "\r\n", "\r"} {
			text := strings.Join([]string{"start larry —ledger “crdt”", "\ufefflarry> read", "  " + line, ""}, end)
			s, err := Parse("x.park", strings.NewReader(text))
			if err != nil {
				t.Fatalf("Parse(%+q): unexpected error: %v", text, err)
			}
			switch _, err := got.check(s.lines[1].command.expected); {
			case holds && err != nil:
				t.Errorf("checking the expectation in script %+q: got error %v, want a match", text, err)
			case !holds && err == nil:
				t.Errorf("checking the expectation in script %+q: got a match, want an error; the answer was %+q with document %s", text, got.text, got.document)
			}
		}
	}
}
