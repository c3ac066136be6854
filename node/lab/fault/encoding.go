package fault

import (
	"cmp"
	"net/netip"
	"time"

	"parking/lot"
	"parking/lot/wire"
	"parking/node/core/peer"
)

func encodeRecord(r record) *wire.KnownFaults_Record {
	w := &wire.KnownFaults_Record{Id: r.ID, HealedBy: r.healed.by, Reason: r.healed.reason}
	if !r.healed.at.IsZero() {
		w.HealedMs = r.healed.at.UnixMilli()
	}
	if r.isTombstone() {
		return w
	}
	w.Fault = encodeFault(r.Fault)
	if !r.until.IsZero() { // send a duration, because clocks may differ between machines
		w.RemainingMs = max(1, time.Until(r.until).Milliseconds())
	}
	for name, e := range r.endpoints {
		w.Ends = append(w.Ends, &wire.KnownFaults_End{
			Node:        name,
			Incarnation: e.incarnation,
			Addr:        e.addr,
			Revision:    e.revision,
			Life:        e.life,
			Missed:      e.isMissed,
		})
	}
	return w
}

// decodeRecord validates a peer's record. An endpoint that is missing or has a bad address decodes as the zero endpoint.
func decodeRecord(w *wire.KnownFaults_Record) (r record, err error) {
	r.ID = w.GetId()
	if w.GetHealedMs() != 0 {
		r.healed = healing{
			at:     time.UnixMilli(w.GetHealedMs()),
			by:     peer.Clip(w.GetHealedBy()),
			reason: peer.Clip(w.GetReason()),
		}
	}
	if w.GetFault() == nil {
		return r, nil
	}
	r.Fault, err = decodeFault(w.GetFault())
	if err != nil {
		return r, err
	}
	r.Healed = w.GetHealedMs() != 0
	if ms := min(w.GetRemainingMs(), MaxPause.Milliseconds()); ms > 0 {
		r.until = time.Now().Add(time.Duration(ms) * time.Millisecond)
	}
	sent := make(map[string]endpoint)
	for _, e := range w.GetEnds() {
		if _, err := netip.ParseAddrPort(e.GetAddr()); err == nil {
			sent[e.GetNode()] = endpoint{
				incarnation: e.GetIncarnation(),
				addr:        e.GetAddr(),
				revision:    e.GetRevision(),
				life:        e.GetLife(),
				isMissed:    e.GetMissed(),
			}
		}
	}
	r.endpoints = make(map[string]endpoint)
	for _, name := range r.names() {
		r.endpoints[name] = sent[name]
	}
	return r, nil
}

func encodeFault(f Fault) *wire.Fault {
	w := &wire.Fault{
		Id:      f.ID,
		What:    peer.ValidText(f.What),
		By:      f.By,
		SinceMs: f.Since.UnixMilli(),
		Node:    f.Node,
		Keep:    f.Keep,
	}
	for l, e := range f.Links {
		w.Links = append(w.Links, &wire.Fault_Link{
			From:       l.From,
			To:         l.To,
			Cut:        e.Cut,
			Drop:       e.Drop,
			Dup:        e.Dup,
			DelayUs:    e.Delay.Microseconds(),
			JitterUs:   e.Jitter.Microseconds(),
			DropPushes: e.DropPushes,
		})
	}
	return w
}

// maxLinks lets one fault cover a full mesh of 100 nodes.
const maxLinks = 100 * 99

var errMalformed = lot.Refuse(lot.Usage, "malformed fault; give all nodes the same version of parking")

// decodeFault validates a peer's fault, which must affect either a node or links, but not both.
func decodeFault(w *wire.Fault) (f Fault, err error) {
	f = Fault{
		ID:    w.GetId(),
		What:  peer.ClipLine(w.GetWhat()),
		By:    w.GetBy(),
		Since: time.UnixMilli(w.GetSinceMs()),
		Node:  w.GetNode(),
		Keep:  w.GetKeep(),
		Links: make(map[Link]Effect),
	}
	validNode := f.Node == "" || lot.ValidName(f.Node)
	valid := f.ID != 0 && lot.ValidName(f.By) && validNode
	for _, l := range w.GetLinks() {
		e := Effect{
			Cut:        l.GetCut(),
			Drop:       l.GetDrop(),
			Dup:        l.GetDup(),
			Delay:      time.Duration(l.GetDelayUs()) * time.Microsecond,
			Jitter:     time.Duration(l.GetJitterUs()) * time.Microsecond,
			DropPushes: l.GetDropPushes(),
		}
		err = cmp.Or(err, e.Check())
		f.Links[Link{From: l.GetFrom(), To: l.GetTo()}] = e
		valid = valid && lot.ValidName(l.GetFrom()) && lot.ValidName(l.GetTo())
	}
	hasLinks := len(f.Links) > 0
	hasNode := f.Node != ""
	if !valid || len(f.Links) > maxLinks || hasLinks == hasNode {
		err = errMalformed
	}
	return f, err
}

func encodeLinks(links []Link) (out []*wire.Fault_Link) {
	for _, l := range links {
		out = append(out, &wire.Fault_Link{From: l.From, To: l.To})
	}
	return out
}

func decodeLinks(links []*wire.Fault_Link) (out []Link) {
	for _, l := range links {
		out = append(out, Link{From: l.GetFrom(), To: l.GetTo()})
	}
	return out
}
