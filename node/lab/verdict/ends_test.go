package verdict

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"parking/node/lab/history"
)

// When harry exits on another machine, its history is unavailable. Even though harry made no changes, the verdict may
// then be Kept only if another node saw it leave gracefully, with no fault separating the two during the leave.
//
// Each step is recorded by larry, or by gary if it starts with "gary:". A plus sign starts a fault, a minus sign ends
// it, and a number waits that many seconds. The word "sync" stands for history.InSync, which versions up to 0.4.0 never
// record. Any other word is harry's new status.
func TestEndWithoutHistory(t *testing.T) {
	const cut = "+partition larry gary | harry"
	for name, c := range map[string]struct {
		steps   string
		outcome Level
	}{
		"left":                           {"left", Kept},
		"failed":                         {"failed", Inconclusive},
		"slept, and left later":          {"failed; 20; alive; 8; leaving; left", Kept},
		"slept, caught up and left":      {"failed; 20; alive; sync; left", Kept},
		"returned only to leave":         {"failed; 20; alive; 1; left", Inconclusive},
		"left without returning":         {"failed; 20; left", Inconclusive},
		"returned, and failed again":     {"failed; alive; sync; 20; failed", Inconclusive},
		"gary has missed the leave":      {"gary: failed; 20; left; 20; gary: left", Kept},
		"gary has heard of it late":      {"gary: failed; " + cut + "; left; -; 60; gary: left", Inconclusive},
		"left behind a cut":              {"sync; " + cut + "; 1; left; -", Inconclusive},
		"its leave has ended the cut":    {"sync; " + cut + "; 1; -; left", Inconclusive},
		"healed during the leave":        {cut + "; failed; 20; -; alive; 1; left", Inconclusive},
		"left right after a heal":        {cut + "; failed; 20; -; alive; sync; left", Kept},
		"gary's clock is ahead":          {cut + "; gary: " + cut + "; -; sync; left; 30; gary: -", Kept},
		"left long after a heal":         {cut + "; failed; 20; -; alive; 8; left", Kept},
		"cut again after a heal":         {cut + "; -; sync; " + cut + "; -; left", Inconclusive},
		"its link to gary is cut":        {"gary: +link gary<>harry cut; sync; left; gary: -", Inconclusive},
		"a link between others is cut":   {"+link larry>gary cut; left; -", Kept},
		"gary is isolated":               {"+isolate gary | larry harry; left; -", Kept},
		"the only witness is isolated":   {"+isolate larry | gary harry; left; -", Inconclusive},
		"gary has slept":                 {"gary: +gary stood still; left; gary: -", Kept},
		"the only witness has slept":     {"sync; +larry stood still; 20; -; left", Inconclusive},
		"it is among the unnamed":        {"+partition larry | gary | and 9 more; left; -", Inconclusive},
		"a program has named the fault":  {"+chaos; left; -", Inconclusive},
		"the description is cut off":     {"+partition larry | gary" + strings.Repeat(" | others", 30) + " | harry; left; -", Inconclusive},
		"it has joined during a cut":     {"+partition larry | gary; left; -", Kept},
		"a fault begins after its leave": {"failed; alive; sync; left; 1; " + cut + "; -", Kept},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, w *cluster) {
				larry, gary, harry := w.startThree(2)
				larry.note(harry, "alive")
				gary.note(harry, "alive")
				harry.crash().hidden = true
				time.Sleep(time.Minute)
				for step := range strings.SplitSeq(c.steps, "; ") {
					n := larry
					if rest, ok := strings.CutPrefix(step, "gary: "); ok {
						n, step = gary, rest
					}
					time.Sleep(time.Millisecond)
					switch seconds, err := strconv.Atoi(step); {
					case err == nil:
						time.Sleep(time.Duration(seconds) * time.Second)
					case step[0] == '+':
						n.injectFault(1, step[1:])
					case step == "-":
						n.heal(1)
					case step == "sync":
						n.note(harry, history.InSync)
					default:
						n.note(harry, step)
					}
				}
				if r := Judge(w.evidence()); r.Outcome != c.outcome {
					t.Errorf("the outcome is %s, want %s: %s", r.Outcome, c.outcome, r.Checks[1].Text)
				}
			})
		})
	}
}
