package session

import (
	"strings"
	"testing"
)

// <!-- subject: TOPIC --> must hide the parts of the live page that TOPIC doesn't need. A lesson can list the parts in
// <!-- hide: ... --> instead. Outside a lesson, an unknown topic is an ordinary comment.
func TestSubjects(t *testing.T) {
	const steps = "\n\n```parking\nstart larry\n```\n"
	for comment, want := range map[string][2]string{
		"<!-- subject: consensus -->":            {"consensus", "digests gates members"},
		"<!-- subject:  Failure\r\nDetection-->": {"failure detection", "digests gates"},
	} {
		l, err := parseLesson("01.md", []byte(comment+steps))
		if got := [2]string{l.Subject, l.Hidden}; err != nil || got != want {
			t.Errorf("a lesson with %q has %q, %v; want %q", comment, got, err, want)
		}
		if s, err := Parse("talk.md", strings.NewReader(comment+steps)); err != nil || [2]string{s.Subject, s.Hidden} != want {
			t.Errorf("a page with %q is %+v, %v; want %q", comment, s, err, want)
		}
	}
	if l, err := parseLesson("01.md", []byte("<!-- hide: takeovers members -->"+steps)); err != nil || l.Hidden != "takeovers members" {
		t.Errorf("the lesson hides %q, %v", l.Hidden, err)
	}
	if s, err := Parse("talk.md", strings.NewReader("<!-- subject: my first talk -->"+steps)); err != nil || s.Subject != "" {
		t.Errorf("a page with an ordinary comment is %+v, %v", s, err)
	}
}
