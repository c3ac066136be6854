package session

import (
	"regexp"
	"slices"
	"strings"

	"parking/lot/phrase"
	"parking/repl"
)

// This file knows which parts of an answer differ from run to run, however patiently the session waits. --update writes
// ... for them. TestUpdatedSessionsPlay in scripts/e2e tries each command.

// A runState is what the steps so far have done. It decides whether some values repeat. The zero runState precedes the first step.
type runState struct {
	typed        map[string]bool // the words of all commands; they repeat, even if a plate looks like a time
	hasConverged bool            // await converged has succeeded, and nothing has changed since
	gatesMoved   bool            // a gate may have moved
	hadFault     bool            // a fault may have kept nodes from hearing each other
}

var (
	// readOnlySteps and gatePreservingSteps are names of steps. Any other step may do both.
	readOnlySteps       = strings.Fields("await read spaces gates members status diff why spread faults verdict story save help history time")
	gatePreservingSteps = strings.Fields("start track_entry track_exit load cookie clock ui clear events")
)

// addStep records a step before it is played.
func (st *runState) addStep(s Step) {
	if st.typed == nil {
		st.typed = make(map[string]bool)
	}
	for _, word := range bareWords(strings.Join(s.Args, " ")) {
		st.typed[word] = true
	}
	if slices.Contains(readOnlySteps, s.Name) {
		return
	}
	passesGate := s.Name == "gate" && (slices.Contains(s.Args, "enter") || slices.Contains(s.Args, "exit"))
	setsOther := s.Name == "set" && !slices.Contains(s.Args, "gates")
	keepsGates := slices.Contains(gatePreservingSteps, s.Name) || passesGate || setsOther
	st.hasConverged = false
	if !keepsGates {
		st.gatesMoved = true
	}
	if slices.Contains([]string{"partition", "isolate", "link", "pause", "source"}, s.Name) {
		st.hadFault = true
	}
}

// addCommand records the outcome of a command.
func (st *runState) addCommand(text string, succeeded bool) {
	line := repl.Parse(text)
	if succeeded && line.Name() == "await" && slices.Index(line.Args, "converged") == 0 {
		st.hasConverged = true
	}
}

// A mask replaces the varying parts of a row. An empty row is no expectation: some runs lack the whole row.
type mask struct {
	pattern     *regexp.Regexp
	replacement string
	applies     func(*runState) bool // nil: always
}

// newMask takes a regular expression in which CLOCK_TIME, DURATION and DIGEST stand for such values.
func newMask(pattern, replacement string) mask {
	pattern = strings.NewReplacer(
		"CLOCK_TIME", `(?:\d{4}-\d\d-\d\d )?\d\d:\d\d:\d\d(?:\.\d{3}(?:\+\d+)?)?`,
		"DURATION", `(?:up to |less than )?[\d.e+]+ m?s\b(?: in \d+ periods)?`,
		"DIGEST", `[0-9a-f]{4} [0-9a-f]{4}`,
	).Replace(pattern)
	return mask{pattern: regexp.MustCompile(pattern), replacement: replacement}
}

func (m mask) onlyIf(applies func(*runState) bool) mask {
	m.applies = applies
	return m
}

func notConverged(st *runState) bool { return !st.hasConverged }
func gatesMoved(st *runState) bool   { return st.gatesMoved }
func hadFault(st *runState) bool     { return st.hadFault }

// masks go by the form of a row and not by the command, because source and watch print the answers of other commands.
// Each names enough of the row around a value to tell the value from a plate.
var masks = []mask{
	newMask(`^(took|ok +after) [\d.hmsµn]+(?:;|$)`, "$1 ..."),

	// read, faults and diff
	newMask(`^(\w+ on \S+ +digest DIGEST) .*no answer from .*?( +\d+ of \d+ taken)`, "$1$2"),
	newMask(`^(\w+ on \S+ +digest DIGEST) +(?:same|same vehicles|differs) on .*?( +\d+ of \d+ taken)`, "$1$2").onlyIf(notConverged),
	newMask(`^(\w+ on \S+ +digest|same: digest) DIGEST`, "$1 ..."),
	newMask(`^digest DIGEST here( +)DIGEST`, "digest ... here$1..."),
	newMask(`( taken.* as of) [\d.]+ s ago$`, "$1 ... s ago"),
	newMask(`(\S   +)CLOCK_TIME  \d[\ddhms]+(  |$)`, "$1...$2"),
	newMask(`^ (?:and \d+ changes? to the owners and counters|Both nodes have all changes by now).*`, ""),

	// why and spread; a sequence number also counts the claims and the counters of gates
	newMask(`^( [a-z0-9-]+)/[0-9a-f]{4} +\d+ +(?:CLOCK_TIME|-)( +(?:own|served|log) )`, "$1/...   ...$2"),
	newMask(`^( [a-z0-9-]+)/[0-9a-f]{4} +\d+ +(?:CLOCK_TIME|-) +\S+`, "$1/...   ..."),
	newMask(`((?:supersedes|superseded by|,) [a-z0-9-]+)/[0-9a-f]{4} \d+\b`, "$1/... ..."),
	newMask(`(/\.\.\. \.\.\.)[,;]`, "$1"),
	newMask(`( nodes?) +\d+ hops? +\d+ messages?$`, "$1   ..."),
	newMask(`^( \S+ +(?:own|served) +0 +\S+ +)\d+$`, "$1..."),
	newMask(`^( \S+ +)(?:event|pull|state|answer) +[\d-]+ +\S+ +\d+$`, "$1..."),

	// status, members and gates
	newMask(`^( (?:process|queue|up|leader|term|commit) {3,})\S+(?: changes?)?$`, "$1..."),
	newMask(`^( digest {3,})DIGEST$`, "$1..."),
	newMask(`^( lag {3,})\d+ changes?$`, "$1...").onlyIf(notConverged),
	newMask(`^( (?:version|voters) {3,})\S+(?: \S+)*$`, "$1..."),
	newMask(`^ (?:learners|problem|warning|not ready) {3,}\S+(?: \S+)*$`, ""),
	newMask(`(:\d+ +failed)(?: \(.*\))?`, "$1"),
	newMask(`^( \d+ +\S.* (?:running|split|orphaned) +)\d+( +\d+ +\d+)$`, "$1...$2").onlyIf(hadFault),

	// verdict; a hand-over leaves a gap only if it takes some milliseconds
	newMask(`^( gates +split +)gates? [-\d, and]+ (ran on [^;]*? nodes for) DURATION.*`, "$1... $2 ..."),
	newMask(`^( gates +)(?:gap|one each) .*`, "$1...").onlyIf(gatesMoved),
	newMask(`^( gates +)gap .*`, "$1..."),
	newMask(`(in \d+ spaces? for) DURATION(?: \(CLOCK_TIME-CLOCK_TIME\))?(?:, (?:since|beginning during|during)( [^,]*).*)?`, "$1 ...$2"),
	newMask(`(have different states: digest) .*`, "$1 ..."), // the digests decide the order of the nodes
	newMask(`^(?:   gates, \w+: |     CLOCK_TIME  | "verdict --details" shows the events behind).*`, ""),

	// errors
	newMask(`( takes?|, for) DURATION`, "$1 ..."),
	newMask(`(this starts it in a terminal).*`, "$1 ..."),
}

// varyingWord matches the words that vary wherever they stand: times, dates, incarnations, fingerprints, addresses, and
// paths in the directory of the run.
var varyingWord = regexp.MustCompile(`^(?:\d\d:\d\d:\d\d(?:\.\d+)?|\d{4}-\d\d-\d\d|(?:[a-z0-9-]+/)?[0-9a-f]{16}(?:=\d+)?|` +
	`(?:[\d.]{7,}|\[[0-9a-f:]+\]):\d+|http://\S+|\S*/parking-[0-9A-Z]+(?:/\S*)?)$`)

// A story waits for what its nodes happened to know, and comments on their timing. Only these of its lines repeat.
var (
	storyTitle   = regexp.MustCompile("^" + phrase.StoryTitle)
	storyCommand = regexp.MustCompile(`^(?:! )?\S+> (?:track_e|gate \d+ e|set )`)
)

// maskRows returns the rows of an answer, with ... for what varies.
func (st *runState) maskRows(text string) []string {
	rows := strings.Split(text, "\n")
	isStory := false
	for i, row := range rows {
		switch {
		case storyTitle.MatchString(row):
			rows[i] = "A session of ..."
			isStory = true
		case isStory && !storyCommand.MatchString(row):
			rows[i] = ""
		default:
			rows[i] = st.maskRow(row)
		}
	}
	return rows
}

func (st *runState) maskRow(row string) string {
	for _, m := range masks {
		if m.applies == nil || m.applies(st) {
			row = m.pattern.ReplaceAllString(row, m.replacement)
		}
	}
	return oneWord.ReplaceAllStringFunc(row, func(w string) string {
		if bare := strings.Trim(w, punctuation); varyingWord.MatchString(bare) && !st.typed[bare] {
			return anyWords
		}
		return w
	})
}
