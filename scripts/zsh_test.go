package scripts_test

import (
	"path/filepath"
	"regexp"
	"testing"
)

// An interactive zsh passes a trailing comment on as arguments. parking ignores them, but other programs don't.
func TestCommandsInDocsHaveNoComments(t *testing.T) {
	commented := regexp.MustCompile(`(?m)^ {4,}(go|curl|kind|minikube|helm|docker|kubectl|\.ci/\S+|scripts/\S+) (.* )?# .*`)
	for _, pattern := range []string{"../*.md", "../docs/*.md", "../docs/course/*.md", "*/*.md", "../cmd/*/*.md"} {
		pages, _ := filepath.Glob(pattern)
		for _, page := range pages {
			for _, line := range commented.FindAllString(readFile(t, ".", page), -1) {
				t.Errorf("%s: move the comment out of the command:\n%s", page, line)
			}
		}
	}
}
