package demo

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"

	"golang.org/x/term"

	"parking/cmd/internal/process"
	"parking/cmd/internal/session"
	"parking/cmd/internal/slides"
	"parking/node/lab/watch"
	"parking/node/wait"
	"parking/repl/console"
)

// FullLotInTwoHalves returns the default session for comparing ledgers. It nearly fills the lot, partitions the
// cluster, and then sends vehicles to both sides.
func FullLotInTwoHalves() string {
	var b strings.Builder
	enter := func(node, plate string, count int) {
		for i := range count {
			fmt.Fprintf(&b, "%s> gate %d enter \"%s %d\"\n", node, i%4+1, plate, i+1)
		}
	}
	fmt.Fprintln(&b, "start larry gary harry --spaces 100\nharry> await members 3")
	enter("larry", "CAR", 95)
	fmt.Fprintln(&b, "harry> await converged\ngary> partition larry | gary harry\n"+
		"larry> await members 1\ngary> await members 2\ngary> await gates 2 nodes")
	enter("larry", "LARRY", 10)
	enter("gary", "GARY", 10)
	fmt.Fprintln(&b, "gary> heal\nlarry> await members 3\nlarry> await converged")
	return b.String()
}

// CompareLedgers plays a session once per ledger and prints the figures side by side.
func CompareLedgers(ctx context.Context, sig *console.Signals, script *session.Script) error {
	results := make(map[string]session.Figures)
	for _, ledger := range []string{"crdt", "raft"} {
		fmt.Fprintf(os.Stderr, "playing %s with --ledger %s\n", script.Name, ledger)
		figures, err := playWithLedger(ctx, sig, script, ledger)
		if err != nil {
			return fmt.Errorf("with --ledger %s: %w", ledger, err)
		}
		results[ledger] = figures
	}
	session.PrintComparison(os.Stdout, results["crdt"], results["raft"])
	return nil
}

// playWithLedger plays a session silently, ignoring its expectations, and returns the final figures.
func playWithLedger(ctx context.Context, sig *console.Signals, script *session.Script, ledger string) (session.Figures, error) {
	d := &Demo{Config: session.DefaultConfig()}
	d.Ledger = ledger
	d.AnyAnswer = true
	d.Show = session.ShowNothing
	if _, err := d.prepareExecutable(ctx, sig); err != nil {
		return nil, err
	}
	player, err := session.Open(d.Config, script)
	if err != nil {
		return nil, err
	}
	var got session.Figures
	err = player.Play(ctx).Err
	if err == nil {
		got, err = measure(ctx, player.Group)
	}
	closeErr := player.Close()
	return got, cmp.Or(err, closeErr)
}

// measure returns the cluster's figures so far, or nil if no node is running.
func measure(ctx context.Context, nodes *process.Group) (session.Figures, error) {
	n := session.FirstAwake(ctx, nodes)
	if n == nil {
		return nil, nil
	}
	return session.Measure(ctx, n.Client)
}

// CompareOnPage is like [CompareLedgers] but presents both runs and their figures on the live page. The Raft run is
// nested in the CRDT run's afterSession hook, so that it can reuse the page server.
func (d Demo) CompareOnPage(ctx context.Context, sig *console.Signals, script *session.Script) error {
	d.UI = true
	d.AnyAnswer = true
	d.Ledger = "crdt"
	d.StepByStep = term.IsTerminal(int(os.Stdin.Fd()))
	d.afterSession = func(ctx context.Context, s *demoCluster, screen *session.Screen) error {
		crdt, err := measure(ctx, s.group)
		if err != nil {
			return err
		}
		s.Update(func(slide *watch.Slide) {
			slide.Section = "the same session with --ledger raft"
			slide.Outcome = ""
		})
		if screen.Next == nil {
			wait.For(ctx, 2*slides.MinPause)
		} else if err := screen.Next(ctx); err != nil {
			return err
		}
		again := d
		again.Ledger = "raft"
		again.server = s.server
		again.afterSession = func(ctx context.Context, s *demoCluster, _ *session.Screen) error {
			raft, err := measure(ctx, s.group)
			if err != nil {
				return err
			}
			fmt.Println()
			session.PrintComparison(os.Stdout, crdt, raft)
			s.Update(func(slide *watch.Slide) {
				slide.Heading = "Both ledgers"
				slide.Text = renderComparison(crdt, raft)
				slide.Last = nil
				slide.Outcome = slides.SessionOver
			})
			return d.keepNodes(ctx, sig, s, script)
		}
		return again.play(ctx, sig, []*session.Script{script})
	}
	return d.play(ctx, sig, []*session.Script{script})
}

// renderComparison formats both ledgers' figures as an HTML table.
func renderComparison(crdt, raft session.Figures) string {
	var table strings.Builder
	table.WriteString("| | crdt | raft |\n|-|-|-|\n")
	ofRaft := raft.Rows()
	for i, row := range crdt.Rows() {
		fmt.Fprintf(&table, "| %s | %s | %s |\n", row[0], row[1], ofRaft[i][1])
	}
	return slides.ToHTML(table.String())
}
