package consensus

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"parking/lot"
	"parking/lot/phrase"
	"parking/node/consensus/raft"
	"parking/node/core/join"
	"parking/node/disk"
)

const (
	// maxRoundTrip is the slowest round trip that the group supports: 400 ms each way, plus processing time.
	maxRoundTrip = 900 * time.Millisecond
	// slowFsync is the fsync latency at which errors start to blame the disk.
	slowFsync = 200 * time.Millisecond
	// hungFsync is how long an fsync must be in progress for errors to call it hung. It is longer than any fsync that
	// the group is designed to tolerate, but shorter than the request timeout.
	hungFsync = 1500 * time.Millisecond
)

// ifInMemory is a caveat to the advice to restart voters with their --data, for when this node doesn't know whether
// they had a disk.
const ifInMemory = "; a voter that ran without --data had its log only in memory, so a restart does not bring its vote back; " +
	"start every node with --data to prevent that"

// explain converts an error from package raft into a user-facing one.
func (l *Ledger) explain(err error) error {
	switch {
	case errors.Is(err, raft.ErrUnknown):
		note := "but some nodes may have it"
		if slow := l.explainSlowness(); slow != "" {
			note = "because " + slow
		}
		return lot.Refuse(lot.Unknown, `unknown: no majority has confirmed the request in time, %s; "read" shows whether it was done`, note)
	case errors.Is(err, raft.ErrClosed) && l.Journal != nil && l.Journal.Err() != nil:
		return lot.Refuse(lot.Unreachable, "nothing was changed: %v", l.Journal.Err())
	case errors.Is(err, raft.ErrClosed):
		return lot.Refuse(lot.Unreachable, "%s is leaving; nothing was changed", l.Self.Node)
	case errors.Is(err, raft.ErrTooFew):
		return l.explainNoGroup()
	}
	return lot.Refuse(lot.Unreachable, "%s", l.explainProblem(err))
}

// explainProblem says why the group is unavailable, or returns "" if err is nil.
func (l *Ledger) explainProblem(err error) string {
	switch {
	case err == nil:
		return ""
	case errors.Is(err, raft.ErrTwoLogs):
		return l.explainTwoLots()
	case errors.Is(err, raft.ErrTooFew):
		return l.explainNoGroup().Text
	}
	return l.explainNoMajority(l.loop.Status())
}

// explainTwoLots says how this node can leave its superseded group and join the other one.
func (l *Ledger) explainTwoLots() string {
	self := l.Self.Node
	keeper := l.transport.peerInOtherGroup()
	again := "start it again"
	if l.Journal != nil { // a plain restart would recover the same lot
		again += " with another --data"
	}
	if l.loop.Status().Self.IsUnchanged {
		return fmt.Sprintf(phrase.TwoLots+", and nobody has changed this one; "+
			"if %s does not join that of %s by itself, quit %[1]s, and %[3]s",
			self, keeper, again)
	}
	text := fmt.Sprintf(phrase.TwoLots+"; %s keeps the older one; quit %s, and %s to join that lot", keeper, self, again)
	if l.Replica.Spaces().Taken > 0 {
		text += ", but first keep the vehicles of this one by save FILE"
	}
	return text
}

// explainNoGroup says why this node hasn't been able to bootstrap or join a group.
func (l *Ledger) explainNoGroup() *lot.Refusal {
	r := &lot.Refusal{Code: lot.Unreachable}
	self := l.Self.Node
	keeper := l.transport.peerInOtherGroup()
	switch silent := l.View.Silent(); {
	case len(silent) > 0 && keeper == "":
		r.Text = fmt.Sprintf("%s is cut off from the lot, which %s may have; %s", self, strings.Join(silent, " or "), l.AdviseOnSilence())
	case keeper != "":
		r.Text = fmt.Sprintf("%s keeps the lot, but has no majority now, and so cannot take %s in; "+
			"type status at %[1]s to see why; if a missing voter had --data, start it with the same --data", keeper, self) + ifInMemory
	case len(l.View.Live()) < 2:
		var dataFlag string
		var stored, foreign []string
		if l.Journal != nil {
			parent := filepath.Dir(l.Journal.FS.String())
			dataFlag = " --data " + parent
			stored = disk.Lots(parent)
			foreign = disk.ForeignLots(parent, l.Journal.Cluster, Name)
		}
		r.NodeToStart = join.SuggestName(l.View, stored, foreign...)
		r.Text = fmt.Sprintf("this lot takes entries once 2 nodes run; start another: parking --sname %s --ledger %s%s "+
			"(with the same --cookie, if any)", r.NodeToStart, Name, dataFlag)
	default:
		r.Text = `the nodes are still founding their group; try again in a moment, and type "status" at the others if this lasts`
	}
	return r
}

// countVoters classifies the current voters. A joint configuration also needs a quorum of the outgoing voters, so if
// they are what blocks progress, it classifies them instead.
func (l *Ledger) countVoters(s raft.Status) voterStatus {
	vs := l.transport.classifyVoters(s.Voters)
	old := l.transport.classifyVoters(s.OldVoters)
	oldLacksQuorum := len(s.OldVoters) > 0 && old.reachable < old.quorum()
	if oldLacksQuorum && !vs.quorumLost() {
		vs = old
		vs.qualifier = " until a change of the voters is complete"
	}
	return vs
}

// explainLostQuorum returns advice for the user if the group is leaderless and too many voters have lost their logs to
// form a quorum. Otherwise it returns "".
func (l *Ledger) explainLostQuorum(s raft.Status) string {
	hasGroup := s.IsBootstrapped && !s.IsSuperseded && len(s.Voters) >= 2
	if !hasGroup || s.Leader != 0 {
		return ""
	}
	if vs := l.countVoters(s); vs.quorumLost() {
		return l.explainLostLogs(vs)
	}
	return ""
}

// explainNoMajority diagnoses a group that was serving but is now unavailable.
func (l *Ledger) explainNoMajority(s raft.Status) string {
	self := l.Self.Node
	vs := l.countVoters(s)
	isTooFew := vs.reachable < vs.quorum()
	slow := l.explainSlowness()
	advice := phrase.TryAgain
	switch {
	case vs.quorumLost():
		return l.explainLostLogs(vs)
	case isTooFew && vs.unknown > 0 && vs.informant != "":
		advice = fmt.Sprintf(`it has never met %d of them, so type "status" at %s to see why`, vs.unknown, vs.informant)
	case isTooFew && l.explainSlowLink() == "":
		return fmt.Sprintf("%s sees too few nodes, and changes nothing: %s%s", self, vs.rule(), l.explainMissing(vs))
	case slow != "":
		return fmt.Sprintf("%s changes nothing, because %s", self, slow)
	case len(vs.silent) > 0:
		advice = fmt.Sprintf("it cannot reach %s, so check the network if this lasts", strings.Join(vs.silent, " or "))
	case vs.disagrees:
		advice = fmt.Sprintf(`%s lists other voters, so type "status" there if this lasts`, vs.informant)
	}
	return fmt.Sprintf("%s has no answer from a leader, and changes nothing: %s; %s", self, vs.rule(), advice)
}

// explainLostLogs lists the user's options after too many voters have lost their logs. Live pages of all versions split
// the text at the first "; ", and look for "read --stale" and "save FILE".
func (l *Ledger) explainLostLogs(vs voterStatus) string {
	self := l.Self.Node
	onDisk := strings.Join(without(vs.ended, vs.inMemory), " and ")
	text := fmt.Sprintf("this lot has lost its majority: %s exited, and %s; ", strings.Join(vs.ended, " and "), vs.rule())
	saveCopy := fmt.Sprintf(`type "save FILE" to keep %s's copy`, self)
	startOver := fmt.Sprintf(`%s ("read --stale" shows it). Once %s has quit, the others can open a new lot`, saveCopy, self)
	restart := fmt.Sprintf("to recover it, restart %s with this lot's --data", onDisk)
	switch {
	case vs.voters-len(vs.inMemory) < vs.quorum():
		if l.Journal != nil {
			startOver += ", which " + self + " can join with a different --data"
		}
		return text + startOver + fmt.Sprintf(". Restarting %s won't help: without --data, the log was only in memory. "+
			"To prevent this, start every node with --data", strings.Join(vs.inMemory, " and "))
	case l.Journal == nil:
		text += restart + ". Otherwise, " + startOver
	default: // a wrong --data is more likely than lost disks
		text += restart + ". If that data is lost, " + saveCopy + ", and load it into nodes with a different --data"
	}
	if vs.isDiskUnknown {
		text += ifInMemory
	}
	return text
}

// explainMissing lists the missing voters that may come back. A node without a disk leaves out those that are
// unreachable or have restarted.
func (l *Ledger) explainMissing(vs voterStatus) (text string) {
	if len(vs.silent) > 0 && l.Journal != nil {
		text += "; it cannot reach " + strings.Join(vs.silent, " or ")
	}
	missing := slices.Concat(vs.ended, vs.down)
	cannotReturn := slices.Concat(vs.restarted, vs.inMemory)
	if awaited := without(missing, cannotReturn); len(awaited) > 0 {
		text += fmt.Sprintf("; it waits for %s to come back with the same --data", strings.Join(awaited, " or "))
	}
	if l.Journal != nil {
		text += explainRestarted(vs)
	}
	if vs.isDiskUnknown {
		text += ifInMemory
	}
	return text
}

func explainRestarted(vs voterStatus) (text string) {
	for _, name := range vs.restarted {
		text += fmt.Sprintf("; %s runs, but its vote belongs to the log of an earlier start", name)
	}
	return text
}

// explainSlowness describes the disk or link that is holding the group up, or returns "" if there is none.
func (l *Ledger) explainSlowness() string {
	if wait := l.loop.DiskWait(); wait >= hungFsync {
		return fmt.Sprintf("a sync hangs on %s, for %.1f s so far", l.Self.Node, wait.Seconds())
	}
	if slow := l.explainSlowLink(); slow != "" {
		return slow
	}
	if name, syncTime := l.transport.slowestDisk(); syncTime >= slowFsync {
		return fmt.Sprintf("the disk of %s is slow: a sync takes %.1f s", name, syncTime.Seconds())
	}
	return ""
}

// explainSlowLink describes this node's slowest link, or returns "" if it is within maxRoundTrip.
func (l *Ledger) explainSlowLink() string {
	name, roundTrip := l.transport.slowestLink()
	if roundTrip <= maxRoundTrip {
		return ""
	}
	return fmt.Sprintf("the link between %s and %s is too slow: a round trip takes %.1f s, and the limit is %.1f s",
		l.Self.Node, name, roundTrip.Seconds(), maxRoundTrip.Seconds())
}

// explainStop adds advice to a fatal error from the Raft loop. l.Journal must not be nil.
func (l *Ledger) explainStop(err error) error {
	self := l.Self.Node
	dir := l.Journal.FS
	keeper := l.transport.peerInOtherGroup()
	switch {
	case errors.Is(err, raft.ErrOtherGroup):
		return fmt.Errorf("%s holds a different lot from %s's, and both have been changed; "+
			`to keep %s's lot, type "save FILE" at %[2]s, then stop all nodes and restart them with this lot's --data; `+
			"to join %[2]s instead, use a different --data directory", dir, keeper, self)
	case errors.Is(err, raft.ErrLostEntries):
		return fmt.Errorf("%s lacks entries that %s had confirmed, so it may be an old copy; "+
			"point --data at the directory that %[2]s used last, or at an empty one to copy the lot from the other nodes", dir, self)
	}
	return err
}
