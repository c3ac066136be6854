package repl

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"parking/lot"
	"parking/lot/phrase"
	"parking/repl/internal/spelling"
)

// maxLine is the maximum length of a command line, in bytes.
const maxLine = 1 << 16

// lineEnds are the characters that end a line of text.
const lineEnds = "\r\n\u0085\u2028\u2029"

// A CommandLine is a line that Parse has split into a command and its arguments.
type CommandLine struct {
	Text    string   // the line as typed, but without a pasted prompt, and with words in place of a function call
	Prompt  string   // the prefix of a line such as "larry> read"; usually empty. See Reach.Route
	Command *Command // nil if the line has no words, or no valid command
	Args    []string // the arguments without quotes
	Err     error    // why the line is not a valid command; usually nil

	name          string // the command's name, as typed
	lastArgQuoted bool   // the last argument, or a part of it, was in quotes
	offsets       []int  // index in Text at which each argument begins
}

// Parse reads a line and finds its command.
func Parse(text string) CommandLine {
	line, err := parse(text)
	if err == nil && line.name != "" {
		line.Command, err = findCommand(line.name)
	}
	if err == nil {
		return line
	}
	if line.Prompt != "" {
		_, text = cutPrompt(text) // not line.Text: a node must find the same error in it
	}
	return CommandLine{Text: text, Prompt: line.Prompt, Err: err}
}

// Name returns the name of the line's command, or "" if the line has no valid command.
func (l CommandLine) Name() string {
	if l.Command == nil {
		return ""
	}
	return l.Command.Name
}

// needsPager reports whether the answer can be longer than a screen.
func (l CommandLine) needsPager() bool {
	isDetailedVerdict := l.Command.Name == "verdict" && len(l.Args) > 0
	return l.Command.hasLongAnswer || isDetailedVerdict
}

// lineFrom returns the line from its i-th argument to its end, or "" if it has fewer arguments.
func (l CommandLine) lineFrom(i int) string {
	if i >= len(l.offsets) {
		return ""
	}
	return l.Text[l.offsets[i]:]
}

// parse splits a line as a shell does: quotes and backslashes protect blanks, and a word that begins with # begins a
// comment. If the line has no words, l.name is empty.
//
// People also paste lines from terminals, web pages, documents and other languages. Therefore parse accepts the prompt
// of a node before the command, typographic blanks, quotes and dashes, invisible characters, a comma after a word, a
// semicolon at the end, and the form of a function call.
func parse(line string) (l CommandLine, err error) {
	// For the command load, the terminal sends the content of a file, which can be longer than maxLine.
	if strings.HasPrefix(line, "load "+inlineFilePrefix) {
		return CommandLine{
			name:    "load",
			Args:    []string{line[len("load "):]},
			Text:    line,
			offsets: []int{len("load ")},
		}, nil
	}
	if len(line) > maxLine {
		return l, lot.Refuse(lot.Usage, phrase.LineTooLong+"%d bytes; %d is the most", len(line), maxLine)
	}
	if strings.ContainsAny(strings.TrimRight(line, lineEnds), lineEnds) {
		return l, lot.Refuse(lot.Usage, "there is a line end in the command; write each command on a line of its own")
	}
	l.Prompt, line = cutPrompt(line)
	if line, err = rewriteCall(line); err != nil {
		return l, err
	}
	l.Text = line
	at := 0
	for {
		rest := strings.TrimLeftFunc(line[at:], unicode.IsSpace)
		at = len(line) - len(rest)
		if rest == "" || rest[0] == '#' {
			return l, nil
		}
		text, quoted, n, err := nextWord(rest)
		switch {
		case err != nil:
			return l, err
		case strings.HasSuffix(rest[:n], ";") && beginsCommand(rest[n:]):
			return l, lot.Refuse(lot.Usage, "only one command is allowed per line; put the part after the semicolon on its own line")
		case text == "" && !quoted: // only a comma, a semicolon or invisible characters
		case l.name != "":
			l.Args = append(l.Args, text)
			l.offsets = append(l.offsets, at)
			l.lastArgQuoted = quoted
		case text == "":
			return l, lot.Refuse(lot.Usage, phrase.UnknownCommand+` %s; "help" lists the commands`, rest[:n])
		default:
			l.name = text
		}
		at += n
	}
}

// nextWord reads the first word of s. quoted is true if a part of the word was in quotes. n is the length of the word
// in s, with quotes and a final comma or semicolon.
func nextWord(s string) (text string, quoted bool, n int, err error) {
	var b strings.Builder
	quote := rune(0) // the open quote, or 0 outside quotes
	for n < len(s) {
		r, size := utf8.DecodeRuneInString(s[n:])
		c, rest := s[n:n+size], s[n+size:]
		n += size
		atWordStart := b.Len() == 0 && !quoted
		switch {
		case quote != 0 && closesQuote(quote, r, rest):
			quote = 0
			if strings.HasPrefix(rest, ",") {
				return b.String(), quoted, n + 1, nil
			}
		case quote != 0 && !startsEscape(quote, r, rest):
			b.WriteString(c)
		case r == '\\':
			if rest == "" {
				return "", false, 0, lot.Refuse(lot.Usage, `the line ends in a backslash; double it, or quote the word`)
			}
			_, size := utf8.DecodeRuneInString(rest)
			b.WriteString(rest[:size])
			n += size
		case unicode.IsSpace(r):
			return b.String(), quoted, n - size, nil
		case r == ',' && endsWord(rest), r == ';' && endsLine(rest):
			return b.String(), quoted, n, nil
		case r == ';': // the semicolons right behind it do not end the line either
			more := len(rest) - len(strings.TrimLeft(rest, ";"))
			b.WriteString(s[n-size : n+more])
			n += more
		case r == '"', r == '\'', atWordStart && spelling.Closers(r) != "":
			quote = r
			quoted = true
		case atWordStart && isAutocorrectedOption(r, rest):
			b.WriteString("--")
		case !unicode.Is(unicode.Cf, r): // omits invisible characters such as soft hyphens
			b.WriteString(c)
		}
	}
	if quote != 0 {
		return "", false, 0, lot.Refuse(lot.Usage, `unclosed quote %c; close it, as in "ABC 123"`, quote)
	}
	return b.String(), quoted, n, nil
}

// startsEscape reports whether r, inside quote, escapes the first character of rest.
func startsEscape(quote, r rune, rest string) bool {
	if quote != '"' || r != '\\' || rest == "" {
		return false
	}
	return rest[0] == '"' || rest[0] == '\\'
}

// isAutocorrectedOption reports whether r and rest look like an option whose "--" a word processor turned into a dash.
func isAutocorrectedOption(r rune, rest string) bool {
	isDash := r == '–' || r == '—'
	letterFollows := rest != "" && 'a' <= rest[0] && rest[0] <= 'z'
	return isDash && letterFollows
}

// endsWord reports whether a word ends where the text rest begins.
func endsWord(rest string) bool {
	next, _ := utf8.DecodeRuneInString(rest)
	return rest == "" || next == ',' || next == ';' || unicode.IsSpace(next)
}

// lookahead returns enough of rest to hold its first command. The limit bounds the work for a line with many semicolons.
func lookahead(rest string) string {
	const maxSemicolons = 100
	end := 0
	for range maxSemicolons {
		next := strings.IndexByte(rest[end:], ';')
		if next < 0 {
			return rest
		}
		end += next + 1
	}
	return rest[:end]
}

// endsLine reports whether rest has only semicolons, blanks and a comment.
func endsLine(rest string) bool {
	after := strings.TrimLeftFunc(rest, func(r rune) bool { return r == ';' || unicode.IsSpace(r) })
	return after == "" || after[0] == '#'
}

// beginsCommand reports whether the first word of s is a command's name.
func beginsCommand(s string) bool {
	s, _ = rewriteCall(lookahead(s))
	words := strings.Fields(s)
	if len(words) == 0 {
		return false
	}
	_, err := findCommand(strings.TrimRight(words[0], ";"))
	return err == nil
}

// closesQuote reports whether r closes the open quote. rest is the text after r. A typographic quote closes only at
// the end of a word, because inside a word it can be an apostrophe.
func closesQuote(quote, r rune, rest string) bool {
	if closers := spelling.Closers(quote); closers != "" {
		return strings.ContainsRune(closers, r) && endsWord(rest)
	}
	return r == quote
}
