package repl

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"parking/lot"
	"parking/node"
)

func TestFaultCommandsRefuseInvalidArguments(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry")
		l.start("gary")
		larry.mustExec("await members 2")
		late := "gary>larry delay 10ms"
		larry.mustExec("link " + late)
		for _, c := range []struct {
			line string
			code lot.Code
			text string
		}{
			{"partition", lot.Usage, "missing argument: partition NODE... | NODE...; for example: partition larry | gary"},
			{"partition |", lot.Usage, "a side of the partition is empty; for example: partition larry | gary harry"},
			{"partition larry |", lot.Usage, "a side of the partition is empty; for example: partition larry | gary harry"},
			{"partition larry | | gary", lot.Usage, "a side of the partition is empty; for example: partition larry | gary harry"},
			{`partition ""`, lot.Usage, "a side of the partition is empty; for example: partition larry | gary harry"},
			{"partition bob", lot.Unreachable, `unknown node bob; type "members" to list nodes`},
			{"partition larry | bob", lot.Unreachable, `unknown node bob; type "members" to list nodes`},
			{"partition larry | larry", lot.Usage, "larry is named twice; a node is on one side of a partition"},
			{"partition larry gary | larry", lot.Usage, "larry is named twice; a node is on one side of a partition"},
			{"partition larry gary larry", lot.Usage, "larry is named twice; a node is on one side of a partition"},
			{"partition larry gary", lot.Usage, "all nodes are on one side; name fewer, or put | between two groups"},
			{"partition LARRY", lot.Usage, `"LARRY" is not a valid node name; type "members" to list nodes`},
			{"partition larry > gary", lot.Usage, `">" is not a valid node name; type "members" to list nodes`},
			{"isolate", lot.Usage, "missing argument: isolate NODE; for example: isolate gary"},
			{"isolate bob", lot.Unreachable, `unknown node bob; type "members" to list nodes`},
			{"isolate larry gary", lot.Usage, "too many arguments: isolate NODE; for example: isolate gary"},
			{`isolate "larry gary"`, lot.Usage, `"larry gary" is not a valid node name; type "members" to list nodes`},
			{"isolate larry|gary", lot.Usage, `"larry|gary" is not a valid node name; type "members" to list nodes`},
			{"link larry>gary", lot.Usage, "missing argument: link A>B EFFECT...; for example: link larry>gary drop 30%"},
			{"link larry gary cut", lot.Usage, `"larry" is not a link; write larry>gary for one direction, or larry<>gary for both`},
			{"link larry<gary cut", lot.Usage, `"larry<gary" is not a link; write larry>gary for one direction, or larry<>gary for both`},
			{"link larry>gary>larry cut", lot.Usage, `"larry>gary>larry" is not a link; write larry>gary for one direction, or larry<>gary for both`},
			{"link >gary cut", lot.Usage, `">gary" is not a link; write larry>gary for one direction, or larry<>gary for both`},
			{"link larry> gary cut", lot.Usage, `"larry>" is not a link; write larry>gary for one direction, or larry<>gary for both`},
			{"link larry>bob cut", lot.Unreachable, `unknown node bob; type "members" to list nodes`},
			{"link bob<>larry cut", lot.Unreachable, `unknown node bob; type "members" to list nodes`},
			{"link larry>larry cut", lot.Usage, "larry>larry: a link needs two different nodes"},
			{"link larry<>larry drop 10%", lot.Usage, "larry>larry: a link needs two different nodes"},
			{"link larry>gary drop 130%", lot.Range, "drop 130%: a share is 0% to 100%"},
			{"link larry>gary drop -1%", lot.Range, "drop -1%: a share is 0% to 100%"},
			{"link larry>gary dup 101%", lot.Range, "dup 101%: a share is 0% to 100%"},
			{"link larry>gary drop NaN%", lot.Range, "drop NaN%: a share is 0% to 100%"},
			{"link larry>gary drop inf%", lot.Range, "drop +Inf%: a share is 0% to 100%"},
			{"link larry>gary drop 0.3", lot.Usage, `drop takes a share such as 30%, not "0.3"`},
			{"link larry>gary drop", lot.Usage, "missing argument: drop takes a value, as in drop 30% delay 200ms"},
			{"link larry>gary drop delay 5ms", lot.Usage, `drop takes a share such as 30%, not "delay"`},
			{"link larry>gary delay", lot.Usage, "missing argument: delay takes a value, as in drop 30% delay 200ms"},
			{"link larry>gary delay -5ms", lot.Range, "delay -5ms: a delay is 0s to 1m0s"},
			{"link larry>gary delay 5", lot.Usage, `delay takes a duration such as 200ms, not "5"`},
			{"link larry>gary delay 2h", lot.Range, "delay 2h0m0s: a delay is 0s to 1m0s"},
			{"link larry>gary delay 9999999h", lot.Usage, `delay takes a duration such as 200ms, not "9999999h"`},
			{"link larry>gary delay 50ms jitter 60ms", lot.Range, "jitter 60ms: it is 0s to the delay, which is 50ms"},
			{"link larry>gary jitter 60ms", lot.Range, "jitter 60ms: it is 0s to the delay, which is 0s"},
			{"link larry>gary delay 50ms jitter -1ms", lot.Range, "jitter -1ms: it is 0s to the delay, which is 50ms"},
			{"link larry>gary drop 0% delay 0s", lot.Usage, "drop 0% delay 0s changes nothing; give drop 30%, delay 200ms, jitter 50ms, dup 5%, drop pushes or cut, or heal the link"},
			{"link larry>gary drop 1% drop 2%", lot.Usage, "drop is given twice; give each effect once"},
			{"link larry>gary drop pushes drop 1% drop pushes", lot.Usage, "drop pushes is given twice; give each effect once"},
			{"link larry>gary cut cut", lot.Usage, "cut is given twice; give each effect once"},
			{"link larry>gary dorp 1%", lot.Usage, `unknown effect dorp; did you mean "drop"?`},
			{"link larry>gary 30%", lot.Usage, "unknown effect 30%; expected drop 30%, delay 200ms, jitter 50ms, dup 5%, drop pushes or cut"},
			{"heal bob", lot.Unreachable, `unknown node bob; type "members" to list nodes`},
			{"heal larry bob", lot.Unreachable, `unknown node bob; type "members" to list nodes`},
			{"heal larry>bob", lot.Unreachable, `unknown node bob; type "members" to list nodes`},
			{"heal larry>", lot.Usage, `"larry>" is not a link; write larry>gary for one direction, or larry<>gary for both`},
			{"heal larry|gary", lot.Usage, `"larry|gary" is not a valid node name; type "members" to list nodes`},
			{"faults now", lot.Usage, `too many arguments: "faults" takes none`},
			{"clock larry", lot.Usage, "missing argument: clock NODE OFFSET; for example: clock gary +5m"},
			{"clock bob +5m", lot.Unreachable, `unknown node bob; type "members" to list nodes`},
			{"clock larry soon", lot.Usage, `"clock" takes a duration of up to 365 days, such as +5m, -30s or +300d, not "soon"`},
			{"clock larry 5", lot.Usage, `"clock" takes a duration of up to 365 days, such as +5m, -30s or +300d, not "5"`},
			{"clock larry 1y", lot.Usage, `"clock" takes a duration of up to 365 days, such as +5m, -30s or +300d, not "1y"`},
			{"clock larry +366d", lot.Range, "clock 8784h0m0s: it can be off by 365 days at most"},
			{"clock larry 9000h", lot.Range, "clock 9000h0m0s: it can be off by 365 days at most"},
			{"clock larry -9000h", lot.Range, "clock -9000h0m0s: it can be off by 365 days at most"},
		} {
			larry.mustFail(c.line, c.code, c.text)
		}
		faults, err := larry.node.Faults(t.Context())
		if err != nil || len(faults) != 1 || faults[0].What != "link "+late {
			t.Errorf("after all that %+v is in force, %v", faults, err)
		}
		if got := larry.node.Members(); len(got) != 2 || got[0].Status != "alive" {
			t.Errorf("after all that there are %+v", got)
		}
		larry.mustExec("link larry<>gary dup 1%")
		checkEqual(t, "heal", larry.mustExec("heal"), "ok   2 links healed, and the nodes see each other\n")
	})
}

func TestAnswersAndEventsOfFaultCommands(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry, gary, harry := l.start("larry"), l.start("gary"), l.start("harry")
		larry.mustExec("await members 3")
		harry.mustExec("await converged")
		waitForMinute()
		sub := larry.node.Subscribe()
		checkEqual(t, "faults", gary.mustExec("faults"), "ok   there are no active faults\n")
		checkEqual(t, "faults", gary.json().mustExec("faults"), `{"faults":[]}`+"\n")
		checkEqual(t, "partition", gary.mustExec(`partition "larry   |"  gary harry`), "ok   partitioned: larry | gary harry\n")
		time.Sleep(5 * time.Second)
		checkEqual(t, "link", harry.mustExec("link gary>harry drop 30% delay 20ms jitter 5ms dup 5%"), "ok   gary>harry drop 30% delay 20ms jitter 5ms dup 5%\n")
		time.Sleep(5 * time.Second)
		checkEqual(t, "faults", larry.mustExec("faults"), strings.Join([]string{
			" FAULT                                                   ON                 SINCE           BY",
			" partition larry | gary harry                            gary harry larry   00:01:00  10s   gary",
			" link gary>harry drop 30% delay 20ms jitter 5ms dup 5%   gary harry         00:01:05  5s    harry",
			"",
		}, "\n"))
		stamp := regexp.MustCompile(`\.00[0-9]0{6}Z`)
		const cut = `"cut":true,"drop":0,"drop_pushes":false,"dup":0,"delay_seconds":0,"jitter_seconds":0}`
		checkEqual(t, "faults", stamp.ReplaceAllString(larry.json().mustExec("faults"), "Z"), `{"faults":[{"what":"partition larry | gary harry","on":["gary","harry","larry"],"since":"2000-01-01T00:01:00Z","by":"gary",`+
			`"links":[{"from":"gary","to":"larry",`+cut+`,{"from":"harry","to":"larry",`+cut+`,{"from":"larry","to":"gary",`+cut+`,{"from":"larry","to":"harry",`+cut+`],"keep":false},`+
			`{"what":"link gary>harry drop 30% delay 20ms jitter 5ms dup 5%","on":["gary","harry"],"since":"2000-01-01T00:01:05Z","by":"harry",`+
			`"links":[{"from":"gary","to":"harry","cut":false,"drop":0.3,"drop_pushes":false,"dup":0.05,"delay_seconds":0.02,"jitter_seconds":0.005}],"keep":false}]}`+"\n")
		checkEqual(t, "await", larry.mustExec("await members 1"), "ok   after 0s\n")
		checkEqual(t, "heal", harry.mustExec("heal gary>harry"), "ok   1 link healed, and the nodes see each other\n")
		checkEqual(t, "heal", harry.mustExec("heal gary<>harry"), "ok   there was nothing to heal\n")
		checkEqual(t, "heal", harry.mustExec("heal larry"), "ok   4 links healed, and the nodes see each other\n")
		for _, line := range []string{"isolate larry", "heal", "clock gary -30s", "clock gary −30s", "clock gary 0s", "link larry<>gary cut", "partition harry", "heal larry harry>gary", "heal"} {
			checkEqual(t, line, larry.json().mustExec(line), `{"ok":true}`+"\n")
		}
		checkEqual(t, "isolate", gary.mustExec("isolate larry"), "ok   larry is cut off from all others: gary harry\n")
		checkEqual(t, "clock", gary.mustExec("clock larry +5m"), "ok   larry's clock is off by +5m\n")
		checkEqual(t, "clock", gary.mustExec("clock larry 0s"), "ok   larry's clock is right\n")
		checkEqual(t, "clock", gary.mustExec("clock gary -365d"), "ok   gary's clock is off by -365d\n")
		gary.mustExec("heal")
		var shown []string
		over, cancel := context.WithCancel(t.Context())
		cancel()
		for {
			events, _ := sub.Next(over)
			if events == nil {
				break
			}
			for _, e := range events {
				if e.Kind == node.FaultInjected || e.Kind == node.FaultHealed {
					shown = append(shown, renderEvent(e, Options{})[14:])
				}
			}
		}
		if want := []string{
			"~ partition larry | gary harry    by gary",
			"~ partition larry | gary harry healed  by harry",
			"~ isolate larry | gary harry      by gary",
			"~ clock larry +5m                 by gary",
			"~ clock larry +5m healed          by gary",
			"~ isolate larry | gary harry healed  by gary",
		}; !slices.Equal(shown, want) {
			t.Errorf("the events at larry are\n%s\nwant\n%s", strings.Join(shown, "\n"), strings.Join(want, "\n"))
		}
	})
}

// Wherever a partition's sides are listed, they must include live nodes that the command didn't mention, and omit
// failed ones.
func TestPartitionNamesTheNodesOnAllSides(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry, gary := l.start("larry"), l.start("gary")
		harry, moe := l.start("harry"), l.start("moe")
		larry.mustExec("await members 4")
		harry.mustExec("await members 4")
		moe.crash()
		larry.mustExec("await members 3")
		harry.mustExec("await members 3")
		sub := harry.node.Subscribe()
		for _, c := range []struct{ order, answer, listed string }{
			{"partition larry gary", "partitioned: larry gary | harry", "partition larry gary | harry"},
			{"partition harry", "partitioned: harry | gary larry", "partition harry | gary larry"},
			{"partition gary | harry", "partitioned: gary | harry | larry", "partition gary | harry | larry"},
			{"partition gary | harry larry", "partitioned: gary | harry larry", "partition gary | harry larry"},
			{"isolate gary", "gary is cut off from all others: harry larry", "isolate gary | harry larry"},
		} {
			checkEqual(t, c.order, larry.mustExec(c.order), "ok   "+c.answer+"\n")
			if got := larry.mustExec("faults"); !strings.Contains(got, " "+c.listed+"   ") {
				t.Errorf("after %s the faults are\n%s\nwithout %s", c.order, got, c.listed)
			}
			shown := ""
			for shown == "" {
				events, _ := sub.Next(t.Context())
				for _, e := range events {
					if e.Kind == node.FaultInjected {
						shown = e.Reason
					}
				}
			}
			checkEqual(t, "the event at harry", shown, c.listed)
			gary.mustExec("heal")
		}
		larry.mustFail("partition larry gary harry", lot.Usage, "all nodes are on one side; name fewer, or put | between two groups")
	})
}

func TestFaultsAfterPartialHeal(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry")
		l.start("gary")
		l.start("harry")
		larry.mustExec("await members 3")
		for _, c := range []struct{ inject, heal, want string }{
			{"link larry<>gary drop pushes", "harry>gary", "link larry<>gary drop pushes"},
			{"link larry<>gary drop pushes", "larry>gary", "link gary>larry drop pushes"},
			{"link larry<>gary dup 5%", "gary>larry", "link larry>gary dup 5%"},
			{"isolate larry", "harry", "isolate larry | gary harry, now only gary<>larry"},
			{"isolate larry", "harry>larry", "isolate larry | gary harry, now only 3 links"},
			{"partition larry | gary", "larry>harry harry>gary", "partition larry | gary | harry, now only 4 links"},
		} {
			larry.mustExec(c.inject)
			_, _, err := larry.exec("heal " + c.heal)
			if err != nil && lot.CodeOf(err) != lot.Timeout { // "heal" times out if a remaining cut keeps nodes apart
				t.Errorf("heal %s: %v", c.heal, err)
			}
			if got := larry.mustExec("faults"); !strings.Contains(got, " "+c.want+"  ") {
				t.Errorf("after %s and heal %s: want %s in\n%s", c.inject, c.heal, c.want, got)
			}
			larry.mustExec("heal")
		}
	})
}

// "partition" must report the sides that result from all active faults combined.
func TestSecondPartition(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry")
		for _, name := range []string{"gary", "harry", "moe"} {
			l.start(name)
		}
		larry.mustExec("await members 4")
		for _, c := range []struct{ first, second, want string }{
			{"partition larry gary | harry moe", "partition larry | gary harry moe", "partitioned: larry | gary | harry moe; earlier faults are still active"},
			{"partition larry gary | harry moe", "partition larry gary | harry moe", "partitioned: larry gary | harry moe"},
			// gary can still reach harry through moe, so they stay on one side.
			{"link gary>harry cut", "partition larry | gary harry moe", "partitioned: larry | gary harry moe"},
			{"link gary>harry cut", "partition larry moe | gary harry", "partitioned: larry moe | gary | harry; earlier faults are still active"},
			{"link harry>gary delay 5ms", "partition larry moe | gary harry", "partitioned: larry moe | gary harry"},
		} {
			larry.mustExec(c.first)
			checkEqual(t, c.first+", "+c.second, larry.mustExec(c.second), "ok   "+c.want+"\n")
			larry.mustExec("heal")
		}
	})
}

// Fault descriptions are limited in length, so a long side must be abbreviated to one name and a count.
func TestShortenSidesCountsTheNodesOfLongSides(t *testing.T) {
	var many []string
	for i := range 30 {
		many = append(many, fmt.Sprintf("node-%d", i))
	}
	for _, c := range []struct {
		sides [][]string
		want  string
	}{
		{[][]string{{"larry"}, {"gary", "harry", "moe"}}, "larry | gary harry moe"},
		{[][]string{{"larry", "gary"}, many}, "larry gary | node-0 and 29 more"},
		{[][]string{many, many}, "node-0 and 29 more | node-0 and 29 more"},
	} {
		checkEqual(t, "sides", shortenSides(c.sides, 70), c.want)
	}
}

// When a node is paused, the shell that started it takes back the terminal. "pause" and "resume" must therefore suggest
// "fg", unless their output is piped.
func TestPauseExplainsForeground(t *testing.T) {
	for line, want := range map[string]string{
		"pause gary":    "ok   gary's process is stopped, until \"resume gary\"; after the pause, type \"fg\" in gary's terminal if it shows the shell\n",
		"pause gary 5s": "ok   gary's process is stopped, for 5s; after the pause, type \"fg\" in gary's terminal if it shows the shell\n",
		"resume gary": "ok   gary is running again, and the nodes see each other; " +
			"type \"fg\" in gary's terminal if it shows the shell\n",
	} {
		parsed := Parse(line)
		for width, want := range map[int]string{200: want, 0: want[:strings.Index(want, ";")] + "\n"} {
			var out strings.Builder
			c := &call{Options: Options{Width: width}, CommandLine: parsed, ctx: t.Context(), out: &out, node: pausing{}}
			c.engine = new(Engine)
			if err := c.execute(parsed.Command.run); err != nil {
				t.Fatal(err)
			}
			checkEqual(t, line, out.String(), want)
		}
	}
}

func TestLinkMentionsEarlierFaults(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry, gary := l.start("larry"), l.start("gary")
		larry.mustExec("await members 2")
		checkEqual(t, "first", larry.mustExec("link larry>gary delay 2ms"), "ok   larry>gary delay 2ms\n")
		checkEqual(t, "other direction", larry.mustExec("link gary>larry delay 2ms"), "ok   gary>larry delay 2ms\n")
		checkEqual(t, "second", gary.mustExec("link larry<>gary delay 1ms"),
			"ok   larry<>gary delay 1ms; this adds to earlier faults on the link, which are still active\n")
		larry.mustExec("heal")
		checkEqual(t, "after heal", larry.mustExec("link larry>gary delay 2ms"), "ok   larry>gary delay 2ms\n")
	})
}

// "heal" may say that the nodes see each other only if it has reconnected some that are running.
func TestHealClaimsOnlyWhatItSaw(t *testing.T) {
	for _, test := range []struct {
		name, fault string
		dead        []string
		heal, want  string
	}{
		{"one node is left", "partition a | b | c", []string{"b", "c"}, "heal", "6 links healed, but b and c are down"},
		{"the isolated node is dead", "isolate c", []string{"c"}, "heal", "4 links healed, but c is down"},
		{"the fault is kept", "isolate c --keep", []string{"c"}, "heal", "4 links healed, but c is down"},
		{"both sides have survivors", "isolate a", []string{"c"}, "heal", "4 links healed, and the nodes see each other; c is down"},
		{"the dead node had no part in it", "link a<>b dup 5%", []string{"c"}, "heal", "2 links healed, and the nodes see each other"},
		{"the way back is still cut", "isolate a", nil, "heal a>*", `2 links healed, but b>a is still cut: check "faults"`},
	} {
		t.Run(test.name, func(t *testing.T) {
			withCluster(t, func(t *testing.T, l *testCluster) {
				a, b, c := l.startABC()
				a.mustExec(test.fault)
				for _, name := range test.dead {
					map[string]*terminal{"b": b, "c": c}[name].crash()
				}

				checkEqual(t, test.heal+" after "+test.fault, a.mustExec(test.heal), "ok   "+test.want+"\n")
			})
		})
	}
}
