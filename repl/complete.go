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

	"parking/node/lab/fault"
	"parking/repl/internal/spelling"
)

// A Suggestion is one way to continue a line. Text replaces the last word of the line. If this word has an open quote,
// Text replaces only the part after the quote. Suggestion is an alias of the same struct as prompt.Suggestion, so
// values need no conversion.
type Suggestion = struct{ Text, Description string }

// maxSuggestions is the largest number of suggestions for one line.
const maxSuggestions = 100

// A candidate is a word that a command accepts at the end of the line. The user sees only those candidates that begin
// with the typed word.
type candidate struct {
	word, description string // the word without quotes, and its description
	isPartial         bool   // the user can type more of the word, as after the path of a directory
}

// A completionRequest asks for words that can stand at the end of a line.
type completionRequest struct {
	node Node
	args []string // the words before the last word
	word string   // the beginning of the last word, without quotes; may be empty
}

// A completer returns the candidates for the last word of a line. It must not block, so it reads only the memory of the
// node.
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

// Complete suggests how the line before the cursor can continue. Each suggestion replaces word, the last word before
// the cursor. The node makes the suggestions, except for names of files, because these files are on the host of the
// terminal.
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

// precedesFile reports whether the name of a file follows these words.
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

// Files returns the paths that begin with typed, in sorted order. The path of a directory ends in a slash. Files omits
// hidden files unless typed contains the dot of their names. The function expand resolves ~, and can be nil.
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

// matchingSuggestions returns suggestions for the candidates that begin with word. quote is the open quote before the
// word, or 0.
func matchingSuggestions(all []candidate, word string, quote rune) (out []Suggestion) {
	for _, c := range all {
		if !strings.HasPrefix(spelling.Canonical(c.word), spelling.Canonical(word)) || len(out) == maxSuggestions {
			continue
		}
		if text, ok := c.quotedText(quote); ok {
			out = append(out, Suggestion{text, c.description})
		}
	}
	return out
}

// splitLastWord splits an unfinished line into its complete words and the last word, as typed. quote is the open
// quote before the last word, or 0. ok is false where suggestions make no sense: in a comment, and after quotes or
// backslashes in a word.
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

// quotedText returns the word as it must stand in a line, in quotes if it needs them. quote is the open quote before
// the word, or 0. ok is false if the word contains a character that could close the open quote.
func (c candidate) quotedText(quote rune) (text string, ok bool) {
	opening := ""
	if quote == 0 {
		if !needsQuotes(c.word) {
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

// needsQuotes reports whether the parser or a command would misread the word without quotes.
func needsQuotes(word string) bool {
	if _, err := time.ParseDuration(word); err == nil || word == "" || word[0] == '#' {
		return true
	}
	text, _, n, err := nextWord(word)
	isOption := optionPattern.MatchString(word) && word != limitOption && word != staleOption && word != fault.KeepOption
	return err != nil || n < len(word) || text != word || isOption
}
