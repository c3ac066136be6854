package session

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Directives in Markdown. "subject" sets both Script.Subject and Script.Hidden; "hide" sets only the latter.
// "moment" sets Scene.Moment for the next paragraph.
const (
	subjectPrefix = "<!-- subject:"
	hidePrefix    = "<!-- hide:"
	momentPrefix  = "<!-- moment:"
)

// subjects maps each subject to what the live page hides for it. For what it adds, see cmd/internal/page/static/subjects.
var subjects = map[string]string{
	"replicas":          "digests gates members",
	"gossip":            "digests gates members",
	"anti-entropy":      "gates members",
	"dots":              "digests gates members",
	"failure detection": "digests gates",
	"gates":             "digests members",
	"consensus":         "digests gates members",
}

// hideable lists the valid words in Script.Hidden. Hiding takeovers keeps the gates but drops their headlines.
var hideable = []string{"digests", "gates", "takeovers", "members"}

// moments lists the past events that a lesson's slide can show.
var moments = []string{"election", "repair"}

// wordsOf returns a directive's arguments in lower case.
func wordsOf(comment, mark string) []string {
	list, _, _ := strings.Cut(strings.TrimPrefix(comment, mark), commentEnd)
	return strings.Fields(strings.ToLower(list))
}

// parseSubject applies a subject directive. It leaves s unchanged on error.
func (s *Script) parseSubject(comment string) error {
	subject := strings.Join(wordsOf(comment, subjectPrefix), " ")
	hidden, isKnown := subjects[subject]
	if !isKnown {
		return fmt.Errorf("unknown subject %q; choose from %s", subject,
			strings.Join(slices.Sorted(maps.Keys(subjects)), ", "))
	}
	s.Subject = subject
	s.Hidden = hidden
	return nil
}

// parseMoment returns the event that a moment directive names.
func parseMoment(comment string) (string, error) {
	moment := strings.Join(wordsOf(comment, momentPrefix), " ")
	if !slices.Contains(moments, moment) {
		return "", fmt.Errorf("unknown moment %q; choose from %s", moment, strings.Join(moments, ", "))
	}
	return moment, nil
}

// parseHidden applies a hide directive.
func (s *Script) parseHidden(comment string) error {
	words := wordsOf(comment, hidePrefix)
	for _, word := range words {
		if !slices.Contains(hideable, word) {
			return fmt.Errorf("the live page can't hide %q; choose from %s", word, strings.Join(hideable, ", "))
		}
	}
	s.Hidden = strings.Join(words, " ")
	return nil
}
