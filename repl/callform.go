package repl

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"parking/lot"
	"parking/repl/spelling"
)

var (
	// callBegin matches the start of a function call. Group 1 is the name. The parenthesis is group 2, or group 3 if it
	// follows a space. That form needs at least two arguments, because the "(A)" in "read (A)" is a valid plate.
	callBegin = regexp.MustCompile(`^([\pL_.\p{Pd}\p{Cf}]+)(?:(\()|[\s\pZ]+(\()[^#]*,[\s\pZ][^#]*\))`)
	// callEnd matches a closing parenthesis followed by the end of the line, a comment, or a semicolon and another command.
	callEnd = regexp.MustCompile(`\)(?:[;\s\pZ]*$|[;\s\pZ]+#|[\s\pZ]*;[\s\pZ]*[\pL_.-]{2})`)
	// bareArgument matches an unquoted argument and its delimiter. The capture omits the colon of an Elixir atom.
	bareArgument = regexp.MustCompile(`^:?([\pL\pN+|-][^\s\pZ,\\"']*)(?:,|[\s\pZ]|$)`)
)

// rewriteCall converts call syntax, such as Parking.Lot.track_entry("ABC 123", 1), to an ordinary command line. Other
// lines pass through unchanged.
func rewriteCall(line string) (string, error) {
	call := strings.TrimFunc(line, spelling.IsBlank)
	if plain := translateElixir(call); plain != call {
		line = plain
		call = plain
	}
	begin := callBegin.FindStringSubmatchIndex(call)
	if begin == nil {
		return line, nil
	}
	nameEnd, parenEnd := begin[3], begin[5]
	hasSpace := parenEnd < 0
	if hasSpace {
		parenEnd = begin[7]
	}
	name := spelling.VisibleText(call[:nameEnd])
	rest := call[parenEnd:]
	words, err := callToWords(name, rest)
	if err != nil && hasSpace { // perhaps not a call after all
		return line, nil
	}
	return words, err
}

// callToWords rewrites a call to name, given the text after its opening parenthesis.
func callToWords(name, rest string) (string, error) {
	command, err := findCommand(name)
	if err != nil {
		return "", err
	}
	// A quoted plate can contain a parenthesis, so try each possible end of the call. The cap bounds the work on long lines.
	const maxEnds = 8
	for _, end := range callEnd.FindAllStringIndex(rest, maxEnds) {
		var args []string
		if args, err = command.splitCallArguments(rest[:end[0]]); err == nil {
			return strings.Join(slices.Insert(args, 0, name), " ") + rest[end[0]+1:], nil
		}
	}
	return "", cmp.Or(err, lot.Refuse(lot.Usage, `the call does not end in a parenthesis; write it as in track_entry("ABC 123", 1)`))
}

// splitCallArguments splits the text between a call's parentheses, leaving quotes in place. Plates and file names may
// contain commas, so they are split at an embedded comma only if the command would otherwise be short of arguments.
func (c *Command) splitCallArguments(text string) (args []string, err error) {
	previous := ""
	for {
		text = strings.TrimLeftFunc(text, unicode.IsSpace)
		if text == "" {
			return args, nil
		}
		if text[0] == '#' {
			return append(args, text), nil
		}
		word, _, n, err := nextWord(text)
		if err != nil {
			return nil, err
		}
		arg := text[:n]
		lacksArgument := len(args)+1 < c.minArgs && strings.TrimSpace(text[n:]) == ""
		splitAtComma := lacksArgument || !c.takesTextAfter(previous)
		if m := bareArgument.FindStringSubmatch(text); m != nil && splitAtComma {
			word = m[1]
			arg = word
			n = len(m[0])
		}
		args = append(args, arg)
		previous = cmp.Or(word, previous)
		text = text[n:]
	}
}

// takesTextAfter reports whether the argument after previous may be free text: a plate, a file name or a command. For
// the first argument, previous is "".
func (c *Command) takesTextAfter(previous string) bool {
	first := strings.TrimPrefix(c.Args, "[")
	if strings.HasPrefix(first, "PLATE") || first == "FILE" {
		return true
	}
	if c.Name == "watch" && previous != "" {
		return true
	}
	return slices.Contains([]string{"enter", "exit", "vehicle", "rotate", "accept"}, previous)
}
