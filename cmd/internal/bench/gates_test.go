package bench

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parking/cmd/internal/bench/wire"
)

// parseViews builds gary's stats from the first view and harry's from the second. A view such as
// "gary harry: larry - larry+gary" lists the live members and then each gate's owners, with "-" for none. The first
// view last changed at the given time, and the second 2 ns later.
func parseViews(settled time.Time, views ...string) (all []*wire.StatsReply) {
	for i, v := range views {
		alive, owners, _ := strings.Cut(v, ":")
		all = append(all, &wire.StatsReply{
			Node: []string{"gary", "harry"}[i], Alive: strings.Fields(alive),
			Owners:  strings.Split(strings.ReplaceAll(strings.TrimSpace(owners), "-", ""), " "),
			Settled: settled.UnixNano() + int64(2*i),
		})
	}
	return all
}

func TestAgreement(t *testing.T) {
	const good, dead = "gary harry: gary harry gary", "gary harry: gary larry gary"
	for _, tt := range []struct {
		name  string
		views []string
		want  bool
	}{
		{"the same", []string{good, good}, true},
		{"another owner", []string{good, "gary harry: gary gary gary"}, false},
		{"an orphan", []string{good, "gary harry: gary - gary"}, false},
		{"an orphan for all", []string{"gary harry: gary - gary", "gary harry: gary - gary"}, false},
		{"two owners", []string{good, "gary harry: gary gary+harry gary"}, false},
		{"two owners for all", []string{"gary harry: gary+harry", "gary harry: gary+harry"}, false},
		{"one too many alive", []string{good, "gary harry larry: gary harry gary"}, false},
		{"one too few alive", []string{good, "gary: gary harry gary"}, false},
		{"not ready", []string{good, ":"}, false},
		{"a gate runs on larry, who is dead", []string{dead, dead}, false},
	} {
		since, got := sameOwners(parseViews(time.Unix(0, 5), tt.views...))
		if got != tt.want || got && !since.Equal(time.Unix(0, 7)) {
			t.Errorf("%s: %v since %v", tt.name, got, since)
		}
	}
	if _, agree := sameOwners([]*wire.StatsReply{{Node: "gary"}}); agree {
		t.Error("a node that is not ready agrees with itself")
	}
}

func TestShortAgreementIsNotStable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := time.Now()
		a, other := gateAgreement{begin: begin}, "gary: gary gary"
		views := parseViews(begin, other, "gary harry: gary harry")
		for !a.update(views, time.Second) {
			time.Sleep(time.Millisecond)
			switch time.Since(begin) {
			case 1 * time.Second, 3 * time.Second: // the nodes agree briefly at 1 s, and for good at 3 s
				views = parseViews(time.Now(), "gary harry: gary harry", "gary harry: gary harry")
			case 1500 * time.Millisecond:
				views = parseViews(time.Now(), other, "gary harry: gary harry")
			}
		}
		if a.flaps != 1 || a.since.Sub(begin).Round(time.Millisecond) != 3*time.Second || time.Since(begin).Round(10*time.Millisecond) != 4*time.Second {
			t.Errorf("after %v: %+v", time.Since(begin), a)
		}
		undisturbed := gateAgreement{begin: time.Now()}
		if undisturbed.update(views, time.Second) || undisturbed.since.After(undisturbed.begin) {
			t.Errorf("the nodes have always agreed: %+v", undisturbed)
		}
	})
}
