package repl

import (
	"regexp"
	"strings"

	"parking/gates"
	"parking/lot/crdt"
	"parking/node/cookie"
	"parking/node/core/credential"
	"parking/node/core/peer"
	"parking/node/member"
	"parking/repl/internal/spelling"
)

// sentinels lists the errors that begin with the name of their package, and can reach people.
var sentinels = []error{
	ErrGone, ErrLeaving,
	gates.ErrElsewhere, gates.ErrBusy, gates.ErrCrashed, gates.ErrUnreached,
	crdt.ErrMalformed, crdt.ErrNewer, crdt.ErrInvalid,
	cookie.ErrInvalid, cookie.ErrFile,
	credential.ErrCookie, credential.ErrCluster, credential.ErrName, credential.ErrRejected, credential.ErrIdentity, credential.ErrReplaced,
	peer.ErrDial, peer.ErrTooLarge,
	member.ErrPortTaken,
}

// colonBreak matches a colon at the end of a line, and the indent of the next line.
var colonBreak = regexp.MustCompile(`:\n *`)

// Plain returns the text of an error as one printable line, without the package names of sentinel errors. It looks for their
// whole texts, because a name alone may be the user's: in "session: no such file", session is the name of a file.
func Plain(err error) string { return plainText(err.Error()) }

func plainText(text string) string {
	for _, s := range sentinels {
		_, words, _ := strings.Cut(s.Error(), ": ")
		text = strings.ReplaceAll(text, s.Error(), words)
	}
	text = colonBreak.ReplaceAllString(text, ": ")
	text = strings.ReplaceAll(text, "\n", "; ")
	return spelling.Printable(text)
}
