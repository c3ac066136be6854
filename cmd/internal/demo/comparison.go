package demo

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"golang.org/x/term"

	"parking/cmd/internal/process"
	"parking/cmd/internal/session"
	"parking/cmd/internal/slides"
	"parking/node"
	"parking/node/lab/audit"
	"parking/node/lab/verdict"
	"parking/node/lab/watch"
	"parking/node/wait"
	"parking/repl"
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

// A column is one run in a comparison.
type column struct {
	ledger  string
	ack     int
	figures verdict.Figures
}

func (c column) title() string {
	if c.ack == 0 {
		return c.ledger
	}
	return fmt.Sprintf("%s --ack %d", c.ledger, c.ack)
}

// CompareLedgers plays a session once per ledger and prints the figures side by side. If ack is positive, it adds a run
// under the CRDT ledger with that --ack.
func CompareLedgers(ctx context.Context, sig *console.Signals, script *session.Script, ack int) (err error) {
	columns := []column{{ledger: node.Ledger}, {ledger: node.RaftLedger}}
	if ack > 0 {
		columns = append(columns, column{ledger: node.Ledger, ack: ack})
	}
	for i, c := range columns {
		fmt.Fprintf(os.Stderr, "playing %s with --ledger %s\n", script.Name, c.title())
		columns[i].figures, err = c.play(ctx, sig, script)
		if err != nil {
			return fmt.Errorf("with --ledger %s: %w", c.title(), err)
		}
	}
	printComparison(os.Stdout, columns)
	return nil
}

// play plays a session silently, ignoring its expectations, and returns its figures.
func (c column) play(ctx context.Context, sig *console.Signals, script *session.Script) (got verdict.Figures, err error) {
	d := &Demo{Config: session.DefaultConfig()}
	d.Ledger = c.ledger
	d.Ack = c.ack
	d.AnyAnswer = true
	d.Show = session.ShowNothing
	if _, err := d.prepareExecutable(ctx, sig); err != nil {
		return got, err
	}
	player, err := session.Open(d.Config, script)
	if err != nil {
		return got, err
	}
	err = player.Play(ctx).Err
	if err == nil {
		got, err = measure(ctx, player.Group, c.ledger)
	}
	closeErr := player.Close()
	return got, cmp.Or(err, closeErr)
}

// How long running nodes get to show that they have a change whose author has died. A CRDT node only has to record its
// arrival, but Raft nodes must elect a leader before they can apply it.
var settleTimes = map[string]time.Duration{node.Ledger: 500 * time.Millisecond, node.RaftLedger: 5 * time.Second}

// measure returns the figures of a session that has just ended. Before it counts a change as lost, it heals all faults
// and lets the nodes settle, as Jepsen does before its final reads. That time isn't measured.
func measure(ctx context.Context, nodes *process.Group, ledger string) (verdict.Figures, error) {
	end := time.Now()
	count := func() (verdict.Figures, error) {
		histories, err := nodes.Histories()
		if err != nil {
			return verdict.Figures{}, err
		}
		return audit.Measure(histories, time.Time{}, end)
	}
	figures, err := count()
	if figures.Lost == 0 {
		return figures, err
	}
	n := session.FirstAwake(ctx, nodes)
	if n == nil {
		return figures, nil
	}
	// The nodes may refuse, as with --no-faults, but then there is nothing to heal.
	_ = n.Client.Exec(ctx, repl.Parse("heal"), repl.Options{Format: repl.Table}, io.Discard, io.Discard)
	settling, cancel := context.WithTimeout(ctx, settleTimes[ledger])
	defer cancel()
	for figures.Lost > 0 && wait.For(settling, 100*time.Millisecond) {
		var settled verdict.Figures
		settled, err = count()
		figures.Lost = settled.Lost
	}
	return figures, cmp.Or(ctx.Err(), err)
}

// CompareOnPage is like [CompareLedgers] but presents both runs and their figures on the live page. The Raft run is
// nested in the CRDT run's afterSession hook, so that it can reuse the page server.
func (d Demo) CompareOnPage(ctx context.Context, sig *console.Signals, script *session.Script) error {
	d.UI = true
	d.AnyAnswer = true
	d.Ledger = "crdt"
	d.StepByStep = term.IsTerminal(int(os.Stdin.Fd()))
	d.afterSession = func(ctx context.Context, s *demoCluster, screen *session.Screen) error {
		crdt, err := measure(ctx, s.group, node.Ledger)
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
			raft, err := measure(ctx, s.group, node.RaftLedger)
			if err != nil {
				return err
			}
			fmt.Println()
			printComparison(os.Stdout, []column{{ledger: node.Ledger, figures: crdt}, {ledger: node.RaftLedger, figures: raft}})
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

// printComparison prints the runs' figures side by side.
func printComparison(out io.Writer, columns []column) {
	lines := []string{fmt.Sprintf("%-46s", "")}
	for _, row := range session.FigureRows(verdict.Figures{}) {
		lines = append(lines, fmt.Sprintf("%-46s", row[0]))
	}
	for _, c := range columns {
		width := max(9, len(c.title())+3)
		lines[0] += fmt.Sprintf("%*s", width, c.title())
		for i, row := range session.FigureRows(c.figures) {
			lines[i+1] += fmt.Sprintf("%*s", width, row[1])
		}
	}
	fmt.Fprintln(out, strings.Join(lines, "\n"))
}

// renderComparison formats both ledgers' figures as an HTML table.
func renderComparison(crdt, raft verdict.Figures) string {
	var table strings.Builder
	table.WriteString("| | crdt | raft |\n|-|-|-|\n")
	ofRaft := session.FigureRows(raft)
	for i, row := range session.FigureRows(crdt) {
		fmt.Fprintf(&table, "| %s | %s | %s |\n", row[0], row[1], ofRaft[i][1])
	}
	return slides.ToHTML(table.String())
}
