package checks

import (
	"html"
	"regexp"
	"strings"
	"testing"
)

// The picture in docs/scripting.md shows the current text of the session "glance". This command draws it again:
//
//	parking demo glance --verbose --record docs/glance.svg
func TestPictureMatchesSession(t *testing.T) {
	t.Parallel()
	picture := html.UnescapeString(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(readRepoFile(t, "docs/glance.svg"), ""))
	for line := range strings.Lines(readRepoFile(t, "scripts/glance.park")) {
		step := strings.TrimPrefix(strings.TrimRight(line, "\n"), "# ")
		if step == "" || step[0] == ' ' { // the picture need not show expected answers
			continue
		}
		var found bool
		if _, picture, found = strings.Cut(picture, step+"\n"); !found {
			t.Fatalf("the picture lacks %q, or shows it in another place", step)
		}
	}
	if !strings.Contains(picture, ", ok\n") {
		t.Error("the session in the picture has failed")
	}
	if !strings.Contains(readRepoFile(t, "docs/scripting.md"), "(glance.svg)") {
		t.Error("docs/scripting.md does not show the picture")
	}
}
