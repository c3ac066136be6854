package session

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"parking/node/lab/testkit"
)

// checkAnswer returns nil if text meets the expectations, either as it is or as an earlier release worded it.
func checkAnswer(t *testing.T, text string, expected ...string) error {
	t.Helper()
	var all []expectation
	for i, wanted := range expected {
		e, err := newExpectation(i+1, wanted, splitWords(wanted))
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, e)
	}
	_, err := answer{text: text}.check(all)
	if err != nil && (answer{text: text}).matchesOldWording(all) {
		return nil
	}
	return err
}

func wordingOf(version, answer string) string {
	return earlierAnswers(answer)[slices.IndexFunc(releases(), func(r *release) bool { return r.version == version })]
}

// An expectation in an earlier release's wording must still match, but only with the right names and numbers.
func TestWordsOfEarlierReleases(t *testing.T) {
	for _, c := range []struct{ answer, expected, wrong string }{
		{"unknown: it is recorded on harry, but only 1 of 2 other nodes have confirmed it (ack 2); read shows the lot",
			"and 1 of the 2 other nodes that ack 2 asks for said that they have it; read tells", "and 0 of the 2 other nodes"},
		{`unknown command learn; it belongs in a shell, so type "quit" first or use another terminal`,
			`unknown command learn; did you mean "clear"?`, `unknown command learn; "help" lists the commands`},
		{`unknown command go; it belongs in a shell, so type "quit" first or use another terminal`,
			`unknown command go; "help" lists the commands`, `unknown command parking; "help" lists the commands`},
		{"raft allows this, because a node that is cut off or paused cannot know that another node runs its gate.",
			"raft allows this, because a paused node cannot know that another node", "crdt allows this, because a paused node"},
		{`error: "x" has an error in line 1: invalid character '\n' in string; nothing was loaded`,
			"in string literal; nothing was loaded", "in numeric literal"},
		{"error: \"x\" has an error in line 1: invalid escape sequence `\\q` in string; nothing was loaded",
			"invalid character 'q' in string escape code;", "invalid character 'x'"},
		{"error: \"x\" has an error in line 1: invalid escape sequence `\\u12x4` in string; nothing was loaded",
			`invalid character 'x' in \u hexadecimal character escape;`, "invalid character '4'"},
		{"gate 2 is busy, and the request timed out; try again", "gate 2 did not come to it in time; try", "gate 1 did not come"},
		{"is too slow: a round trip takes 1.2 s, and the limit is 0.5 s", "its answer take 1.2 s, and not 0.5 s at most", "take 0.5 s"},
		{"99999 is out of range: the number of spaces must be much smaller", "spaces is much smaller", "gates is much smaller"},
		{"drop is given twice; give each effect once", "drop stands there twice; give", "cut stands there twice"},
		{"a pause must be longer than 0s; without a duration", "a pause of 0s is none; without", "a pause of 1s is none"},
		{"cannot be compared: there is no connection to moe; members", "moe is not there to be spoken to; members", "joe is not there"},
		{"this node lacks too many changes of moe to list them; type await converged first", "moe has too much that is not here", "joe has"},
		{" and 4 changes to the owners and counters of gates, only here", "4 changes to who runs the gates", "3 changes to who runs"},
		{"lost   open   the nodes have 1 acknowledged change, as far as the histories show; the history of gary is incomplete",
			"1 acknowledged change; the history of gary", "1 acknowledged change; the history of larry"},
		{"gates   split   gates 1, 2 and 4 ran on two nodes for 5 s in 2 periods, during isolate gary, and at other times",
			"gates 1 2 4 ran on two nodes for 5 s, during isolate gary", "gates 1 2 ran on two nodes"},
		{"gates   gap   gates 1, 2 and 4 ran on no node for up to 8 ms in 2 periods after gary died",
			"gap no owner for 8 ms at most after gary died", "after larry died"},
		{"refusals   none   no vehicle was refused as present, absent or full, and no gate let one in",
			"no gate let anything in", "no gate was used"},
		{"lost   none   the nodes have 1 acknowledged change and 3 changes by load",
			"1 acknowledged change accounted for", "3 acknowledged changes"},
		{`error: "x" has an error in line 3 at B 2: gate 0`, "has an error at B 2: gate 0", "has an error at B 3"},
		{`error: "x" has format version 2 in line 1, and this program`, "has format version 2, and this", "has format version 3"},
		{`error: "x" has an error in line 4: invalid character ']'; remove the last comma of the list; nothing was loaded`,
			"in line 4: invalid character ']'; nothing was loaded", "in line 3"},
		{`error: "x" is not a saved lot: line 1 lacks "format":"parking lot"; nothing was loaded`,
			"x is not a saved lot, which save writes", "y is not a saved lot, which save writes"},
		{"error: there are two lots; gary keeps the older one; quit moe, and start it again with another --data to join that lot, but first keep",
			"gary keeps the older one; quit moe, move ... away, and start it again to join", "the network was cut"},
		{"error: there are two lots, and nobody has changed this one; if moe does not join that of gary by itself, quit moe, and start it again",
			"there are two lots; quit moe, and start it again to join that lot", "gary keeps the older one"},
		{"error: this lot cannot go on, because gary ended, and 2 of 2 voters must agree; start gary again with the --data of this lot; " +
			"if those directories are lost, save FILE keeps the copy of larry, and nodes with another --data can load it",
			"2 of 2 voters must agree; read --stale shows the copy of larry", "read --stale shows the copy of gary"},
		{"error: gary has no answer from a leader, and changes nothing: 2 of 3 voters must agree; it has never met 2 of them",
			"gary sees too few nodes, and changes nothing: 2 of 3", "gary sees too few nodes, and changes nothing: 3 of 5"},
		{"capacity   over   up to 2 vehicles in 1 space for 0.43 s, since partition larry | gary",
			"2 vehicles in 1 space for ... during partition larry | gary", "3 vehicles in 1 space for ... during partition larry | gary"},
		{"gates   split   gate 1 ran on two nodes for 31 s, beginning during isolate gary", "two nodes for ... s, during isolate gary", "31 s, during isolate gary"},
		{"error: not within 2s: converged; differs on gary", "converged; another digest, or no answer, on gary", "another digest, or no answer, on harry"},
		{"error: not within 2s: converged; same on harry, no answer from gary moe", "another digest, or no answer, on gary moe", "no answer, on harry"},
		{"crdt on larry   digest 1a2b 3c4d   same on gary   differs on harry   no answer from moe joe   1 of 100 taken",
			"same on gary 1 of 100 taken", "same on gary harry 1 of 100 taken"},
		{"crdt on larry   digest 1a2b 3c4d   differs on harry moe   1 of 100 taken",
			"same on no other node 1 of 100 taken", "same on no other node 2 of 100 taken"},
		{"crdt on larry   digest 1a2b 3c4d   same on gary   same vehicles on harry   1 of 100 taken",
			"same on gary differs on harry 1 of 100 taken", "differs on gary"},
		{"crdt on larry   digest 1a2b 3c4d   differs on gary   same vehicles on harry   1 of 100 taken",
			"differs on gary harry 1 of 100 taken", "same on harry"},
		{"ok   spaces 120, for all nodes", "ok spaces 120, everywhere", "ok spaces 12, everywhere"},
		{"error: harry is not there; members lists the nodes", "harry is not there; members lists who is", "gary is not there; members lists who is"},
		{"error: unknown: gate 1 on larry was asked and has not answered; read shows whether it was done",
			"has not answered; read tells whether it was done", "has answered; read tells whether it was done"},
		{"error: unknown: it is recorded on harry; read shows the lot", "recorded on harry; read tells what there is", "recorded on gary; read tells what there is"},
		{"converged   yes   3 of 3 nodes in the same state", "converged yes 3 of 3, digest ...", "converged yes 2 of 3, digest ..."},
		{"lost   none   no node has acknowledged a change", "0 acknowledged changes accounted for", "1 acknowledged change accounted for"},
		{"lost   none   the nodes have 1 acknowledged change", "1 acknowledged change accounted for", "2 acknowledged changes accounted for"},
		{"lost   none   the nodes have all 12 acknowledged changes", "lost none 12 acknowledged changes accounted for", "2 acknowledged changes accounted for"},
		{"resurrected   none   no vehicle has left the lot", "0 exits stand", "1 exit stands"},
		{"resurrected   none   1 exit, and no vehicle came back without a new entry", "1 exit stands", "0 exits stand"},
		{"resurrected   none   11 exits, and no vehicle came back without a new entry", "11 exits stand", "1 exit stands"},
		{"capacity   kept   at most 2 of 100 spaces taken", "capacity kept 2 of 100 at most", "capacity kept 100 of 2 at most"},
		{"capacity   over   up to 4 vehicles in 3 spaces for 1.1 s, during partition larry | gary harry",
			"over 4 of 3 at most ... partition larry | gary harry", "over 3 of 3 at most ... partition larry | gary harry"},
		{"gates   one each   each gate always ran on one node", "each had one owner throughout", "gates gap"},
		{"gates   split   gates 1-4 ran on two nodes for 2.6 s, during partition larry | gary harry",
			"gates split gates 1-4 had two owners for ... partition larry | gary harry", "gates 1-3 had two owners"},
		{"gates   gap   gates 2 4 ran on no node for 36 ms after harry died",
			"no owner for 36 ms at most after harry died", "no owner for 36 ms at most after gary died"},
		{"refusals   fair   nodes refused or admitted 1 vehicle, correctly by what each node knew",
			"1 decision justified by what the node could know", "2 decisions justified by what the node could know"},
		{"refusals   fair   nodes refused or admitted 21 vehicles, correctly by what each node knew",
			"21 decisions justified by what the node could know", "1 decisions justified by what the node could know"},
		{"kept: no promise of crdt was broken\n refusals   none   no vehicle was refused as present, absent or full, and no gate was used\n",
			"nothing was refused, and no gate let anything in", "refusals fair"},
		{"kept: no promise of raft was broken\n refusals   none   no vehicle was refused as present, absent or full, and no gate let one in\n",
			"nothing was refused, and no gate let anything in", "no gate was used"},
		{"kept: no promise of crdt was broken\n converged   yes   3 of 3 nodes in the same state\n",
			"kept: judged by the histories of", "inconclusive: judged by the histories of"},
	} {
		if err := checkAnswer(t, c.answer, c.expected); err != nil {
			t.Error(err)
		}
		if checkAnswer(t, c.answer, c.wrong) == nil {
			t.Errorf("%q meets the expectation %q", c.answer, c.wrong)
		}
	}
}

// Sessions that expect 0.3.0's wording must still pass, whether they check text or a JSON field. Each pair is the
// current message and the old one.
func TestMessagesOfRelease030(t *testing.T) {
	const upgrade, sameVersion = "; nothing was changed; upgrade first", "; give all nodes the same version of parking"
	for _, c := range [][2]string{
		{"a rotation has replaced its cookie", "its cookie was rotated away"},
		{"no answer from the nodes that it should join", "nobody answers of those that it was to join"},
		{"another node has its name", "its name is another's"},
		{"another node has its name, at 127.0.0.1:7946", "its name is another's, at 127.0.0.1:7946"},
		{"this host has lost the address 10.0.0.5, at which other nodes reach this one; restart the node",
			"this host has no address 10.0.0.5 any more, by which the others know this node; restart it"},
		{"this lot takes entries once 2 nodes run; start another: parking --sname gary --ledger raft (with the same --cookie, if any)",
			"this lot takes entries once 2 nodes run; start another: parking --sname gary --ledger raft"},
		{"the link between gary and moe is too slow: a round trip takes 1.2 s, and the limit is 0.9 s",
			"the link between gary and moe is too slow: a message and its answer take 1.2 s, and not 0.9 s at most"},
		{"gary is leaving, and takes no gate", "gary is leaving itself"},
		{"gary lacks changes that gate 2 has recorded on moe; try again", "gary has not got what gate 2 admitted on moe"},
		{"gary does not know this request" + sameVersion, "gary does not know that order" + sameVersion},
		{"gary does not know this step of a rotation" + sameVersion, "gary does not know that step of a rotation" + sameVersion},
		{"Both nodes have all changes by now.", "It is on its way just now: all changes are on both."},
		{"the cookie in /c is in quotation marks", "the cookie in /c stands in quotation marks"},
		{"/c has neither the old nor the new cookie, so it stays unchanged", "/c holds a third cookie, which is left there"},
		{"before its next start, put the new cookie into the source of the mount /run/my cookie, such as a Secret",
			"put the new cookie where /run/my cookie is mounted from before its next start, as into the Kubernetes Secret"},
		{"gary: the change of the cookie timed out, because the node is busy; try again; nothing was changed",
			"gary: it did not come to the rotation in time; nothing was changed"},
		{"the older version of parking on gary moe cannot rotate the cookie" + upgrade,
			"gary moe cannot rotate the cookie, being of an older version of parking" + upgrade},
		{"the cookie is not UTF-8 text, and the older version of parking on gary cannot take it" + upgrade,
			"the cookie is not UTF-8 text, and gary cannot take such a cookie, being of an older version of parking" + upgrade},
		{"it switches by itself if it has received the new cookie and returns within ten minutes; " +
			"otherwise type cookie accept FILE at its prompt, or start it with the new cookie; gary has it in the file /c",
			"it follows by itself, if it had the cookie before it went and is back within ten minutes; " +
				"else cookie accept FILE at its prompt, or start it with the new one; gary has it in the file /c"},
	} {
		current, old := c[0], c[1]
		if err := checkAnswer(t, current, old); err != nil {
			t.Error(err)
		}
		a := answer{document: fmt.Sprintf(`{"awaits":%q,"problem":%[1]q,"nodes":[{"todo":""},{"todo":%[1]q}]}`, current)}
		for _, path := range []string{"awaits", "problem", "nodes.1.todo", "nodes.0.todo"} {
			line := fmt.Sprintf(".%s = %q", path, old)
			e, err := newExpectation(1, line, splitWords(line))
			if err != nil {
				t.Fatal(err)
			}
			if got, want := a.matchesOldWording([]expectation{e}), path != "nodes.0.todo"; got != want {
				t.Errorf("%s is met: %v, want %v", line, got, want)
			}
		}
	}
}

func TestErrorFieldOfEarlierRelease(t *testing.T) {
	a := answer{document: `{"ok":false,"code":"usage",` +
		`"error":"\"x\" is not a link; write larry>gary for one direction, or larry<>gary for both"}`}
	for line, want := range map[string]bool{
		`.error = "\"x\" is no link; it is larry>gary one way, larry<>gary both"`: true,
		`.error = "\"y\" is no link; it is larry>gary one way, larry<>gary both"`: false,
	} {
		e, err := newExpectation(1, line, splitWords(line))
		if err != nil {
			t.Fatal(err)
		}
		if got := a.matchesOldWording([]expectation{e}); got != want {
			t.Errorf("%s is met: %v, want %v", line, got, want)
		}
	}
}

// Answers are translated into earlier wordings so that old sessions still pass. The translation must not make a false
// expectation match, or rewrite a plate that resembles a message.
func TestOldWordsChangeNoFact(t *testing.T) {
	const incomplete = "the history of gary is incomplete"
	for _, c := range [][2]string{
		{"gates   split   gates 1-4 ran on up to 3 nodes for 5 s", "ran on two nodes"},
		{"gates   split   gates 1-4 ran on up to 3 nodes for 5 s", "had two owners"},
		{"gates   split   gates 1-4 ran on two nodes for up to 5 s", "two nodes for 5 s"},
		{"gates   gap   gate 1 ran on no node for 8 ms after gary left", "after gary died"},
		{"gates   one each   no gate has run", "each gate always ran on one node"},
		{"gates   one each   no gate has run", "each had one owner throughout"},
		{"gates   open   " + incomplete, "each gate always ran on one node"},
		{"lost   open   " + incomplete, "0 acknowledged changes"},
		{"lost   none   the nodes have 3 changes by load", "no node has acknowledged a change"},
		{"resurrected   open   " + incomplete, "no vehicle has left the lot"},
		{"order   open   " + incomplete, "order one"},
		{"capacity   open   2 of 9 spaces taken now; " + incomplete, "at most 2 of 9"},
		{"capacity   over   3 vehicles in 2 spaces now; " + incomplete, "up to 3 vehicles"},
		{"judged by the histories of larry; no history from gary", "histories of larry gary"},
		{"error: gary runs an earlier version of parking, which cannot load so large a file", "does not know load"},
		{"error: larry sees too few nodes, and changes nothing: 2 of 3 voters must agree; it cannot reach gary", "it waits for gary"},
		{"error: gary has no answer from a leader, and changes nothing: 2 of 3 voters must agree; try again in a moment", "too few nodes"},
		{"error: A is already in the lot (gate 1 on larry, since 12:00:00)", "larry, during"},
		{"crdt on larry   digest 1a2b 3c4d   no answer from moe   1 of 100 taken", "same on no other node"},
		{"crdt on larry   digest 1a2b 3c4d   differs on harry   no answer from moe   1 of 100 taken", "same on no other node"},
		{" 1, for all nodes   1   larry", "1, everywhere"},
		{" A   differs on B   1   larry", "same on no other node"},
		{" 1 s in 2 periods   3   larry", "1 s 3 larry"},
		{" A, since B   3   larry", "A, during B"},
	} {
		if checkAnswer(t, c[0], c[1]) == nil {
			t.Errorf("%q meets the expectation %q", c[0], c[1])
		}
	}
}

// A session may expect several lines of one answer in an earlier release's wording. If one doesn't match, the error
// must quote the answer in its current wording.
func TestSeveralLinesOfAnEarlierRelease(t *testing.T) {
	const answer = "kept: no promise of crdt was broken\n lost   none   the nodes have all 2 acknowledged changes\n capacity   kept   at most 2 of 9 spaces taken\n"
	if err := checkAnswer(t, answer, "lost none 2 acknowledged changes accounted for", "capacity kept 2 of 9 at most", "kept"); err != nil {
		t.Error(err)
	}
	err := checkAnswer(t, answer, "lost none 2 acknowledged changes accounted for", "capacity kept 3 of 9 at most")
	if err == nil || !strings.Contains(err.Error(), "at most 2 of 9 spaces taken") {
		t.Errorf("the error is %v", err)
	}
}

// Rewordings are undone one release at a time, so the releases must be listed newest first.
func TestRewordingsAreInOrder(t *testing.T) {
	var versions []string
	for _, r := range releases() {
		versions = append(versions, r.version)
	}
	want := []string{"0.7.0", "0.6.0", "0.5.0", "0.4.0", "0.3.0", "0.2.0", "0.1.0, third build", "0.1.0, second build", "0.1.0, first build"}
	if !slices.Equal(versions, want) {
		t.Errorf("the sections are %q, want %q", versions, want)
	}
}

// An expectation in an earlier release's wording still passes, but --update must rewrite it anyway.
func TestUpdateReplacesOldWords(t *testing.T) {
	testkit.NeedsLong(t, "waits a second for each node to end")
	cfg := testConfig(t, new(strings.Builder))
	const script, want = "start a\na> set spaces 9\n   spaces 9, everywhere\n", "start a\na> set spaces 9\n   ok   spaces 9, for all nodes\n"
	if r := playScript(t.Context(), t, cfg, script); r.Err != nil {
		t.Fatal(r.Err)
	}
	cfg.Update = true
	if r := playScript(t.Context(), t, cfg, script); r.Err != nil || strings.Join(r.updated, "") != want {
		t.Errorf("the script is now %q, %v", strings.Join(r.updated, ""), r.Err)
	}
}

// Current answers must translate back to what 0.5.0 printed. This covers messages that are hard to provoke;
// scripts/e2e/testdata/releases/813d7b5c/mistakes.park covers the common ones.
func TestMessagesOfRelease050(t *testing.T) {
	const (
		lost      = "this lot has lost its majority: gary and moe exited, and 2 of 3 voters must agree; "
		lostOld   = "this lot cannot go on, because gary and moe ended, and 2 of 3 voters must agree; "
		save      = `type "save FILE" to keep larry's copy ("read --stale" shows it). Once larry has quit, the others can open a new lot`
		saveOld   = "read --stale shows the copy of larry, and save FILE keeps it; the others can open a new lot after larry quits"
		memory    = ". Restarting gary and moe won't help: without --data, the log was only in memory. To prevent this, start every node with --data"
		memoryOld = "; restarting gary and moe does not help: without --data, the log was only in memory; start every node with --data to prevent that"
		restart   = "to recover it, restart gary and moe with this lot's --data. "
		unsure    = "; a voter that ran without --data had its log only in memory"
	)
	for _, c := range [][2]string{
		{lost + save + memory, lostOld + saveOld + memoryOld},
		{lost + save + ", which larry can join with a different --data" + memory,
			lostOld + saveOld + ", and larry can join it with another --data" + memoryOld},
		{lost + restart + "Otherwise, " + save + unsure,
			lostOld + saveOld + "; to keep this lot instead, start gary and moe again with the --data of this lot" + unsure},
		{lost + restart + `If that data is lost, type "save FILE" to keep larry's copy, and load it into nodes with a different --data`,
			lostOld + "start gary and moe again with the --data of this lot; " +
				"if those directories are lost, save FILE keeps the copy of larry, and nodes with another --data can load it"},
		{"gate 2 has no owner right now; try again in a moment", "gate 2 runs nowhere just now; try again in a moment"},
		{`gary's process is already stopped; type "resume gary" to continue it`, "gary's process is stopped already; resume gary lets it go on"},
		{`gary does not answer; if it is paused, type "resume gary"`, "gary does not answer; if it is paused, resume gary lets it go on"},
		{`gary is running again, but larry does not see gary: check "faults"`, "gary goes on, but larry does not see gary: check faults"},
		{"not yet: alive: 1 (larry); waiting up to 10s (Ctrl-C cancels)", "not yet: alive: 1 (larry); waiting 10s at most, Ctrl-C ends"},
		{"warning: this link controls every node, so keep it off shared screens",
			"warning: the key in this address controls all nodes; do not project it"},
		{"broken: crdt broke a promise; see these checks: lost gates", "broken: crdt broke a promise; see lost gates"},
		{`crdt allows this loss. With "set ack 1", a node answers only after another node has the change.`,
			"crdt allows this loss. After the command set ack 1, a node answers only when another node has the change."},
	} {
		if got := wordingOf("0.5.0", c[0]); got != c[1] {
			t.Errorf("got  %s\nwant %s", got, c[1])
		}
	}
}

func TestAdviceOfRelease050(t *testing.T) {
	const answer = `run "kill -CONT 7001" to resume the process or "kill -9 7001" to kill it, or check the firewall`
	if err := checkAnswer(t, answer, "resume or kill process 7001, or check the firewall"); err != nil {
		t.Error(err)
	}
}

// Translating a refusal back to 0.4.0 must remove the advice that later releases append, because an old session may
// expect the exact text.
func TestRefusalsOfRelease040(t *testing.T) {
	const (
		ended   = "this lot cannot go on, because gary ended, and 2 of 2 voters must agree; the others can open a new lot after larry quits"
		prevent = "; start every node with --data to prevent that"
	)
	for _, c := range [][2]string{
		{ended, "; restarting gary does not help: without --data, the log was only in memory" + prevent},
		{ended, "; to keep this lot instead, start gary again with the --data of this lot"},
		{"type status at larry to see why", "; if a missing voter had --data, start it with the same --data; " +
			"a voter that ran without --data had its log only in memory, so a restart does not bring its vote back" + prevent},
		{"try again in a moment", ", and type status at the others if this lasts"},
	} {
		if got := wordingOf("0.4.0", c[0]+c[1]); got != c[0] {
			t.Errorf("0.4.0 has said %q, and not %q", c[0], got)
		}
	}
}

// Up to 0.4.0, a refusal listed the missing voters only if the node ran with --data. Old sessions must pass whether or
// not they expect that list.
func TestOldRefusalWithAndWithoutDisk(t *testing.T) {
	const (
		tooFew = "larry sees too few nodes, and changes nothing: 2 of 3 voters must agree"
		change = " until a change of the voters is complete"
		waits  = "; it waits for gary or harry to come back with the same --data"
		unsure = "; a voter that ran without --data had its log only in memory, so a restart does not bring its vote back; " +
			"start every node with --data to prevent that"
	)
	for _, c := range []struct {
		now, old string
		want     bool
	}{
		{tooFew + waits, tooFew, true},
		{tooFew + waits + unsure, tooFew, true},
		{tooFew + waits + unsure, tooFew + waits, true},
		{tooFew + change + waits, tooFew + change, true},
		{tooFew + change + waits + unsure, tooFew, true},
		{tooFew + change + waits + unsure, tooFew + waits, true},
		{tooFew, tooFew + waits, false},
		{tooFew + waits, tooFew + strings.Replace(waits, "gary", "moe", 1), false},
	} {
		line := fmt.Sprintf(".error = %q", c.old)
		e, err := newExpectation(1, line, splitWords(line))
		if err != nil {
			t.Fatal(err)
		}
		a := answer{document: fmt.Sprintf(`{"error":%q}`, c.now)}
		if got := a.matchesOldWording([]expectation{e}); got != c.want {
			t.Errorf("%q meets %s: %v, want %v", c.now, line, got, c.want)
		}
	}
}

// Each pair is an answer in its current wording, and as 0.6.0 printed it.
func TestMessagesOfRelease060(t *testing.T) {
	for _, c := range [][2]string{
		{"crdt promises that all nodes agree in the end, and that no acknowledged change is lost while a node that has it survives.",
			"crdt promises that all nodes agree in the end, and that no acknowledged change is lost."},
		{"note: kept the old file as lot.bak because it shares no entry with the current lot",
			"note: kept the old file as lot.bak because it appears to hold a different lot"},
	} {
		if got := wordingOf("0.6.0", c[0]); got != c[1] {
			t.Errorf("translating %q:\ngot  %s\nwant %s", c[0], got, c[1])
		}
	}
}

// A session may compare the whole "error" field, so even a phrase that was only appended needs a row.
func TestOldRefusalOfNewerPlate(t *testing.T) {
	const old = "the plate has the unprintable character U+1FAE9; it has 1 to 16 printable ones"
	if got := wordingOf("0.7.0", old+" from Unicode 15 or earlier"); got != old {
		t.Errorf("translating the refusal of a newer plate for 0.7.0: got %q, want %q", got, old)
	}
}
