package checks

import (
	"html"
	"regexp"
	"strings"
	"testing"
)

// The picture in docs/scripting.md must match the current text of the "glance" session. To regenerate it:
//
//	parking demo glance --verbose --record docs/glance.svg
func TestPictureMatchesSession(t *testing.T) {
	t.Parallel()
	picture := html.UnescapeString(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(readRepoFile(t, "docs/glance.svg"), ""))
	for line := range strings.Lines(readRepoFile(t, "scripts/glance.park")) {
		step := strings.TrimPrefix(strings.TrimRight(line, "\n"), "# ")
		if step == "" || step[0] == ' ' { // indented lines are expected output, which the picture may omit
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
