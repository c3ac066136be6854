package checks

import (
	"regexp"
	"testing"
)

// Indented commands in the docs must not end in a "# comment", because an interactive zsh treats the comment as extra
// arguments. Commands that start with "parking" are exempt, since it ignores those arguments.
func TestCommandsInDocsHaveNoComments(t *testing.T) {
	commented := regexp.MustCompile(`(?m)^ {4,}(go|curl|kind|minikube|helm|docker|kubectl|\.ci/\S+|scripts/\S+) (.* )?# .*`)
	for _, page := range glob(t, repoRoot, "*.md", "docs/*.md", "docs/*/*.md", "scripts/*/*.md", "scripts/tools/*/*.md", "cmd/*/*.md") {
		for _, line := range commented.FindAllString(readRepoFile(t, page), -1) {
			t.Errorf("%s: move the comment out of the command:\n%s", page, line)
		}
	}
}
