package session

import (
	"cmp"
	"strings"
	"testing"

	"github.com/jedib0t/go-pretty/v6/text"
)

// describeSlides flattens a script's text and commands, with a | wherever playback waits.
func describeSlides(s *Script) string {
	var parts []string
	for _, c := range s.Scenes() {
		if q := cmp.Or(c.Prediction, c.Result); q != nil {
			parts = append(parts, map[bool]string{true: q.Text, false: q.Result}[c.Prediction != nil])
		}
		parts = append(parts, c.Title, c.Prose, c.Explanation, text.StripEscape(c.Command))
		if c.Waits() {
			if c.Then != "" {
				parts = append(parts, "("+strings.ReplaceAll(strings.TrimSpace(c.Then), "\n", ", ")+")")
			}
			parts = append(parts, "|"+c.NextHeading)
		}
	}
	return strings.Join(strings.Fields(strings.Join(parts, " ")), " ")
}

func TestTalkInSlides(t *testing.T) {
	script, err := Parse("x.park", strings.NewReader("\n# Title\n\n# One,\n# two.\n\n# Three.\nstart a\na> await members 1\na> read\n\n"+
		"# Four.\n# raft: Five.\na> await converged\n\n# raft: Six.\n\n# Seven.\nstart b\n"))
	if err != nil {
		t.Fatal(err)
	}
	for ledger, want := range map[string]string{
		"crdt": "Title start a await members 1 One, two. | Three. read | Four. await converged | Seven. start b |",
		"raft": "Title start a await members 1 One, two. | Three. read | Five. await converged | Six. | Seven. start b |",
	} {
		if got := describeSlides(script.InSlides(ledger)); got != want {
			t.Errorf("with %s, the slides are\n%s, want\n%s", ledger, got, want)
		}
	}
}

// A lesson's opening "start" step must be moved to just after the title, so that the first slide has nodes to show. A
// prediction question must get its own slide even without choices.
func TestLessonInSlides(t *testing.T) {
	l, err := parseLesson("01.md", []byte("# 1. Title\n\nOne.\n\nTwo:\n\n- three\n\n> **Predict.** Four?\n\n```parking\n# Five.\nstart a\na> read\n```\n\n"+
		"> **Result.** Six.\n\n## Seven\n\nEight.\n\n```parking\n# Nine.\na> spaces\n```\n\nTen.\n"))
	if err != nil {
		t.Fatal(err)
	}
	const want = "1. Title start a One. | Two: - three | Four? | Five. read | Six. |Seven ## Seven Eight. Nine. spaces | Ten. |"
	if got := describeSlides(l.InSlides("crdt")); got != want {
		t.Errorf("the slides are\n%s, want\n%s", got, want)
	}
}

func TestStepsFollowPrediction(t *testing.T) {
	l, err := parseLesson("01.md", []byte("# 1. Title\n\n> **Predict.** One?\n\n"+
		"```parking\nstart a\na> heal\na> await converged\na> read\n```\n\n> **Result.** Two.\n\n```parking\na> spaces\n```\n"))
	if err != nil {
		t.Fatal(err)
	}
	const want = "1. Title start a One? (a> heal, a> read) | heal await converged read Two. spaces |"
	if got := describeSlides(l.InSlides("crdt")); got != want {
		t.Errorf("the slides are\n%s, want\n%s", got, want)
	}
}

// In a lesson, one key press must play all the steps up to the next text. In a talk, each step must wait for its own
// press, except "await" and the opening "start".
func TestStepsOfLessonPlayTogether(t *testing.T) {
	const steps = "start a b\na> heal\na> await converged\n\nkill b\na> read\n# One.\na> await members 1\na> gates\na> spaces\n"
	l, err := parseLesson("01.md", []byte("# 1. Title\n\n```parking\n"+steps+"```\n\nTwo.\n\n```parking\na> status\n```\n"))
	if err != nil {
		t.Fatal(err)
	}
	want := "1. Title start a b heal (kill b, a> read) | await converged kill b read " +
		"One. await members 1 gates (a> spaces) | spaces Two. status |"
	if got := describeSlides(l.InSlides("crdt")); got != want {
		t.Errorf("the slides of the lesson are\n%s, want\n%s", got, want)
	}
	talk, err := Parse("x.park", strings.NewReader("# Title\n"+steps))
	if err != nil {
		t.Fatal(err)
	}
	want = "Title start a b heal | await converged kill b | read | One. await members 1 gates | spaces |"
	if got := describeSlides(talk.InSlides("crdt")); got != want {
		t.Errorf("the slides of the talk are\n%s, want\n%s", got, want)
	}
}
