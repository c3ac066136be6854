package verdict

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// A Level is the severity of a finding. Checks and reports take the level of their worst finding.
type Level string

// The levels, in increasing severity.
const (
	Kept         Level = "kept"         // nothing to report
	Allowed      Level = "allowed"      // an anomaly that the ledger doesn't promise to prevent
	Inconclusive Level = "inconclusive" // not enough evidence to decide
	Broken       Level = "broken"       // a violated promise
)

func (l Level) severity() int { return slices.Index([]Level{Kept, Allowed, Inconclusive, Broken}, l) }

// Values of [Check.Word] for a passing check. They must not change: they appear in JSON, and "parking demo --update"
// compares them.
const (
	wordYes     = "yes"
	wordNone    = "none"
	wordKept    = "kept"
	wordFair    = "fair"
	wordOne     = "one"
	wordOneEach = "one each"
)

// A Report is the result of [Judge].
type Report struct {
	Ledger    string
	Outcome   Level // never Allowed, which counts as Kept
	Reached   []string
	Dead      []string // one node name per exited process whose history was found
	Unreached []string
	NoHistory []string // nodes in Reached that supplied no history
	Checks    []Check
	Figures   Figures

	// Began is when the lot's first process started. The report says nothing about earlier lots.
	Began time.Time
	// MayBeOlder is true if some history is missing, so that the lot may have begun before Began.
	MayBeOlder bool
	// HasSeveralLots is true if the histories span several Raft logs. Began then refers to the first.
	HasSeveralLots bool
}

// A Check is the result of checking one promise.
type Check struct {
	Name     string // converged, lost, resurrected, capacity, gates, refusals or order
	Word     string // short status, such as "kept" or "open"
	Text     string // one-line summary; the live page cuts it at the first ";"
	Findings []Finding

	count int // calls to add, including those beyond maxFindings
}

// A Finding is a violation, a permitted anomaly, or a gap in the evidence.
type Finding struct {
	Level  Level
	Text   string
	Events []HistoryEvent // supporting evidence, truncated to maxEvents
}

// A HistoryEvent is a history record formatted for display.
type HistoryEvent struct {
	At   time.Time
	Node string
	Text string
}

const (
	maxFindings = 20 // per check and level
	maxEvents   = 6  // per finding
)

func (c *Check) hasRoomFor(l Level) bool {
	count := 0
	for _, f := range c.Findings {
		if f.Level == l {
			count++
		}
	}
	return count < maxFindings
}

// add counts a finding, and keeps it if its level has room.
func (c *Check) add(l Level, events []HistoryEvent, format string, args ...any) {
	c.count++
	if !c.hasRoomFor(l) {
		return
	}
	events = events[:min(len(events), maxEvents)]
	c.Findings = append(c.Findings, Finding{Level: l, Text: fmt.Sprintf(format, args...), Events: events})
}

// worstFinding returns the first finding of the highest level. It panics if there are none.
func (c Check) worstFinding() Finding {
	return slices.MaxFunc(c.Findings, func(a, b Finding) int { return a.Level.severity() - b.Level.severity() })
}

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

// shortDigest abbreviates a digest the way other commands do.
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

// pluralize returns "1 entry" or "2 entries".
func pluralize(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %s", n, strings.Replace(noun+"s", "ys", "ies", 1))
}

// pluralizeAll returns "1 entry" or "all 2 entries".
func pluralizeAll(n int, noun string) string {
	if n < 2 {
		return pluralize(n, noun)
	}
	return "all " + pluralize(n, noun)
}

func joinClauses(a, b string) string {
	if a == "" || b == "" {
		return a + b
	}
	return a + "; " + b
}

// joinNames lists up to six names, to fit on one line.
func joinNames(names []string) string {
	if more := len(names) - 6; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:6], " "), more)
	}
	return strings.Join(names, " ")
}
