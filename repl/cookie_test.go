package repl

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"parking/lot"
	"parking/node/cookie"
	"parking/node/nodetest/machine"
)

var fingerprints = regexp.MustCompile(`[0-9a-f]{16}`)

func TestCookieShowsAndRotatesWithoutTheSecret(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry, gary := l.start("larry"), l.start("gary")
		larry.mustExec("await members 2")
		next := filepath.Join(t.TempDir(), "next")
		if err := os.WriteFile(next, []byte("brand new\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		before, after := machine.Keys().Fingerprint(), ""
		if keys, err := cookie.Derive("brand new"); err == nil {
			after = keys.Fingerprint()
		}
		checkEqual(t, "cookie", larry.mustExec("cookie"), "cookie "+before+"   from its configuration\n")
		checkEqual(t, "cookie", larry.json().mustExec("cookie"), `{"fingerprint":"`+before+`","accepted":["`+before+`"],"staged":"","former":"","source":"its configuration","rotating":""}`+"\n")
		for line, want := range map[string]string{
			"cookie rotate":                "no node can write a new cookie to its cookie file",
			"cookie rotat":                 `did you mean "rotate"?`,
			"cookie show":                  `there are "cookie", "cookie rotate [FILE]" and "cookie accept [FILE]"`,
			"cookie rotate " + next + "x":  "no such file",
			"cookie rotate " + next + " x": "too many arguments",
			"cookie accept":                "give one: cookie accept FILE",
		} {
			_, _, err := larry.exec(line)
			if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
				t.Errorf("%s: %v, want %s", line, err, want)
			}
		}
		// The argument may be the cookie itself, typed by mistake.
		err := larry.shell("").Exec(t.Context(), "cookie rotate limozeen")
		if err == nil || !strings.Contains(err.Error(), "give its whole path") || strings.Contains(err.Error(), "limozeen") {
			t.Errorf("rotating to a relative file that doesn't exist: got %v, want advice that doesn't repeat its name", err)
		}
		checkEqual(t, "rotate", strings.Join(strings.Fields(larry.mustExec("cookie rotate "+next)), " "),
			"ok the cookie "+after+" is in use, and "+before+" is refused"+
				" NODE STATE NEXT START gary rotated its next start needs the new cookie"+
				" larry rotated its next start needs the new cookie")
		checkEqual(t, "cookie", gary.mustExec("cookie"), "cookie "+after+"   from its configuration\n")
		gary.mustFail("cookie rotate "+next, lot.Refused, "that is the cookie in use already; give another one")
		if err := os.WriteFile(next, []byte("newer still\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		answer := gary.json().mustExec("cookie rotate " + next)
		checkEqual(t, "rotate", fingerprints.ReplaceAllString(answer, "F"), `{"ok":true,"from":"F","to":"F","nodes":[`+
			`{"node":"gary","state":"rotated","kept":false,"source":"its configuration","todo":"its next start needs the new cookie"},`+
			`{"node":"larry","state":"rotated","kept":false,"source":"its configuration","todo":"its next start needs the new cookie"}]}`+"\n")
		if strings.Contains(answer, "newer still") {
			t.Error("the secret is in the answer")
		}
	})
}

// An invisible character in a cookie file changes the cookie. "cookie rotate" and "cookie accept" must keep the
// character, but warn about it.
func TestCookieWarnsOfInvisibleCharacters(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry")
		next := filepath.Join(t.TempDir(), "next")
		for _, tt := range []struct{ line, text, want string }{
			{"cookie rotate ", "\ufefflimozeen\n", "begins with a byte-order mark"},
			{"cookie accept ", "limozeen \n", "ends with a blank"},
			{"cookie rotate ", "limozeen\n", ""},
		} {
			if err := os.WriteFile(next, []byte(tt.text), 0o600); err != nil {
				t.Fatal(err)
			}
			_, remarks, err := larry.exec(tt.line + next)
			want := "warning: the cookie in " + next + " " + tt.want
			switch {
			case err != nil:
				t.Errorf("running %q on a file containing %q: unexpected error: %v; remarks: %q", tt.line+next, tt.text, err, remarks)
			case tt.want == "" && remarks != "":
				t.Errorf("running %q on a file containing %q: got remarks %q, want none", tt.line+next, tt.text, remarks)
			case tt.want != "" && !strings.HasPrefix(remarks, want):
				t.Errorf("running %q on a file containing %q: got remarks %q, want prefix %q", tt.line+next, tt.text, remarks, want)
			}
			keys, err := cookie.Derive(tt.text)
			if err != nil {
				t.Fatal(err)
			}
			if got := larry.mustExec("cookie"); !strings.Contains(got, keys.Fingerprint()) {
				t.Errorf("%q: %s, want %s", tt.text, got, keys.Fingerprint())
			}
		}
	})
}
