package repl

import "regexp"

// People paste lines from the Elixir sandbox that parking re-implements, and type what they're used to in iex.

// elixirCalls maps the start of an Elixir call to the equivalent command. The first match wins.
var elixirCalls = []struct {
	pattern *regexp.Regexp
	command string
}{
	{regexp.MustCompile(`(?i)^DeltaCrdt\.read(?:\([\s\pZ]*(?:Parking\.)?Lot\.Crdt[\s\pZ]*\)|[\s\pZ]+(?:Parking\.)?Lot\.Crdt\b)`), "read"},
	{regexp.MustCompile(`(?i)^(?:Parking\.)?Gate\.enter([(\s\pZ]+\d+)[\s\pZ]*,`), "gate$1, enter, "},
	{regexp.MustCompile(`(?i)^(?:Parking\.)?Gate\.exit([(\s\pZ]+\d+)[\s\pZ]*,`), "gate$1, exit, "},
	{regexp.MustCompile(`(?i)^(?:Parking\.)?Lot\.available_spaces\b`), "spaces"},
	{regexp.MustCompile(`(?i)^(?:Parking\.)?Lot\.vehicles\b`), "read"},
	{regexp.MustCompile(`(?i)^(?:Parking\.)?Lot\.\b`), ""},
	{regexp.MustCompile(`(?i)^Node\.list\b`), "members"},
}

// translateElixir replaces the module and function at the start of line with a command. Other lines are unchanged.
func translateElixir(line string) string {
	for _, call := range elixirCalls {
		if call.pattern.MatchString(line) {
			return call.pattern.ReplaceAllString(line, call.command)
		}
	}
	return line
}

// iexPrompt matches "iex(1)>" and "iex(larry@laptop)1>", and captures the node's name. A bare "iex>" is an ordinary prefix.
var iexPrompt = regexp.MustCompile(`^iex\((?:([a-z0-9-]{1,32})@)?[^()\s]*\)\d*>[\s\pZ]*`)
