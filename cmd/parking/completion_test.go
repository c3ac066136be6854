package main

import (
	"io"
	"strings"
	"testing"

	"parking/repl/settings"
)

// Completion is derived from usage texts, so rewording one can change it.
func TestCompletionFollowsUsage(t *testing.T) {
	// The last word is cobra's directive: 0 for any file, 4 for no files, 8 for these extensions and 16 for directories.
	for line, want := range map[string]string{
		"--data":             ":16",
		"bench --plots":      ":16",
		"demo --record":      ":0",
		"serve --config":     "yaml yml :8",
		"--ledger":           "crdt raft :4",
		"demo --ledger":      "crdt raft :4",
		"lab --profile":      "laptop lan :4",
		"--push":             "gossip fanout :4",
		"--discover":         "host dns: none :4",
		"--log-level":        "debug info warn error :4",
		"serve --log-format": "text json :4",
		"bench --format":     "table json :4",
		"--metrics":          "off :4",
		"--bind":             ":4",
		"--sname":            ":4",
		"bench --rate":       ":4",
		"story":              ":0",
		"story a.park":       ":4",
		"learn":              "1 2 3 4 5 6 7 8 9 10 :4",
		"learn 1":            ":0",
		"attach larry":       "events :4",
		"compare walk":       "walkthrough :4",
		"lab":                ":4",
		"node":               ":4",
	} {
		args := strings.Fields("__completeNoDesc " + line)
		if line != "compare walk" {
			args = append(args, "")
		}
		var out strings.Builder
		root := rootCommand(newSettings(make(settings.Sources)))
		root.SetOut(&out)
		root.SetErr(io.Discard)
		root.SetArgs(args)

		if err := root.Execute(); err != nil {
			t.Fatal(err)
		}

		if got := strings.Join(strings.Fields(out.String()), " "); got != want {
			t.Errorf("completing %q: got %q, want %q", line, got, want)
		}
	}
}
