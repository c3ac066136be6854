package session

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// A comment with subjectPrefix sets Script.Subject and Script.Hidden. One with hidePrefix sets only Script.Hidden.
const (
	subjectPrefix = "<!-- subject:"
	hidePrefix    = "<!-- hide:"
)

// subjects says what the live page leaves out for each subject. The page itself knows what it adds: see static/subjects.
var subjects = map[string]string{
	"replicas":          "digests gates members",
	"gossip":            "digests gates members",
	"anti-entropy":      "gates members",
	"dots":              "digests gates members",
	"failure detection": "digests gates",
	"gates":             "digests members",
	"consensus":         "digests gates members",
}

// hideable lists what the live page can leave out. With takeovers, it draws the gates, but no headline reports them.
var hideable = []string{"digests", "gates", "takeovers", "members"}

// wordsOf returns the words of a comment that begins with a mark, in lower case.
func wordsOf(comment, mark string) []string {
	list, _, _ := strings.Cut(strings.TrimPrefix(comment, mark), commentEnd)
	return strings.Fields(strings.ToLower(list))
}

// parseSubject reads a comment with subjectPrefix. After an error, the script is unchanged.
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

// parseHidden reads a comment with hidePrefix.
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
