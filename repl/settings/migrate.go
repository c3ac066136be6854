package settings

import (
	"errors"
	"strings"

	"go.yaml.in/yaml/v4"
)

// migrate rewrites the forms that 0.8.0 accepted in a settings file but YAML 1.2 forbids. Only the parser can tell them
// from the same characters inside a value, so it goes by the positions of errors. Line numbers don't change.
func migrate(text []byte) []byte {
	for budget := maxConfigSize; budget > 0; budget -= len(text) { // each repair parses the file again
		var documents []yaml.Node
		problem, ok := errors.AsType[*yaml.LoadError](yaml.Load(text, &documents, yaml.WithAllDocuments()))
		if !ok || problem.Stage != yaml.ScannerStage {
			break
		}
		runes := []rune(string(text))
		at := min(problem.Mark.Index, len(runes))
		before, rest := string(runes[:at]), string(runes[at:])
		switch {
		case strings.HasPrefix(rest, "#"): // cluster: "lots"# ours
			rest = " " + rest
		case strings.HasPrefix(rest, `\'`): // cookie: "it\'s"
			rest = rest[1:]
		case strings.HasPrefix(rest, "-]"), strings.HasPrefix(rest, "-,"), strings.HasPrefix(rest, "-}"): // file: [-]
			rest = `"-"` + rest[1:]
		default:
			return text
		}
		text = []byte(before + rest)
	}
	return text
}
