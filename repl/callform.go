package repl

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"parking/lot"
	"parking/repl/internal/spelling"
)

var (
	// callBegin matches the name of a function and its opening parenthesis. A blank between them counts only before a
	// list of arguments, because (A) is a plate.
	callBegin = regexp.MustCompile(`^([\pL_.\p{Pd}\p{Cf}]+)(?:(\()|[\s\pZ]+(\()[^#]*,[\s\pZ][^#]*\))`)
	// callEnd matches a parenthesis before the end of the line, a comment, or a semicolon and another command.
	callEnd = regexp.MustCompile(`\)(?:[;\s\pZ]*$|[;\s\pZ]+#|[\s\pZ]*;[\s\pZ]*[\pL_.-]{2})`)
	// bareArgument matches an argument without quotes, as far as its comma. A colon before it makes an atom in Elixir.
	bareArgument = regexp.MustCompile(`^:?([\pL\pN+|-][^\s\pZ,\\"']*)(?:,|[\s\pZ]|$)`)
)

// rewriteCall turns a function call, such as Parking.Lot.track_entry("ABC 123", 1), into the words of a command. It
// returns other lines unchanged.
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
	if err != nil && hasSpace { // then the line may consist of words already
		return line, nil
	}
	return words, err
}

// callToWords returns the command line for a call. rest is the text after the opening parenthesis.
func callToWords(name, rest string) (string, error) {
	command, err := findCommand(name)
	if err != nil {
		return "", err
	}
	const maxEnds = 8 // a quoted plate can contain what looks like the end; the limit bounds the work for a long line
	for _, end := range callEnd.FindAllStringIndex(rest, maxEnds) {
		var args []string
		if args, err = command.splitCallArguments(rest[:end[0]]); err == nil {
			return strings.Join(slices.Insert(args, 0, name), " ") + rest[end[0]+1:], nil
		}
	}
	return "", cmp.Or(err, lot.Refuse(lot.Usage, `the call does not end in a parenthesis; write it as in track_entry("ABC 123", 1)`))
}

// splitCallArguments returns the arguments of a call, with their quotes. A comma ends an argument even without a blank
// behind it. In a plate or the name of a file, it does so only if the command would lack an argument otherwise.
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

// takesTextAfter reports whether a plate, a file or a command can follow the argument previous, which is "" before the
// first argument.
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
