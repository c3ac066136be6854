package session

import "regexp"

// A rewording is a phrase that a later version of parking has replaced in its answers. Users keep sessions that expect
// the old phrase, and these sessions must still succeed.
type rewording struct {
	release   string         // the commit of the last release with the old phrase
	newPhrase *regexp.Regexp // matches the phrase that the next release has instead
	oldPhrase string         // the old phrase; $1 stands for the text that the first parentheses in newPhrase match
}

// rewordings lists the latest releases first.
//
// If you change the words of an answer, add a row with the latest release. For example, if "99 of 100 spaces free"
// becomes "free spaces: 99 of 100", and the latest release is 1d11378, add this row at the top:
//
//	{"1d11378", regexp.MustCompile(`free spaces: (\d+) of (\d+)`), "$1 of $2 spaces free"},
//
// Copy all names and numbers with parentheses and $1, so that a session with a wrong number still fails. The row also
// counts for earlier releases, because earlierAnswers goes back from release to release. TestOldSessions in the package
// scripts finds missing rows.
var rewordings = []rewording{
	// answers of the command verdict
	{"314b13b6", regexp.MustCompile(`, as far as the histories show`), ""},
	{"314b13b6", regexp.MustCompile(`(gates \d[\d, ]*) and( \d+ ran on)`), "$1$2"}, // expectations ignore the commas
	{"314b13b6", regexp.MustCompile(`ran on up to \d+ nodes`), "ran on two nodes"},
	{"314b13b6", regexp.MustCompile(`(ran on (?:two nodes|no node) for) up to`), "$1"},
	{"314b13b6", regexp.MustCompile(`(\d m?s) in \d+ periods`), "$1"},
	{"314b13b6", regexp.MustCompile(`(ran on no node for [\d.]+ m?s after \S+) left`), "$1 died"},
	{"314b13b6", regexp.MustCompile(`no gate has run`), "each gate always ran on one node"},
	{"314b13b6", regexp.MustCompile(`and no gate let one in`), "and no gate was used"},
	{"314b13b6", regexp.MustCompile(`the nodes have \d+ changes? by load`), "no node has acknowledged a change"},
	{"314b13b6", regexp.MustCompile(` and \d+ changes? by load`), ""},
	{"314b13b6", regexp.MustCompile(`(\d+ of \d+ spaces? taken) now`), "at most $1"},
	{"314b13b6", regexp.MustCompile(`(\d+ vehicles in \d+ spaces?) now`), "up to $1"},
	{"314b13b6", regexp.MustCompile(`(lost +open +)(the history)`), "${1}no node has acknowledged a change; $2"},
	{"314b13b6", regexp.MustCompile(`(resurrected +open +)(the history)`), "${1}no vehicle has left the lot; $2"},
	{"314b13b6", regexp.MustCompile(`(gates +open +)(the history)`), "${1}each gate always ran on one node; $2"},
	{"314b13b6", regexp.MustCompile(`(order +)open`), "${1}one"},
	{"314b13b6", regexp.MustCompile(`(judged by the histories of) (?:no live node)?(.*); no history from`), "$1 $2"},

	// refusals of the command load
	{"314b13b6", regexp.MustCompile(`(has a wrong value|has format version \S+|ends too early) in line \d+`), "$1"},
	{"314b13b6", regexp.MustCompile(`has an error in line \d+( at |: the field )`), "has an error$1"},
	{"314b13b6", regexp.MustCompile(`; remove the last comma of the list`), ""},
	{"314b13b6", regexp.MustCompile(`is not a saved lot: line \d+ lacks "format":"parking lot"`), "is not a saved lot, which save " +
		"writes; for a list of vehicles, write a track_entry command for each vehicle into a file, and type source FILE"},
	{"314b13b6", regexp.MustCompile(`which cannot load so large a file`), "which does not know load"},
	// The row cannot bring back the incarnations in a long version vector. They are random, so no session expects them.
	{"314b13b6", regexp.MustCompile(`(?: and \d+ more nodes?)? \(\d+ replicas; --format json lists each\)`), ""},

	// refusals of the ledger raft; DIR stands for a path, which differs in each run of a session
	{"314b13b6", regexp.MustCompile(`there are two lots, and nobody has changed this one; ` +
		`if \S+ does not join that of (\S+) by itself, (quit .*)`),
		"there are two lots; $1 keeps the older one; $2 to join that lot"},
	{"314b13b6", regexp.MustCompile(`there are two lots; `), "the network was cut while the nodes started, so there are two lots; "},
	{"314b13b6", regexp.MustCompile(`and start it again with another --data to join`), "move DIR away, and start it again to join"},
	{"314b13b6", regexp.MustCompile(`found each other late or have another --data`), "found each other late"},
	{"314b13b6", regexp.MustCompile(`must agree until a change of the voters is complete`), "must agree"},
	{"314b13b6", regexp.MustCompile(`start .* again with the --data of this lot; .* the copy of (\S+), .* can load it`),
		"read --stale shows the copy of $1, and save FILE keeps it; the others can open a new lot after $1 quits and you move DIR away"},
	{"314b13b6", regexp.MustCompile(`(?m)must agree; it cannot reach (\S+(?: or \S+)*)$`),
		"must agree; it waits for $1 to come back with the same --data"},
	{"314b13b6", regexp.MustCompile(`has no answer from a leader, and changes nothing`), "sees too few nodes, and changes nothing"},
	{"314b13b6", regexp.MustCompile(`in time, because (?:a sync hangs|the disk of) [^;]*;`), "in time, but some nodes may have it;"},

	{"1d11378", regexp.MustCompile(`, (?:since|beginning during) `), ", during "},
	{"1d11378", regexp.MustCompile(`; (?:same on(?: [^\s,]+)+, )?(?:differs on|no answer from)((?: [^\s,;]+)+)`),
		"; another digest, or no answer, on$1"},

	// answers of the command read
	{"1d11378", regexp.MustCompile(`(   same on(?: \S+)+)(?:   (?:differs on|no answer from)(?: \S+)+)+`), "$1"},
	{"1d11378", regexp.MustCompile(`(?:   (?:differs on|no answer from)(?: \S+)+)+`), "   same on no other node"},

	{"e425a28", regexp.MustCompile(`(\d), for all nodes`), "$1, everywhere"},
	{"e425a28", regexp.MustCompile(`is not there; members lists the nodes`), "is not there; members lists who is"},
	{"e425a28", regexp.MustCompile(`; read shows whether it was done`), "; read tells whether it was done"},
	{"e425a28", regexp.MustCompile(`; read shows the lot`), "; read tells what there is"},

	// answers of the command verdict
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
	{"e425a28", regexp.MustCompile(`gates? \d[-\d, ]* ran on no node for ([\d.]+ m?s)`), "no owner for $1 at most"},
	{"e425a28", regexp.MustCompile(`nodes refused or admitted (1) vehicle, correctly by what each node knew`),
		"$1 decision justified by what the node could know"},
	{"e425a28", regexp.MustCompile(`nodes refused or admitted (\d+) vehicles, correctly by what each node knew`),
		"$1 decisions justified by what the node could know"},
	{"e425a28", regexp.MustCompile(`no vehicle was refused as present, absent or full, and no gate was used`),
		"nothing was refused, and no gate let anything in"},
}

// earlierAnswers returns an answer as each earlier release has worded it, the latest release first.
func earlierAnswers(answer string) (all []string) {
	for i, r := range rewordings {
		answer = r.newPhrase.ReplaceAllString(answer, r.oldPhrase)
		if i+1 == len(rewordings) || rewordings[i+1].release != r.release {
			all = append(all, answer)
		}
	}
	return all
}
