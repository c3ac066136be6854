package tab

import (
	"context"
	"encoding/json"
	"fmt"
	"html"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"parking/cmd/internal/exercise"
	"parking/cmd/internal/session"
	"parking/lot"
	"parking/node/lab/watch"
	"parking/node/testkit"
)

// reported holds a decoded event of any kind.
type reported struct {
	Kind, Node, From, To, State, What, Answer, Turn, Lane string
	At, Sent                                              float64
	ID, Number                                            int
	OK, Routine, TCP                                      bool
	Figures                                               [][2]string
	Slide                                                 *watch.Slide
	Code                                                  lot.Code
	Effects                                               struct{ Links []struct{ From, To string } }
	Values                                                map[string]float64
}

// page stands in for the web page: it sends inputs to a Tab and collects its events.
type page struct {
	t      *testing.T
	inputs chan Input
	count  int

	mu     sync.Mutex
	events []reported
}

// inTab marks the test as parallel, runs a Tab in virtual time and calls f once setup is complete.
func inTab(t *testing.T, s Setup, f func(*page)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := &page{t: t, inputs: make(chan Input)}
		tab, err := New(s, func(event []byte) {
			var e reported
			if err := json.Unmarshal(event, &e); err != nil {
				t.Errorf("cannot decode the tab's event %s as JSON: %v", event, err)
			}
			p.mu.Lock()
			defer p.mu.Unlock()
			p.events = append(p.events, e)
		})
		if err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { tab.Run(ctx, p.inputs) })
		defer time.Sleep(15 * time.Second) // let memberlist's pending probes time out, or synctest panics
		defer running.Wait()
		defer stop()
		if r := p.await("the setup", func(e reported) bool { return e.Kind == "reply" }); !r.OK {
			t.Fatal(r.Answer)
		}
		f(p)
	})
}

func (p *page) find(isWanted func(reported) bool) (found []reported) {
	synctest.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, e := range p.events {
		if isWanted(e) {
			found = append(found, e)
		}
	}
	return found
}

// await returns the first matching event, waiting up to a minute.
func (p *page) await(what string, isWanted func(reported) bool) reported {
	p.t.Helper()
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(latency / 3) {
		if found := p.find(isWanted); len(found) > 0 {
			return found[0]
		}
	}
	p.t.Fatalf("no event about %s", what)
	return reported{}
}

func (p *page) ask(in Input) reported {
	p.t.Helper()
	p.count++
	in.Number = p.count
	p.inputs <- in
	return p.await(in.Kind+" "+in.Line, func(e reported) bool { return e.Kind == "reply" && e.Number == in.Number })
}

// want runs a command such as "larry> read", and requires the answer to contain text. To expect a failure, start text
// with "error: ".
func (p *page) want(typed, text string) {
	p.t.Helper()
	node, line, _ := strings.Cut(typed, "> ")
	text, mustFail := strings.CutPrefix(text, "error: ")
	if r := p.ask(Input{Kind: "command", Node: node, Line: line}); r.OK == mustFail || !strings.Contains(r.Answer, text) {
		p.t.Fatalf("%s: ok is %v, and the answer is\n%s\nwant %q", typed, r.OK, r.Answer, text)
	}
}

func TestKeptPartitionOutlivesRestart(t *testing.T) {
	inTab(t, Setup{}, func(p *page) {
		p.want("gary> isolate --keep larry", "larry is cut off")
		p.want("gary> track_entry TAXI 1", "99 of 100")
		p.want("gary> kill-node larry", "larry was killed")
		p.want("gary> restart larry", "larry starts again")
		p.want("larry> faults", "isolate larry | gary harry --keep")
		p.want("larry> await vehicle TAXI 5s", "error: TAXI")
		p.want("larry> heal", "4 links healed")
		p.want("larry> await vehicle TAXI", "ok")
	})
}

func TestAwaitGatesWaitsForTakeover(t *testing.T) {
	inTab(t, Setup{}, func(p *page) {
		p.want("gary> await gates", "ok")
		p.want("gary> pause larry", "all traffic of larry is cut")
		p.want("gary> await gates 100ms", "error: but has not answered")
		p.want("gary> await gates 30s", "ok")
		p.want("gary> await gates 2 nodes 1ms", "ok")
	})
}

func TestNodesEndAndStartAgain(t *testing.T) {
	inTab(t, Setup{}, func(p *page) {
		p.want(`larry> track_entry "ABC 123" 1`, "99 of 100")
		p.want("larry> await converged", "same on gary harry")
		p.want("gary> kill-node larry", "larry was killed")
		p.want("gary> await gates 2 nodes", "ok")
		p.want("larry> read", `error: larry does not run; "restart larry"`)
		p.want("gary> verdict", "have 1 acknowledged change") // the verdict must use larry's history even though larry is dead
		p.want("gary> restart larry", "larry starts again")
		p.want("gary> larry> read", "ABC 123")
		p.want("harry> kill-node", "harry dies")
		p.want("gary> await members 2", "ok")
		p.want("gary> story", "gary> kill-node larry")
		p.want("larry> quit", "larry has left")
		p.want("gary> kill-node", "gary dies")
		p.await("gary's death", func(e reported) bool { return e.Turn == "died" && e.Node == "gary" })
		if r := p.ask(Input{Kind: "measure"}); r.Values["accepted"] != 1 || r.Values["lost"] != 1 {
			t.Errorf("measuring without nodes: got %v (%s), want 1 accepted and 1 lost", r.Values, r.Answer)
		}
		p.want("gary> restart harry", "harry starts again")
		p.want("harry> read", "0 of 100 taken")
		var lives []string
		for _, e := range p.find(func(e reported) bool { return e.Kind == "life" }) {
			lives = append(lives, e.Node+" "+e.Turn)
		}
		const want = "larry started, gary started, harry started, larry died, larry started, harry died, larry leaving, larry left, gary died, harry started"
		if got := strings.Join(lives, ", "); got != want {
			t.Errorf("the page shows\n%s, want\n%s", got, want)
		}
	})
}

// Setup must finish within startupTime under either ledger, or a side-by-side comparison would delay one ledger's inputs.
func TestPreparedLot(t *testing.T) {
	for _, ledger := range []string{"crdt", "raft"} {
		t.Run(ledger, func(t *testing.T) {
			inTab(t, Setup{Ledger: ledger, Spaces: 6, SpreadsGates: true, Vehicles: []lot.Plate{"TAXI", "VAN"}}, func(p *page) {
				first := p.await("the first start", func(e reported) bool { return e.Kind == "life" })
				if took := float64(now()) - first.At; took > float64(startupTime.Milliseconds()) {
					t.Errorf("the setup has taken %.0f ms", took)
				}
				p.want("harry> read", "2 of 6 taken")
				p.want("harry> await gates 3 nodes 1ms", "ok")
				p.want("gary> track_exit TAXI", "5 of 6")
				if got := p.ask(Input{Kind: "measure"}).Figures[0][1]; got != "1" {
					t.Errorf("the user has let %s vehicles in or out, want 1", got)
				}
			})
		})
	}
}

func TestFurtherNodes(t *testing.T) {
	for _, ledger := range []string{"crdt", "raft"} {
		t.Run(ledger, func(t *testing.T) {
			inTab(t, Setup{Ledger: ledger, Spaces: 6, Vehicles: []lot.Plate{"TAXI"}}, func(p *page) {
				p.want("larry> set spaces 4", "ok")
				p.want("larry> start mary", "mary has started")
				p.await("the command", func(e reported) bool { return e.Kind == "command" && strings.Contains(e.Answer, "mary has started") })
				p.want("mary> read", "1 of 4 taken")
				p.want("larry> start mary", "error: mary is already running")
				for _, line := range []string{"start", "start a b", "start Moe", "start moe --ledger raft"} {
					p.want("larry> "+line, `error: "start" takes one node name`)
				}
				p.inputs <- Input{Kind: "command", Number: -1, Node: "larry", Line: "gary> start moe"}
				time.Sleep(time.Millisecond) // moe is still starting, but must count towards the limit
				p.want("larry> start curly", "error: room for 5 nodes")
				p.want("larry> await members 5", "ok")
				p.want("larry> kill-node mary", "mary was killed")
				p.want("mary> start mary", "mary has started")
				p.want("mary> await vehicle TAXI", "ok")
				p.want("larry> story", "start mary moe")
			})
		})
	}
}

// The page offers to restart any dead node, so "restart" must work even at a node that runs with --no-faults.
func TestDeadNodesOfASessionStartAgain(t *testing.T) {
	answer := "start larry gary --spaces 3 --no-faults\nkill larry"
	inTab(t, Setup{Lesson: 1, Answer: &answer}, func(p *page) {
		p.want("gary> restart larry", "larry starts again")
		p.want("larry> read", "0 of 3 taken")
	})
}

// The commands that grade an exercise appear on the page too, so they must not print JSON.
func TestCheckPrintsNoJSON(t *testing.T) {
	inTab(t, Setup{Lesson: 1, Answer: &session.Lessons()[0].Answer}, func(p *page) {
		p.await("the check's read", func(e reported) bool { return e.Kind == "command" && strings.Contains(e.Answer, "0 of 100 taken") })
		if found := p.find(func(e reported) bool { return strings.HasPrefix(e.Answer, "{") }); len(found) > 0 {
			t.Errorf("the page shows the answer %s", found[0].Answer)
		}
	})
}

func TestFaults(t *testing.T) {
	inTab(t, Setup{}, func(p *page) {
		p.want("gary> pause larry", `all traffic of larry is cut, until "resume larry": a browser tab cannot stop one node`)
		p.want("gary> await members 2", "ok")
		p.want("gary> resume larry", "larry is running again")
		p.want("harry> pause harry 1s", "all traffic of harry is cut, for 1s")
		p.want("gary> clock gary +5m", "off by +5m")
		p.want("gary> link larry>gary delay 1s", "ok")
		p.want("gary> heal", "gary's clock is right")
		p.want("gary> cookie rotate", "error: keep their cookie")
		p.want("gary> ui", "error: already on the live page")
		p.want("gary> restart moe", `error: "moe" has never run here`)
		p.want("moe> read", "error: unknown node moe; running nodes: larry gary harry")
	})
}

func TestPageLearnsOfAPartlyHealedDelay(t *testing.T) {
	for line, want := range map[string]string{
		"heal larry":       "[{gary harry}]",
		"heal larry<>gary": "[{gary harry} {harry larry}]",
		"restart larry":    "[{gary harry}]",
	} {
		t.Run(line, func(t *testing.T) {
			inTab(t, Setup{}, func(p *page) {
				p.want("larry> link * delay 20ms", "ok")

				p.want("larry> "+line, "ok")
				time.Sleep(5 * time.Second)

				reports := p.find(func(e reported) bool { return e.Kind == "fault" })
				if got := fmt.Sprint(reports[len(reports)-1].Effects.Links); got != want {
					p.t.Errorf("after %q, the page's last report has the links %s, want %s", line, got, want)
				}
			})
		})
	}
}

func TestExercises(t *testing.T) {
	lessons := session.Lessons()
	for name, c := range map[string]struct {
		lesson       int
		answer, want string
	}{
		"right":           {1, lessons[0].Answer, "Your session solves the exercise."},
		"with CR and BOM": {1, "\ufeff" + strings.ReplaceAll(lessons[0].Answer, "\n", "\r\n"), "Your session solves the exercise."},
		"wrong":           {1, "start larry gary --ledger crdt", "no step records its exit"},
		"failed step":     {1, "start larry\nlarry> spaces\n   <7>", "expected   &lt;7&gt;"},
		"no session":      {1, "<b>hello", "my.park:1: no nodes are running at this point; start &#34;&lt;b&#34;"},
		"unusable flag":   {1, "start larry gary --bind 0.0.0.0", "a node in a browser tab only accepts"},
		"bad setting":     {1, "start larry --spaces 0", "my.park:1: spaces 0: a lot has 1 to"},
		"bad settings":    {1, "start larry --spaces 0 --gates 0", "256 gates\nspaces 0"},
		"with a bug":      {7, lessons[6].Answer, "go run ./cmd/parking learn 7 my.park"},
	} {
		t.Run(name, func(t *testing.T) {
			inTab(t, Setup{Lesson: c.lesson, Answer: &c.answer}, func(p *page) {
				s := p.await("the result", func(e reported) bool { return e.Slide != nil && e.Slide.Outcome != "" }).Slide
				if !strings.Contains(s.Text+s.Outcome, c.want) {
					t.Errorf("the page says %q and %q, want %q", s.Text, s.Outcome, c.want)
				}
				if s.IsRight != strings.HasPrefix(s.Outcome, "Your session") {
					t.Errorf("IsRight is %v beside %q", s.IsRight, s.Outcome)
				}
			})
		})
	}
}

// The feedback on a wrong answer must quote the step that failed. Here, the third vehicle arrives before gary has taken
// over the gate. Only virtual time can guarantee that order.
func TestFeedbackQuotesFailedStep(t *testing.T) {
	const answer = `start larry gary --spaces 2 --ledger crdt
larry> await converged 2 nodes
larry> partition larry | gary
gary> track_entry "GARY 1" 1
gary> track_entry "GARY 2" 1
! gary> gate 1 enter "THIRD"`

	wantJudgement(t, 8, answer, `put "gary> await members 1" and then "gary> await gates 1 node" before it.</p>`+
		`<pre>line 6: gary> gate 1 enter "THIRD"`+"\nerror: ")
}

// A correct answer to lesson 2 must pass even if the vehicle takes longer to replicate than the default "await"
// timeout. Pull-based replication can be that slow by chance; here, a slow link forces it.
func TestSlowDetourSolvesExercise(t *testing.T) {
	const answer = `start larry gary harry --ledger crdt
larry> await converged 3 nodes
larry> link larry>gary cut
larry> link larry>harry delay 12s`

	wantJudgement(t, 2, answer, "Your session solves the exercise.")
}

// Some exercises ask for a session that exposes a planted bug. The browser version can't plant bugs, so it checks only
// a necessary condition. These are its responses when a session with a fault does and doesn't meet that condition.
const (
	notFullyChecked = "Your session has only been partly checked."
	unmetCondition  = "does not solve the exercise yet: the bug only appears if"
)

// The tab can't plant an exercise's bug, but it must still reject answers that have no chance of exposing it.
func TestExercisesWithBug(t *testing.T) {
	const cut, heal = "larry> isolate gary\n", "larry> heal\n"
	nearMisses := map[int]string{
		3:  cut + heal + "larry> track_entry A 1",
		4:  "larry> gate 1 enter A\n" + cut + "larry> gate 1 enter B\nlarry> gate 2 enter C",
		5:  cut + "larry> track_entry A 1\ngary> track_entry B 1\nlarry> track_exit A",
		7:  "larry> gate 1 enter A\n" + cut + "larry> track_entry B 1",
		10: "larry> track_entry A 1\n" + cut + heal + "larry> track_exit A",
	}
	for _, l := range session.Lessons() {
		if exercise.Of(l.Number).Bug == "" {
			continue
		}
		first, _, _ := strings.Cut(l.Answer, "\n\n")
		for name, c := range map[string]struct{ answer, want string }{
			"given":        {l.Answer, notFullyChecked},
			"first lines":  {first, "it never causes a fault"},
			"only a fault": {first + "\nlarry> await converged\n" + cut + heal, unmetCondition},
			"near miss":    {first + "\n" + nearMisses[l.Number], unmetCondition},
		} {
			t.Run(strconv.Itoa(l.Number)+"/"+name, func(t *testing.T) { wantJudgement(t, l.Number, c.answer, c.want) })
		}
	}
}

func wantJudgement(t *testing.T, lesson int, answer, want string) {
	t.Helper()
	inTab(t, Setup{Lesson: lesson, Answer: &answer}, func(p *page) {
		s := p.await("the result", func(e reported) bool { return e.Slide != nil && e.Slide.Outcome != "" }).Slide
		if got := html.UnescapeString(s.Text) + s.Outcome; !strings.Contains(got, want) {
			t.Errorf("the page says %q, want %q", got, want)
		}
	})
}

// The tab must grade the sample answers in ../exercise/testdata as "parking learn" does, except that it can't plant
// bugs or pause processes.
func TestStoredAnswers(t *testing.T) {
	files, err := filepath.Glob("../exercise/testdata/*.park")
	if err != nil || len(files) < 100 {
		t.Fatalf("there are only %d answers: %v", len(files), err)
	}
	for i, file := range files {
		if !testkit.Long && i%20 != 0 {
			continue
		}
		content, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		answer, name := string(content), filepath.Base(file)
		lesson, _ := strconv.Atoi(strings.Split(name, "-")[0])
		_, want, isWrong := strings.Cut(strings.TrimSpace(answer), "\n# missing: ")
		if isWrong != strings.Contains(name, "-wrong-") {
			t.Fatalf("%s: only a wrong answer must end with a line that says what is missing", name)
		}
		switch {
		case name == "7-right-follower-after-move.park", name == "1-right-gary-pauses-itself.park": // a tab can't freeze a node
			want = pauseNote
		case name == "4-wrong-different-gates.park", name == "10-wrong-kill-leader.park", name == "10-wrong-race-with-the-kill.park":
			want = unmetCondition
		case exercise.Of(lesson).Bug != "" && (!isWrong || strings.Contains(want, "with the bug")):
			want = notFullyChecked
		case !isWrong:
			want = "Your session solves the exercise."
		}
		t.Run(name, func(t *testing.T) { wantJudgement(t, lesson, answer, want) })
	}
}

func TestUnusableSetup(t *testing.T) {
	for want, s := range map[string]Setup{"unknown lesson 99": {Lesson: 99}, "unknown lesson -1": {Lesson: -1}, `unknown ledger "paxos": expected crdt or raft`: {Ledger: "paxos"}} {
		if _, err := New(s, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v gives %v, want %q", s, err, want)
		}
	}
}
