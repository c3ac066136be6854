package repl

import (
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"parking/lot"
)

func TestLongAnswersAreShortened(t *testing.T) {
	const line = "ABC 123  1  larry\n"
	short, long := strings.Repeat(line, 10), strings.Repeat(line, maxPageAnswer/10)
	if got := truncateAnswer(short); got != short {
		t.Errorf("a short answer becomes %q", got)
	}
	got := strings.SplitAfter(truncateAnswer(long), "\n")
	last := len(got) - 2
	if len(got) < maxPageAnswer/len(line) || got[last-1] != line || !strings.HasPrefix(got[last], "... the rest") {
		t.Errorf("a long answer has %d lines and ends with %q", len(got), got[last-1:])
	}
}

// A page's command may come from another machine, so the node must not let it name a cookie file, however it is spelled.
func TestPageCannotNameCookieFile(t *testing.T) {
	for _, form := range []string{
		"cookie VERB /secret", "cookie VERB secret", "COOKIE VERB /secret", `"cookie" 'VERB' "/secret"`, `cookie \VERB /secret`,
		" cookie\u00a0VERB,\t/secret; # comment", "coo\u00adkie \u200bVERB /secret", "cookie “VERB” “/secret”",
		`cookie(:VERB, "/secret")`, "cookie (VERB, /secret)", "Parking.Lot.cookie(VERB, /secret)",
		"larry> cookie VERB /secret", "iex(1)> cookie VERB /secret",
	} {
		for _, verb := range cookieVerbs {
			typed := strings.Replace(form, "VERB", verb, 1)
			session := new(echo)

			answer, code := ExecForPage(session.Exec, nil)(t.Context(), typed)

			if want := "a page can't name a file"; code != lot.Refused || !strings.HasPrefix(answer, want) {
				t.Errorf("typing %q on a page: got %q with code %q, want the refusal %q", typed, answer, code, want)
			}
			if len(session.lines) > 0 {
				t.Errorf("typing %q on a page: the node ran %q, want nothing", typed, session.lines)
			}
		}
	}
	for _, typed := range []string{"cookie", "cookie rotate", "cookie accept # /secret"} {
		if answer, code := ExecForPage(new(echo).Exec, nil)(t.Context(), typed); code != "" {
			t.Errorf("typing %q on a page: got %q with code %q, want success", typed, answer, code)
		}
	}
}

// No command on a page may read or write a file, or reveal whether one exists.
func TestPageTouchesNoFile(t *testing.T) {
	dir := t.TempDir()
	before := map[string]string{"a.json": fileWith(otherVehicle), "a.txt": "track_entry A 1\n"}
	writeFiles(t, dir, before)
	forms := []string{"cookie rotate", "cookie accept", "watch cookie rotate", "watch save"}
	for _, c := range commands {
		if strings.Contains(c.Args, "FILE") {
			forms = append(forms, c.Name)
		}
	}
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry")
		exec := ExecForPage(larry.Exec, nil)

		for _, form := range forms {
			run := func(file string) string {
				path := filepath.Join(dir, file)
				answer, code := exec(t.Context(), form+" "+path)
				if code == "" {
					t.Errorf("typing \"%s %s\" on a page: got %q, want a refusal", form, path, answer)
				}
				return strings.ReplaceAll(answer, file, "missing")
			}
			want := run("missing")
			for file := range before {
				if got := run(file); got != want {
					t.Errorf("typing %q with the file %s on a page: got %q, want %q as for a missing file", form, file, got, want)
				}
			}
		}

		if taken := larry.node.Spaces().Taken; taken != 0 {
			t.Errorf("after the page's commands, the lot has %d vehicles, want none", taken)
		}
		if after := readFiles(t, dir); !maps.Equal(after, before) {
			t.Errorf("after the page's commands: got the files %q, want %q", after, before)
		}
	})
}
