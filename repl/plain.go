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
	"parking/repl/spelling"
)

// sentinels lists the errors with a package prefix that can end up in a user-facing message.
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

// Plain formats err for the user as one printable line without package prefixes. It strips them only from known
// sentinels, because user input can look the same: "session: no such file" may be about a file called session.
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
