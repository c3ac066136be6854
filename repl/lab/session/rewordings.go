package session

import (
	"encoding/json"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/tidwall/gjson"

	"parking/lot"
)

// A rewording is a phrase that a later version of parking has replaced in its answers. Users keep sessions that expect
// the old phrase, and these sessions must still succeed.
type rewording struct {
	release   string         // the commit of the last release with the old phrase
	newPhrase *regexp.Regexp // matches the phrase that the next release has instead
	oldPhrase string         // the old phrase; $1 stands for the text that the first parentheses in newPhrase match
}

// rewordings lists the latest releases first.
//
// If you change the words of an answer, add a row with the latest release. For example, if "ok   99 of 100 spaces free"
// becomes "ok   free spaces: 99 of 100", and the latest release is 1d11378, add this row at the top:
//
//	{"1d11378", regexp.MustCompile(`(?m)^ok +free spaces: (\d+) of (\d+)`), "ok $1 of $2 spaces free"},
//
// The old phrase must be true whenever the new one is. So a row changes no number, name, outcome or cause, and adds none.
// Where the old phrase needs a value that the answer lacks, write ..., which only ... in an expectation matches. A row must
// not match inside a plate: anchor it, or let it have more than 16 characters. If an old answer was false, it gets no row.
//
// A row also counts for earlier releases, because earlierAnswers goes back from release to release. TestOldSessions in
// scripts/e2e finds missing rows, and TestFalseExpectationsFail in repl/lab/tab finds rows that change facts.
var rewordings = []rewording{
	// advice about a stopped process
	{"813d7b5c", regexp.MustCompile(`run "kill -CONT (\d+)" to resume the process or "kill -9 \d+" to kill it`),
		"resume or kill process $1"},

	// "events on" printed its note even with --verbose
	{"813d7b5c", regexp.MustCompile(`(?m)^ok +events on`), "note: a session shows events only with parking demo --verbose\n$0"},

	// await's help and usage errors
	{"813d7b5c", regexp.MustCompile(`converged, converged N nodes,`), "converged,"},
	{"813d7b5c", regexp.MustCompile(`; to count nodes, type "await converged \d+ nodes?"`), ""},

	// advice at the end of refusals of the ledger raft, for sessions that compare a whole field
	{"379ca7ea", regexp.MustCompile(`; (?:restarting [^;]+ does not help|a voter that ran without --data)[^;]+; ` +
		`start every node with --data to prevent that`), ""},
	{"379ca7ea", regexp.MustCompile(`; if a missing voter had --data, start it with the same --data`), ""},
	{"379ca7ea", regexp.MustCompile(`; to keep this lot instead, start [^;]+ again with the --data of this lot`), ""},
	{"379ca7ea", regexp.MustCompile(`, and type status at the others if this lasts`), ""},

	// refusals
	{"0d3585b9", regexp.MustCompile(` \(with the same --cookie, if any\)`), ""},
	{"0d3585b9", regexp.MustCompile(`, but only (\d+) of (\d+) other nodes have confirmed it \(ack \d+\)`),
		", and $1 of the $2 other nodes that ack $2 asks for said that they have it"},
	{"0d3585b9", regexp.MustCompile(`is busy, and the request timed out`), "did not come to it in time"},
	{"0d3585b9", regexp.MustCompile(`a round trip takes ([\d.]+ s), and the limit is ([\d.]+ s)`),
		"a message and its answer take $1, and not $2 at most"},
	{"0d3585b9", regexp.MustCompile(`(is out of range: .*) must be much smaller`), "$1 is much smaller"},
	{"0d3585b9", regexp.MustCompile(`is not a link; write larry>gary for one direction, or larry<>gary for both`),
		"is no link; it is larry>gary one way, larry<>gary both"},
	{"0d3585b9", regexp.MustCompile(`is given twice; give each effect once`), "stands there twice; give each effect once"},
	{"0d3585b9", regexp.MustCompile(`a pause must be longer than 0s`), "a pause of 0s is none"},
	{"0d3585b9", regexp.MustCompile(`it is not a regular file`), "it is no regular file"},
	{"0d3585b9", regexp.MustCompile(`is outside a string; put each string in plain double quotes`),
		`stands outside a text; put each text between two "`},
	{"0d3585b9", regexp.MustCompile(`is leaving, and takes no gate`), "is leaving itself"},
	{"0d3585b9", regexp.MustCompile(`lacks changes that (gate \d+) has recorded (on \S+); try again`), "has not got what $1 admitted $2"},
	{"0d3585b9", regexp.MustCompile(`does not know this request; give`), "does not know that order; give"},

	// reasons in the answer of the command status
	{"0d3585b9", regexp.MustCompile(`a rotation has replaced its cookie`), "its cookie was rotated away"},
	{"0d3585b9", regexp.MustCompile(`no answer from the nodes that it should join`), "nobody answers of those that it was to join"},
	{"0d3585b9", regexp.MustCompile(`another node has its name`), "its name is another's"},
	{"0d3585b9", regexp.MustCompile(`has lost the address (\S+), at which other nodes reach this one; restart the node`),
		"has no address $1 any more, by which the others know this node; restart it"},

	// answers of the commands diff and cookie rotate
	{"0d3585b9", regexp.MustCompile(`there is no connection to ([a-z0-9-]+)`), "$1 is not there to be spoken to"},
	{"0d3585b9", regexp.MustCompile(`this node lacks too many changes of (\S+) to list them; type await converged first`),
		"$1 has too much that is not here to be compared; await converged"},
	{"0d3585b9", regexp.MustCompile(`to the owners and counters of gates`), "to who runs the gates and what passed them"},
	{"0d3585b9", regexp.MustCompile(`back far enough, so diff has compared the two lots, and omits vehicles that came and left again`),
		"back to all of it: what is in the lots was compared, and what came and went since is left out"},
	{"0d3585b9", regexp.MustCompile(`it switches by itself if it has received .* start it with the new cookie`), "it follows by itself, " +
		"if it had the cookie before it went and is back within ten minutes; " +
		"else cookie accept FILE at its prompt, or start it with the new one"},
	{"0d3585b9", regexp.MustCompile(`Both nodes have all changes by now`), "It is on its way just now: all changes are on both"},
	{"0d3585b9", regexp.MustCompile(`is in quotation marks`), "stands in quotation marks"},
	{"0d3585b9", regexp.MustCompile(`has neither the old nor the new cookie, so it stays unchanged`),
		"holds a third cookie, which is left there"},
	{"0d3585b9", regexp.MustCompile(`before its next start, put the new cookie into the source of the mount (.*?), such as a Secret`),
		"put the new cookie where $1 is mounted from before its next start, as into the Kubernetes Secret"},
	{"0d3585b9", regexp.MustCompile(`the change of the cookie timed out, because the node is busy; try again`),
		"it did not come to the rotation in time"},
	{"0d3585b9", regexp.MustCompile(`does not know this step of a rotation`), "does not know that step of a rotation"},
	{"0d3585b9", regexp.MustCompile(`the older version of parking on ([^;]+) cannot take it`),
		"$1 cannot take such a cookie, being of an older version of parking"},
	{"0d3585b9", regexp.MustCompile(`the older version of parking on ([^;]+ cannot rotate the cookie)`),
		"$1, being of an older version of parking"},

	// answers of the command read; the digest of such a node differs
	{"b7a98d17", regexp.MustCompile(`(digest \S+ \S+ .*differs on(?: \S+)+)   same vehicles on`), "$1"},
	{"b7a98d17", regexp.MustCompile(`(digest \S+ \S+ .*)  same vehicles on`), "$1  differs on"},

	// answers of the command verdict
	{"314b13b6", regexp.MustCompile(`, as far as the histories show(; the (?:history|histories|plates) )`), "$1"},
	{"314b13b6", regexp.MustCompile(`(gates \d[\d, ]*) and( \d+ ran on)`), "$1$2"}, // expectations ignore the commas
	{"314b13b6", regexp.MustCompile(`( for (?:up to )?[\d.]+ m?s) in \d+ periods`), "$1"},

	// refusals of the command load
	{"314b13b6", regexp.MustCompile(`(has a wrong value|has format version \S+|ends too early) in line \d+`), "$1"},
	{"314b13b6", regexp.MustCompile(`has an error in line \d+( at |: the field )`), "has an error$1"},
	{"314b13b6", regexp.MustCompile(`; remove the last comma of the list`), ""},
	{"314b13b6", regexp.MustCompile(`is not a saved lot: line \d+ lacks "format":"parking lot"`), "is not a saved lot, which save " +
		"writes; for a list of vehicles, write a track_entry command for each vehicle into a file, and type source FILE"},

	// refusals of the ledger raft
	{"314b13b6", regexp.MustCompile(`there are two lots, and nobody has changed this one; ` +
		`if \S+ does not join that of \S+ by itself, (quit .*)`), "there are two lots; $1 to join that lot"},
	{"314b13b6", regexp.MustCompile(`and start it again with another --data to join`), "move ... away, and start it again to join"},
	{"314b13b6", regexp.MustCompile(`must agree until a change of the voters is complete`), "must agree"},
	{"314b13b6", regexp.MustCompile(`start .* again with the --data of this lot; .* the copy of (\S+), .* can load it`),
		"read --stale shows the copy of $1, and save FILE keeps it; the others can open a new lot after $1 quits and you move ... away"},
	// Only with this advice, too few voters answer. With any other, the node sees enough of them.
	{"314b13b6", regexp.MustCompile(`has no answer from a leader(, and changes nothing: [^;]*; it has never met)`), "sees too few nodes$1"},
	{"314b13b6", regexp.MustCompile(`in time, because (?:a sync hangs|the disk of) [^;]*;`), "in time, but some nodes may have it;"},

	// Only a part of this time was during the fault.
	{"1d11378", regexp.MustCompile(`((?:nodes?|spaces?) for) (?:up to )?[\d.]+ (m?s), (?:since|beginning during) `), "$1 ... $2, during "},
	{"1d11378", regexp.MustCompile(`(: converged); (?:same on(?: [^\s,]+)+, )?(?:differs on|no answer from)((?: [^\s,;]+)+)`),
		"$1; another digest, or no answer, on$2"},

	// answers of the command read; a node that has not answered may have the same lot
	{"1d11378", regexp.MustCompile(`(digest \S+ \S+   same on(?: \S+)+)(?:   (?:differs on|no answer from)(?: \S+)+)+`), "$1"},
	{"1d11378", regexp.MustCompile(`(digest \S+ \S+)   differs on(?: \S+)+(   \d+ of )`), "$1   same on no other node$2"},

	{"e425a28", regexp.MustCompile(`((?:spaces|gates) \d+), for all nodes`), "$1, everywhere"},
	{"e425a28", regexp.MustCompile(`is not there; members lists the nodes`), "is not there; members lists who is"},
	{"e425a28", regexp.MustCompile(`; read shows whether it was done`), "; read tells whether it was done"},
	{"e425a28", regexp.MustCompile(`; read shows the lot`), "; read tells what there is"},

	// answers of the command verdict; its check of refusals has always meant only those as present, absent or full
	{"e425a28", regexp.MustCompile(`no vehicle was refused as present, absent or full(, and no gate )`), "nothing was refused$1"},
	{"e425a28", regexp.MustCompile(`, and no gate (?:was used|let one in)`), ", and no gate let anything in"},
	{"e425a28", regexp.MustCompile(`(?s)^kept: no promise of \w+ was broken\n(.*)`), "${1}kept: judged by the histories of"},
	{"e425a28", regexp.MustCompile(`(\d+ of \d+) nodes in the same state`), "$1, digest"},
	{"e425a28", regexp.MustCompile(`no node has acknowledged a change`), "0 acknowledged changes accounted for"},
	{"e425a28", regexp.MustCompile(`the nodes have (?:all )?(\d+ acknowledged changes?)`), "$1 accounted for"},
	{"e425a28", regexp.MustCompile(`no vehicle has left the lot`), "0 exits stand"},
	{"e425a28", regexp.MustCompile(`(1 exit), and no vehicle came back without a new entry`), "$1 stands"},
	{"e425a28", regexp.MustCompile(`(\d+ exits), and no vehicle came back without a new entry`), "$1 stand"},
	{"e425a28", regexp.MustCompile(`at most (\d+) of (\d+) spaces? taken`), "$1 of $2 at most"},
	{"e425a28", regexp.MustCompile(`up to (\d+) vehicles? in (\d+) spaces? for`), "$1 of $2 at most,"},
	{"e425a28", regexp.MustCompile(`each gate always ran on one node`), "each had one owner throughout"},
	{"e425a28", regexp.MustCompile(`(gates? \d[-\d, ]*) ran on two nodes for`), "$1 had two owners for"},
	{"e425a28", regexp.MustCompile(`gates? \d[-\d, ]* ran on no node for (?:up to )?([\d.]+ m?s)`), "no owner for $1 at most"},
	{"e425a28", regexp.MustCompile(`nodes refused or admitted (1) vehicle, correctly by what each node knew`),
		"$1 decision justified by what the node could know"},
	{"e425a28", regexp.MustCompile(`nodes refused or admitted (\d+) vehicles, correctly by what each node knew`),
		"$1 decisions justified by what the node could know"},
}

// diskOnlyAdvice matches advice that only nodes with a disk gave up to release 379ca7ea. It can't be a row, because an
// answer doesn't show whether its node has a disk.
var diskOnlyAdvice = regexp.MustCompile(`; it waits for [^;]+ to come back with the same --data`)

// earlierAnswers returns an answer as each earlier release has worded it, the latest release first: once for a node with
// a disk, and once for a node without. The result has the same length for every answer.
func earlierAnswers(answer string) (all []string) {
	for _, text := range []string{answer, diskOnlyAdvice.ReplaceAllString(answer, "")} {
		for i, r := range rewordings {
			text = r.newPhrase.ReplaceAllString(text, r.oldPhrase)
			if i+1 == len(rewordings) || rewordings[i+1].release != r.release {
				all = append(all, text)
			}
		}
	}
	return all
}

// meetsInOldWords reports whether the answer meets all expectations in the words of one earlier release. The rows apply
// to the text, and to every sentence in the JSON document.
func (a answer) meetsInOldWords(expected []expectation) bool {
	for i, text := range earlierAnswers(a.text) {
		document := stringOrDots.ReplaceAllStringFunc(a.document, func(quoted string) string {
			value := gjson.Parse(quoted).Str
			if utf8.RuneCountInString(value) <= lot.MaxPlate || !strings.Contains(value, " ") { // not a sentence
				return quoted
			}
			old, _ := json.Marshal(earlierAnswers(value)[i]) // never fails for a string
			return string(old)
		})
		if _, err := (answer{text: text, document: document}).check(expected); err == nil {
			return true
		}
	}
	return false
}
