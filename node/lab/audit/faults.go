package audit

import (
	"fmt"
	"slices"
	"strings"

	"parking/node/core/replica"
	"parking/node/event/news"
	"parking/node/lab/fault"
	"parking/node/lab/history"
	"parking/node/lab/internal/shape"
)

// recordShape records what a new fault does. It skips one that was partly healed before this node learned of it, because
// readers would mistake the remaining links for the whole fault.
func (a *Auditor) recordShape(f fault.Fault) {
	if !f.Healed {
		a.addTogether(shape.Of(f).Records(a.Self, f.ID))
	}
}

func (a *Auditor) recordTyped(e news.FaultTyped) {
	var records []history.Record
	if e.ID == 0 {
		records = shape.Shape{Kind: shape.Heal, Targets: e.Targets}.Records(a.Self, 0)
	}
	a.addTogether(append(records, history.TypedFault(a.Self, e.ID, e.Command)))
}

func (a *Auditor) addTogether(records []history.Record) {
	a.shapeMu.Lock()
	defer a.shapeMu.Unlock()
	for _, r := range records {
		a.History.Add(r)
	}
}

// recordFault records the start of each fault that can delay convergence, and its end once it is fully healed. For a
// partly healed cut, it records which members have been reconnected.
func (a *Auditor) recordFault(f news.FaultChanged) {
	isPlainHeal := f.Transition == news.Healed && f.Reason == "" // by a command, or because a pause expired
	switch {
	case f.Transition == news.Injected && f.Hinders:
		a.History.Add(history.Record{Kind: history.FaultBegan, First: f.ID, Text: f.What})
	case f.Transition == news.Healed && f.Part == "":
		a.History.Add(history.Record{Kind: history.FaultEnded, First: f.ID, Text: f.What})
	case isPlainHeal && len(f.Cut) > 0 && a.onlyCuts(f.ID):
		stillCut := strings.Split(strings.Join(f.Cut, ">"), ">")
		for _, m := range a.View.All() {
			if !slices.Contains(stillCut, m.Name) {
				a.History.Add(history.Record{Kind: history.Member, Host: a.Self, Text: fmt.Sprintf(history.HealedAt, f.ID, m.Name)})
			}
		}
	}
	a.inSync.Clear()
	if a.Kind != replica.DefaultLedger && isPlainHeal {
		for _, h := range a.View.Live() {
			a.recordInSync(h)
		}
	}
}

// onlyCuts reports whether all of a fault's remaining links are cut, so that a node without a cut link is unaffected.
func (a *Auditor) onlyCuts(id uint64) bool {
	return slices.ContainsFunc(a.Links.Faults(), func(f fault.Fault) bool { return f.ID == id && len(f.Cut()) == len(f.Links) })
}
