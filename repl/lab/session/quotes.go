package session

import "regexp"

// lastUnquoted is the last release whose answers didn't put commands in double quotes.
const lastUnquoted = "0.5.0"

const (
	// commandName matches the words with which that release's answers started a command.
	commandName = `accept|await|clear|clock|cookie|crash|diff|drop|enter|events|exit|faults|fg|gates?|heal|help|history|isolate|` +
		`kill-node|link|load|members|move|parking|partition|pause|quit|read|rebalance|restart|resume|rotate|save|set|source|` +
		`spaces|spread|start|status|story|time|track_entry|track_exit|ui|verdict|watch|why`

	// That release did quote the user's own words, such as a plate or a file name, and they can look like a command.
	// These patterns match what precedes or follows the quotes in all such answers.
	beforeUserText = `, not |(?:lot|commands|file) in |(?:condition|fault|field|format|name|path|plate|of|be) |":`
	afterUserText  = ` (?:is (?:not|an?|too|empty|outside|already)|has (?:an?|format|never)|ends too) `
)

// quotedText matches quoted text. The first submatch is the user's, with its context, and comes first so that it takes
// precedence. The others are a command, and the word in a "did you mean" question.
var quotedText = regexp.MustCompile(`((?:` + beforeUserText + `)"[^"\n]*"|"[^"\n]*"` + afterUserText + `)` +
	`|"((?:[a-z0-9-]+> )?(?:` + commandName + `)(?: [^"\n]*)?)"` +
	`|"(\S+)"(\?)`)

// unquoteCommands removes the quotes that answers have gained since lastUnquoted.
func unquoteCommands(answer string) string { return quotedText.ReplaceAllString(answer, "$1$2$3$4") }
