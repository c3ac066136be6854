package verdict

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// A Level says how serious a finding is. A check and a whole report have the level of their worst finding.
type Level string

// The levels, from the least to the most serious one.
const (
	Kept         Level = "kept"         // there is no finding
	Allowed      Level = "allowed"      // the ledger has not promised to prevent this
	Inconclusive Level = "inconclusive" // the evidence does not show whether the ledger has kept the promise
	Broken       Level = "broken"       // the ledger has broken the promise
)

// severity returns a number that is higher for more serious levels.
func (l Level) severity() int { return slices.Index([]Level{Kept, Allowed, Inconclusive, Broken}, l) }

// These are the values of [Check.Word] for a check without findings. They appear in JSON, and "parking demo --update"
// compares them, so they must never change.
const (
	wordYes     = "yes"
	wordNone    = "none"
	wordKept    = "kept"
	wordFair    = "fair"
	wordOne     = "one"
	wordOneEach = "one each"
)

// A Report is the result of Judge: whether the ledger has kept its promises, and why.
type Report struct {
	Ledger    string
	Outcome   Level // never Allowed: if all findings are allowed, the outcome is Kept
	Reached   []string
	Dead      []string // the node names of all dead processes whose history was found
	Unreached []string
	NoHistory []string // the nodes in Reached whose history is missing
	Checks    []Check
	Figures   Figures
}

// Figures describe what users experienced in a session. With them, users can compare ledgers that make different
// promises.
type Figures struct {
	Accepted  int           // the vehicles that users let in or out
	Refused   int           // the requests that nodes refused, so that nothing changed
	Unknown   int           // the requests without an answer
	Over      int           // the number of vehicles without a space, at the worst moment
	TwoOwners time.Duration // the total time in which at least one gate ran on two nodes
	NoOwner   time.Duration // the total time in which at least one gate ran on no node
	P50, P99  time.Duration // how long users waited for an answer
}

// A Check is the result for one promise of the ledger.
type Check struct {
	Name     string // converged, lost, resurrected, capacity, gates, refusals or order
	Word     string // the result in one word
	Text     string // the result in one line; the live page shows the part before the first ";"
	Findings []Finding

	count int // the number of findings, including those that the method add left out
}

// A Finding is one violation of a promise, or one event that users may not expect.
type Finding struct {
	Level  Level
	Text   string
	Events []HistoryEvent // the events that led to the finding, at most maxEvents
}

// A HistoryEvent describes one event from a history for users.
type HistoryEvent struct {
	At   time.Time
	Node string
	Text string
}

const (
	maxFindings = 20 // limits the findings of each level in one check
	maxEvents   = 6  // limits the events of one finding
)

// hasRoomFor reports whether the method add would keep a finding of this level.
func (c *Check) hasRoomFor(l Level) bool {
	count := 0
	for _, f := range c.Findings {
		if f.Level == l {
			count++
		}
	}
	return count < maxFindings
}

// add adds a finding, unless there are maxFindings of this level already.
func (c *Check) add(l Level, events []HistoryEvent, format string, args ...any) {
	c.count++
	if !c.hasRoomFor(l) {
		return
	}
	events = events[:min(len(events), maxEvents)]
	c.Findings = append(c.Findings, Finding{Level: l, Text: fmt.Sprintf(format, args...), Events: events})
}

// worstFinding returns the first of the most severe findings. There must be at least one finding.
func (c Check) worstFinding() Finding {
	return slices.MaxFunc(c.Findings, func(a, b Finding) int { return a.Level.severity() - b.Level.severity() })
}

// summary returns the most severe finding, and says how many others there are. There must be at least one finding.
func (c Check) summary() string {
	if c.count == 1 {
		return c.worstFinding().Text
	}
	return fmt.Sprintf("%s; and %d more", c.worstFinding().Text, c.count-1)
}

// Worst returns the level of the most severe finding, or Kept if there is none.
func (c Check) Worst() Level {
	if len(c.Findings) == 0 {
		return Kept
	}
	return c.worstFinding().Level
}

// outcome returns the level of the most severe finding of all checks. If this level is Allowed, outcome returns Kept,
// because the ledger has broken no promise.
func outcome(checks []Check) Level {
	worst := Allowed
	for _, c := range checks {
		if c.Worst().severity() > worst.severity() {
			worst = c.Worst()
		}
	}
	if worst == Allowed {
		return Kept
	}
	return worst
}

// shortDigest returns the first eight digits of a digest, formatted as in the output of other commands.
func shortDigest(digest string) string {
	if len(digest) < 8 {
		return digest
	}
	return digest[:4] + " " + digest[4:8]
}

func formatDuration(d time.Duration) string {
	switch {
	case d < time.Millisecond:
		return "less than 1 ms"
	case d < 100*time.Millisecond:
		return fmt.Sprintf("%d ms", d.Milliseconds())
	case d < 10*time.Second:
		return fmt.Sprintf("%.2g s", d.Seconds())
	}
	return fmt.Sprintf("%.0f s", d.Seconds())
}

func formatTime(t time.Time) string { return t.Local().Format("15:04:05") }

// pluralize returns a number with a noun: "1 entry", "2 entries".
func pluralize(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %s", n, strings.Replace(noun+"s", "ys", "ies", 1))
}

// pluralizeAll returns a number with a noun, and "all" before a larger number: "1 entry", "all 2 entries".
func pluralizeAll(n int, noun string) string {
	if n < 2 {
		return pluralize(n, noun)
	}
	return "all " + pluralize(n, noun)
}

// joinClauses joins two parts of a line, either of which may be empty.
func joinClauses(a, b string) string {
	if a == "" || b == "" {
		return a + b
	}
	return a + "; " + b
}

// joinNames returns the names in one text. It includes at most six of them, so that the text fits on a line.
func joinNames(names []string) string {
	if more := len(names) - 6; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:6], " "), more)
	}
	return strings.Join(names, " ")
}
