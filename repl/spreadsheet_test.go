package repl

import (
	"slices"
	"strings"
	"testing"
)

func TestRowsOfSpreadsheets(t *testing.T) {
	for line, plate := range map[string]string{
		`"track_entry ""ABC 123"" 1"`:   "ABC 123",
		`"track_entry ""A,B"" 1";;`:     "A,B",
		`track_entry,ABC 123,1`:         "ABC 123",
		`Track_entry;ABC 123;1;;`:       "ABC 123",
		"track_entry\tABC 123\t1":       "ABC 123",
		`track_entry;A,B;1`:             "A,B",
		`track_entry,"A,""B"" \",1`:     `A,"B" \`,
		`"track_entry";"#1 O'HARA";"1"`: "#1 O'HARA",
		`track_entry,"""ABC 123""",1`:   "ABC 123",
		`track_entry, "ABC 123", 1`:     "ABC 123", // the rest aren't rows
		"track_entry\tA\\ B\t1":         "A B",
		"track_entry\tAB,\t1":           "AB",
		`"track_entry" "ABC 123" "1"`:   "ABC 123",
		"track_entry\tABC 1\t# gate\t2": "ABC",
	} {
		got := Parse(line)

		if want := []string{plate, "1"}; got.Name() != "track_entry" || !slices.Equal(got.Args, want) {
			t.Errorf("parsing %#q: got %q with %q, %v; want track_entry with %q", line, got.Name(), got.Args, got.Err, want)
		}
		if again := Parse(got.Text); !slices.Equal(again.Args, got.Args) {
			t.Errorf("parsing %#q again, as the node does: got %q, want %q", got.Text, again.Args, got.Args)
		}
	}
}

// A mistake in a row must be blamed on its cell, not on the command.
func TestRowWithWrongCells(t *testing.T) {
	for line, want := range map[string]string{
		"track_entry,ABC 123,":        "missing argument",
		"track_entry;ABC 123;1;Harry": "too many arguments",
	} {
		if err := Parse(line).CheckUsage(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("checking %#q: got %v, want an error with %q", line, err, want)
		}
	}
}
