package repl

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"parking/repl/spelling"
)

// A Suggestion is a possible completion. Text replaces the line's last word, excluding any opening quote. The type is
// an alias so that it is interchangeable with prompt.Suggestion.
type Suggestion = struct{ Text, Description string }

const maxSuggestions = 100

// A candidate is a possible completion before matchingSuggestions filters and quotes it.
type candidate struct {
	word, description string
	isPartial         bool // more may follow, as after a directory, so leave any quote open
	isSyntax          bool // an option or a wildcard, which needs no quotes although a plate with the same text would
}

type completionRequest struct {
	node Node
	args []string // the preceding words; completers consume them as they delegate
	word string   // the word being completed, unquoted and possibly empty
}

// A completer proposes candidates for the last word of a line. It runs on every keystroke, so it must not block or do I/O.
type completer func(completionRequest) []candidate

// Complete implements Session.
func (e *Engine) Complete(_ context.Context, before string) []Suggestion {
	done, word, quote, ok := splitLastWord(before)
	if !ok {
		return nil
	}
	candidates := suggestLastWord(completionRequest{node: e.Node, args: done, word: word})
	return matchingSuggestions(candidates, word, quote)
}

// Complete returns the word before the cursor and suggestions to replace it. File names are completed in the terminal's
// process. Everything else is completed by the prompt's current node, even if the line has a prefix.
func (s *Shell) Complete(ctx context.Context, before string) (word string, all []Suggestion) {
	_, before = cutPrompt(before)
	done, word, quote, ok := splitLastWord(before)
	if !ok {
		return "", nil
	}
	if !precedesFile(done) {
		return word, s.Session.Complete(ctx, before)
	}
	expand := s.Expand
	if quote != 0 { // in quotes, ~ is an ordinary character
		expand = nil
	}
	candidates := mapSlice(Files(word, expand), func(path string) candidate {
		if strings.HasSuffix(path, "/") {
			return candidate{word: path, description: "directory", isPartial: true}
		}
		return candidate{word: path}
	})
	return word, matchingSuggestions(candidates, word, quote)
}

// precedesFile reports whether the next word is a file name.
func precedesFile(words []string) bool {
	if len(words) == 0 {
		return false
	}
	c, err := findCommand(words[0])
	if err != nil {
		return false
	}
	if c == cookieCommand {
		return len(words) == 2
	}
	return len(words) == 1 && c.Args == "FILE"
}

// Files returns the sorted completions of a partial path, with a trailing slash on directories. Dotfiles are included
// only once the dot has been typed. If expand is non-nil, it is used to resolve ~.
func Files(typed string, expand func(string) (string, error)) (paths []string) {
	parent, base := filepath.Split(typed)
	dir := parent
	if expand != nil {
		expanded, err := expand(parent)
		if err != nil {
			return nil
		}
		dir = expanded
	}
	entries, _ := os.ReadDir(cmp.Or(dir, ".") + "/.") // "/." makes ReadDir fail for a named pipe instead of blocking
	for _, e := range entries {
		path := parent + e.Name()
		if e.IsDir() {
			path += "/"
		}
		isHidden := e.Name()[0] == '.' && base == ""
		if !isHidden && strings.HasPrefix(e.Name(), base) {
			paths = append(paths, path)
		}
	}
	return paths
}

// matchingSuggestions filters candidates by the prefix word and quotes them. quote is the word's opening quote, or 0.
//
// A list that is too long keeps its last match. Plates and files are sorted, so the common prefix that Tab types is
// still that of all matches.
func matchingSuggestions(all []candidate, word string, quote rune) (out []Suggestion) {
	for _, c := range all {
		if !strings.HasPrefix(spelling.Canonical(c.word), spelling.Canonical(word)) {
			continue
		}
		if text, ok := c.quotedText(quote); ok {
			out = append(out[:min(len(out), maxSuggestions-1)], Suggestion{text, c.description})
		}
	}
	return out
}

// splitLastWord splits a partial line into the finished words and the word being typed. quote is that word's unclosed
// quote, or 0. ok is false if completion isn't possible, as in a comment or a word with embedded quotes or escapes.
func splitLastWord(line string) (done []string, word string, quote rune, ok bool) {
	if len(line) > maxLine {
		return nil, "", 0, false
	}
	rest := line
	for {
		rest = strings.TrimLeftFunc(rest, unicode.IsSpace)
		if rest == "" {
			return done, "", 0, true
		}
		if rest[0] == '#' {
			return nil, "", 0, false
		}
		text, quoted, n, err := nextWord(rest)
		if err != nil { // an unclosed quote or a trailing backslash
			quote, size := utf8.DecodeRuneInString(rest)
			word = rest[size:]
			isQuote := quote == '"' || quote == '\'' || spelling.Closers(quote) != ""
			isLiteral := !strings.ContainsAny(word, `"'\`+spelling.Closers(quote))
			return done, word, quote, isQuote && isLiteral
		}
		isLiteral := text == rest
		endedByComma := !isLiteral && strings.HasSuffix(rest, ",")
		if n == len(rest) && !endedByComma {
			return done, text, 0, isLiteral
		}
		if text != "" || quoted {
			done = append(done, text)
		}
		rest = rest[n:]
	}
}

// quotedText quotes and escapes the word as needed for it to parse correctly. quote is the opening quote that the user
// has already typed, or 0. ok is false if the word can't be written inside that kind of quote.
func (c candidate) quotedText(quote rune) (text string, ok bool) {
	opening := ""
	if quote == 0 {
		if c.isSyntax || !needsQuotes(c.word) {
			return c.word, true
		}
		quote = '"'
		opening = `"`
	}
	text = c.word
	if quote == '"' {
		text = strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(text)
	} else if strings.ContainsAny(text, string(quote)+spelling.Closers(quote)) {
		return "", false
	}
	if !c.isPartial {
		closers := []rune(spelling.Closers(quote) + string(quote))
		text += string(closers[0])
	}
	return opening + text, true
}

// Quote returns word as it must be typed to form a single argument.
func Quote(word string) string {
	text, _ := candidate{word: word}.quotedText(0) // fails only inside an open quote
	return text
}

// needsQuotes reports whether the parser or a command would misread the word without quotes.
func needsQuotes(word string) bool {
	if _, err := time.ParseDuration(word); err == nil || word == "" || word[0] == '#' {
		return true
	}
	text, _, n, err := nextWord(word)
	looksLikeSyntax := optionPattern.MatchString(word) || strings.HasSuffix(word, "*")
	return err != nil || n < len(word) || text != word || looksLikeSyntax
}
