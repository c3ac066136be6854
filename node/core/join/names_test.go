package join

import (
	"strings"
	"testing"
	"time"

	"parking/node/member"
)

func TestChoiceOfName(t *testing.T) {
	for what, c := range map[string]struct{ running, local, remote, stored, want string }{
		"nobody":                         {want: "larry"},
		"a lot":                          {stored: "moe bob harry", want: "harry"},
		"a lot with a number":            {stored: "node-3 node-12", want: "node-12"},
		"a lot with a given name":        {stored: "bob", want: "larry"},
		"the lot of a running node":      {running: "larry gary", stored: "gary", want: "harry"},
		"one computer":                   {running: "moe", local: "moe harry", want: "larry"},
		"an ended member here":           {running: "larry", remote: "larry", local: "harry", want: "harry"},
		"a silent member here":           {running: "larry harry", remote: "larry", local: "harry", want: "gary"},
		"an ended member elsewhere":      {running: "larry", remote: "larry gary", want: "harry"},
		"a lot before an ended member":   {remote: "larry moe", local: "gary", stored: "moe", want: "moe"},
		"two lots, one member here":      {remote: "larry", local: "harry", stored: "gary harry", want: "harry"},
		"two lots, one member elsewhere": {remote: "larry gary", stored: "gary harry", want: "harry"},
	} {
		u := nameUse{strings.Fields(c.running), strings.Fields(c.local), strings.Fields(c.remote), strings.Fields(c.stored)}
		if got := u.choose(); got != c.want {
			t.Errorf("%s: the name is %s, want %s", what, got, c.want)
		}
	}
}

func TestSuggestedName(t *testing.T) {
	inLab(t, func(l *lab) {
		larry := l.start("larry", 1, nil) // never joins, so it doesn't redial harry and find it gone
		l.set(func() {
			larry.list(
				member.Member{Name: "gary", Addr: "10.0.0.2:7000", Incarnation: 2, Status: member.Left},
				member.Member{Name: "harry", Addr: addr(3), Incarnation: 3, Status: member.Failed},
				member.Member{Name: "curly", Addr: addr(4), Incarnation: 4, Status: member.Left},
			)
		})
		l.sleep(time.Millisecond)
		l.want("the suggestion", SuggestName(larry.View, nil), "curly")
		l.want("with a lot", SuggestName(larry.View, []string{"shemp"}), "shemp")
	})
}
