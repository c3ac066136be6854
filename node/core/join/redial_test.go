package join

import (
	"strings"
	"testing"
	"time"

	"parking/node/member"
)

// A member that left may restart at the same address after Serf has forgotten it, without knowing any peers. The other
// members must therefore keep redialling that address for RedialWindow, and reconnect only if the name and ledger match.
func TestRecall(t *testing.T) {
	for what, c := range map[string]struct {
		name, kind   string
		after        time.Duration
		sees, notice string
	}{
		"the same name":  {"larry", "crdt", RedialWindow - time.Minute, "gary.2 alive, larry.1 alive", ""},
		"too late":       {"larry", "crdt", RedialWindow + time.Minute, "gary.2 alive", ""},
		"another name":   {"moe", "crdt", time.Minute, "gary.2 alive", ""},
		"another ledger": {"larry", "raft", time.Minute, "gary.2 alive", "larry runs again at " + addr(1) + ", but refuses to join"},
	} {
		t.Run(what, func(t *testing.T) {
			inLab(t, func(l *lab) {
				gary := l.bootstrap("gary", 2)
				l.set(func() { gary.list(member.Member{Name: "larry", Addr: addr(1), Incarnation: 9, Status: member.Left}) })
				l.sleep(10 * time.Second)
				l.set(func() {
					gary.members = map[string]member.Member{"gary": gary.members["gary"]}
					gary.list()
				})
				l.sleep(c.after)
				if err := l.start(c.name, 1, func(cfg *Config) { cfg.Kind = c.kind }).join(); err != nil {
					t.Fatal(err)
				}
				l.sleep(redialInterval + searchInterval + time.Second)
				l.want("gary sees", gary.sees(), c.sees)
				if text := gary.read(); !strings.HasPrefix(text, c.notice) || (text == "") != (c.notice == "") {
					t.Errorf("gary reports %q, want %q", text, c.notice)
				}
			})
		})
	}
}
