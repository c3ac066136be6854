package session

import (
	"regexp"
	"slices"
	"strings"

	"parking/lot/phrase"
	"parking/repl"
)

// Some parts of an answer are nondeterministic no matter what the session awaits. This file masks them with ... so that
// --update writes expectations that pass again. TestUpdatedSessionsPlay in cmd/internal/e2e covers each command.

// A runState summarizes the steps played so far, because some values are deterministic only under certain conditions.
// The zero value is ready to use.
type runState struct {
	typed        map[string]bool // arguments seen so far, so that a plate that looks like a time isn't masked
	hasConverged bool            // "await converged" succeeded, with only read-only steps since
	gatesMoved   bool            // a gate may have changed owners
	hadFault     bool            // a fault may have disrupted communication
}

var (
	// readOnlySteps leave a converged cluster converged.
	readOnlySteps = strings.Fields("await read spaces gates members status diff why spread faults verdict story save help history time")
	// gatePreservingSteps may change the lot but move no gates. addStep handles "gate" and "set" by their arguments.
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

// A mask rewrites the nondeterministic parts of a row. An empty replacement drops a row that only some runs print.
type mask struct {
	pattern     *regexp.Regexp
	replacement string
	applies     func(*runState) bool // nil means always
}

// newMask compiles pattern after expanding the macros CLOCK_TIME, DURATION and DIGEST.
func newMask(pattern, replacement string) mask {
	pattern = strings.NewReplacer(
		"CLOCK_TIME", `(?:\d{4}-\d\d-\d\d )?\d\d:\d\d:\d\d(?:\.\d{3}(?:\+\d+)?)?`,
		"DURATION", `(?:a total of )?(?:up to |less than )?[\d.e+]+ m?s\b(?: in \d+ periods)?`,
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

// masks are applied in order. They go by a row's shape rather than the command, because "source" and "watch" print other
// commands' answers. Each pattern needs enough context to avoid matching a plate.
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

	// why and spread; sequence numbers vary because gate claims and counters use them too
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

	// verdict; whether a handover leaves a gap depends on how long it takes
	newMask(`^( gates +split +)gates? [-\d, and]+ (ran on [^;]*? nodes for) DURATION.*`, "$1... $2 ..."),
	newMask(`^( gates +)(?:gap|one each) .*`, "$1...").onlyIf(gatesMoved),
	newMask(`^( gates +)gap .*`, "$1..."),
	newMask(`(in \d+ spaces? for) DURATION(?: \(CLOCK_TIME-CLOCK_TIME\))?(?:, (?:since|(?:beginning )?(?:during|while))( [^,]*).*)?`,
		"$1 ...$2"),
	newMask(`(have different states: digest) .*`, "$1 ..."), // even the order of the nodes depends on the digests
	newMask(`^(?:   gates, \w+: |     CLOCK_TIME  | "verdict --details" shows the events behind).*`, ""),

	// errors
	newMask(`( takes?|, for) DURATION`, "$1 ..."),
	newMask(`(this starts it in a terminal).*`, "$1 ..."),
}

// varyingWord matches words that are nondeterministic in any context: times, dates, incarnations, fingerprints,
// addresses, and paths in the run's temporary directory.
var varyingWord = regexp.MustCompile(`^(?:\d\d:\d\d:\d\d(?:\.\d+)?|\d{4}-\d\d-\d\d|(?:[a-z0-9-]+/)?[0-9a-f]{16}(?:=\d+)?|` +
	`(?:[\d.]{7,}|\[[0-9a-f:]+\]):\d+|http://\S+|\S*/parking-[0-9A-Z]+(?:/\S*)?)$`)

// In the output of "story", the awaits and comments depend on timing. Only these lines are reproducible.
var (
	storyTitle   = regexp.MustCompile("^" + phrase.StoryTitle)
	storyCommand = regexp.MustCompile(`^(?:! )?\S+> (?:track_e|gate \d+ e|set )`)
)

// maskRows splits an answer into masked rows. Dropped rows become "", so that indexes still line up with the original.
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
