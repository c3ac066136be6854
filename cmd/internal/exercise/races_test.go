package exercise

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parking/cmd/internal/session"
	"parking/node"
	"parking/repl"
)

// fakeNodes is a cluster with scripted JSON answers, which lets a test force the unlucky outcome of a race.
type fakeNodes struct {
	running []string
	sent    []string                    // commands so far, as "NODE> COMMAND"
	answer  func(command string) string // returns JSON, or "" for plain success
}

func (f *fakeNodes) Start(_ context.Context, names, _ []string) error {
	f.running = append(f.running, names...)
	return nil
}

func (f *fakeNodes) End(_ context.Context, name string, _ session.Ending) error {
	f.running = slices.DeleteFunc(f.running, func(n string) bool { return n == name })
	return nil
}

func (f *fakeNodes) Shell(name string) *repl.Shell {
	return &repl.Shell{Name: name, Session: fakeSession{nodes: f, name: name}}
}

func (f *fakeNodes) Running() []string { return slices.Clone(f.running) }

func (f *fakeNodes) Check() error { return nil }

func (f *fakeNodes) hasSent(command string) bool { return slices.Contains(f.sent, command) }

type fakeSession struct {
	repl.Session
	nodes *fakeNodes
	name  string
}

func (s fakeSession) Exec(_ context.Context, line repl.CommandLine, opt repl.Options, _, _ io.Writer) error {
	if line.Name() == "resume" { // not recorded, as it would race with the paused node's command
		return nil
	}
	command := s.name + "> " + line.Text
	document := cmp.Or(s.nodes.answer(command), `{"ok":true}`)
	s.nodes.sent = append(s.nodes.sent, command)
	if opt.Document == nil {
		return nil
	}
	_, err := io.WriteString(opt.Document, document)
	return err
}

func (f *fakeNodes) grade(t *testing.T, lesson int, lines ...string) error {
	t.Helper()
	script, err := session.Parse("my.park", strings.NewReader(strings.Join(lines, "\n")))
	if err != nil {
		t.Fatal(err)
	}
	opt := session.DefaultOptions()
	opt.Show = session.ShowNothing
	return Of(lesson).Check(t.Context(), opt, script, f, node.Ledger)
}

const (
	plateListed = `{"vehicles":[{"plate":"ABC 123"}]}`
	pauseListed = `{"faults":[{"what":"pause gary","links":[]}]}`
)

// Lesson 1's exercise is to make gary list a vehicle that has left. A solution that pauses gary must pass even if gary,
// once resumed, applies the queued exit before answering "read".
func TestStaleReadAtPausedNode(t *testing.T) {
	f := new(fakeNodes)
	f.answer = func(command string) string {
		switch {
		case command == "gary> read" && !f.hasSent("larry> pause gary"):
			return plateListed
		case command == "larry> faults":
			return pauseListed
		}
		return ""
	}

	err := f.grade(t, 1, "start larry gary", `larry> track_entry "ABC 123"`, "larry> pause gary", `larry> track_exit "ABC 123"`)

	if err != nil {
		t.Errorf("grading an exit during gary's pause: got %q, want a pass", err)
	}
}

// Lesson 9's exercise is to lose an entry. A solution that only delays the entry by pausing gary must fail even if
// gary, once resumed, answers its first command before applying the queued entry.
func TestEntryWaitsAtPausedNode(t *testing.T) {
	f := new(fakeNodes)
	f.answer = func(command string) string {
		hasCaughtUp := slices.ContainsFunc(f.sent, func(sent string) bool { return strings.HasPrefix(sent, "gary>") })
		switch {
		case command == "gary> read" && hasCaughtUp:
			return plateListed
		case command == "larry> faults":
			return pauseListed
		case command == "gary> verdict":
			return `{"outcome":"kept"}`
		}
		return ""
	}

	err := f.grade(t, 9, "start larry gary", "larry> pause gary", `larry> track_entry "ABC 123"`, "kill larry", "start harry")

	if want := "gary still lists it"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("grading an entry during gary's pause: got %v, want an error containing %q", err, want)
	}
}

// Lesson 6's exercise is to get larry declared dead while it still runs a gate. A solution must pass even if larry's
// gates fail over before the grader can query larry.
func TestTakeoverRightAfterCut(t *testing.T) {
	const firstCut, secondCut = "gary> link larry>gary cut", "gary> link larry>harry cut"
	f := new(fakeNodes)
	f.answer = func(command string) string {
		isSilenced := f.hasSent(secondCut)
		switch {
		case command == "larry> gates" && !isSilenced:
			return `{"gates":[{"owners":["larry"]}]}`
		case command == "larry> faults" && isSilenced && !f.hasSent("gary> heal"):
			return `{"faults":[{"links":[{"from":"larry","to":"gary","cut":true},{"from":"larry","to":"harry","cut":true}]}]}`
		}
		return ""
	}

	err := f.grade(t, 6, "start larry gary harry", firstCut, secondCut, "gary> await gates 2 nodes", "gary> heal")

	if err != nil {
		t.Errorf("grading two cuts and a takeover: got %q, want a pass", err)
	}
}

// Lesson 6 judges a cut by the links that it affects, however they were written.
func TestCutWithWildcard(t *testing.T) {
	const (
		fromLarry = `{"from":"larry","to":"gary","cut":true},{"from":"larry","to":"harry","cut":true}`
		toLarry   = `{"from":"gary","to":"larry","cut":true}`
		toGary    = `{"from":"larry","to":"gary","cut":true},{"from":"harry","to":"gary","cut":true}`
	)
	for _, test := range []struct{ ends, links, want string }{
		{"larry>*", fromLarry, "<nil>"},
		{"*", fromLarry + "," + toLarry, "blocks messages to larry"},
		{"*>gary", toGary, "is not needed"},
	} {
		cut := "gary> link " + test.ends + " cut"
		f := new(fakeNodes)
		f.answer = func(command string) string {
			switch {
			case command == "larry> gates" && !f.hasSent(cut):
				return `{"gates":[{"owners":["larry"]}]}`
			case command == "larry> faults" && f.hasSent(cut) && !f.hasSent("gary> heal"):
				return `{"faults":[{"links":[` + test.links + `]}]}`
			}
			return ""
		}

		err := f.grade(t, 6, "start larry gary harry", cut, "gary> await gates 2 nodes", "gary> heal")

		if got := fmt.Sprint(err); !strings.Contains(got, test.want) {
			t.Errorf("grading %q: got %q, want %q", cut, got, test.want)
		}
	}
}

func TestLessonWithoutRules(t *testing.T) {
	f := &fakeNodes{answer: func(string) string { return "" }}

	err := f.grade(t, 99, "start larry")

	if want := "lesson 99 has no grading rules"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("grading an answer to a new lesson: got %v, want an error containing %q", err, want)
	}
}

// Nothing in a session marks the end of a timed pause, so each grader must notice it by itself.
func TestExpiredPauseIsOver(t *testing.T) {
	for _, test := range []struct {
		name    string
		lesson  int
		session []string
		want    string // part of the grade
	}{
		{
			name:    "harry relays the exit",
			lesson:  1,
			session: []string{"larry> link larry>gary cut", "larry> pause harry 1s", `larry> track_exit "ABC 123"`, "larry> read"},
			want:    "the exit on line 4 can reach gary",
		},
		{
			name:    "gary pulls from harry",
			lesson:  2,
			session: []string{"larry> link larry>gary cut", "larry> pause harry 1s"},
			want:    "<nil>",
		},
		{
			name:    "gary gets the entry before larry dies",
			lesson:  9,
			session: []string{"larry> pause gary 1s", "larry> track_entry CAR 1", "larry> read", "kill larry"},
			want:    "the entry on line 3 can reach gary",
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := new(fakeNodes)
				f.answer = func(command string) string {
					switch command {
					case "larry> read":
						time.Sleep(2 * time.Second)
					case `gary> await vehicle "DETOUR 1"`:
						time.Sleep(10 * time.Second)
						return `{"error":"timed out"}`
					case "gary> members":
						return `{"members":[{"name":"harry"}]}`
					case "larry> faults":
						if f.hasSent("larry> link larry>gary cut") {
							return `{"faults":[{"links":[{"from":"larry","to":"gary","cut":true}]}]}`
						}
					}
					return ""
				}

				err := f.grade(t, test.lesson, append([]string{"start larry gary harry"}, test.session...)...)

				if !strings.Contains(fmt.Sprint(err), test.want) {
					t.Errorf("grading %q: got %v, want %s", test.session, err, test.want)
				}
			})
		})
	}
}
