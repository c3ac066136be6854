package session

import (
	"strings"
	"testing"
)

// Release 0.5.0 didn't put quotes around commands in its messages. unquoteCommands must remove those quotes, written
// here as « and », and no others.
func TestUnquoteCommands(t *testing.T) {
	now := strings.NewReplacer("«", `"`, "»", `"`)
	old := strings.NewReplacer("«", "", "»", "")
	for _, answer := range []string{
		`ABC is not in the lot; «read» lists the vehicles`,
		`«quit» works only at gary's own prompt; from here, «gary> kill-node» ends it`,
		`«set ack» is only for --ledger crdt`,
		`«read» has no option --all; its options are --limit N and --stale`,
		`unknown effect dup3; did you mean «dup»?`,
		`did you mean «parking --sname NAME» in another terminal?`,
		`unclosed quote "; close it, as in "ABC 123"`,
		`«read» takes one plate; quote a plate that has blanks, as in "ABC 123"`,

		// Quotes around user input must stay, even if it looks like a command.
		`«pause» takes a duration such as 5s, not "read"`,
		`unknown condition "gates x"; did you mean «gates»?`,
		`"read" is not in the lot; «read» lists the vehicles`,
		`a "read" b is not in the lot; «read» lists the vehicles`,
		`this node has no record of "read"; «read» lists the vehicles`,
		` "A"?   1   larry`,
		`"parking lot.json" is empty; «load» reads only files that «save» has written`,
		`"load" is a directory; name a file that «save» has written`,
		`"story" has an error in line 1: the field "format" must be "parking lot"`,
		`"story" is not a saved lot: line 1 lacks "format":"parking lot"`,
		`cannot read the lot in "save": no such file or directory`,
		`a story cannot repeat the fault "partition larry | gary", because`,
	} {
		if got, want := unquoteCommands(now.Replace(answer)), old.Replace(answer); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}
