// Package demo is the front end of "parking demo", "parking compare" and "parking learn". Package session plays the
// scripts; this package connects it to the terminal, the live page and recordings, and handles pacing, keys and course
// progress.
//
// Start with [Demo.Run] in play.go. stay.go keeps the nodes running after a session, and lesson.go adds the course.
package demo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/term"

	"parking/cmd/internal/host"
	"parking/cmd/internal/session"
	"parking/cmd/internal/slides"
	"parking/node"
	"parking/node/lab/watch"
	"parking/repl"
	"parking/repl/console"
	"parking/repl/prompt"
	"parking/repl/settings"
	"parking/scripts"
)

// Demo implements "parking demo". Its exported fields hold the command's flags and environment.
type Demo struct {
	session.Config
	settings.TerminalFlags
	settings.Sources
	Version    string
	Pace       time.Duration
	StepByStep bool // wait for a key before each step
	RecordPath string
	UI         bool
	KeepNodes  bool
	Bug        string // planted bug to build into the nodes, if any

	lesson       *lesson                                                    // nil unless playing a lesson
	presentation *slides.Presentation                                       // nil without --ui
	server       *host.PageServer                                           // an earlier session's server to reuse, if any
	afterSession func(context.Context, *demoCluster, *session.Screen) error // replaces keepNodes if set; see CompareOnPage
}

// FirstSession is the built-in session that newcomers should see first.
const FirstSession = "walkthrough"

// Run validates all the named sessions, then plays them in order. A failed session doesn't stop the rest, but a signal does.
func (d *Demo) Run(ctx context.Context, sig *console.Signals, names []string) error {
	all := make([]*session.Script, 0, len(names))
	for _, name := range names {
		script, err := ReadSession(name)
		if err != nil {
			return err
		}
		if err := script.CheckCommands(); err != nil {
			return err
		}
		if d.Update && slices.Contains(scripts.Names(), name) {
			return fmt.Errorf("cannot update the built-in session %s; pass the path of a session file", name)
		}
		if asked := script.Ledger; asked != "" && asked != d.Ledger && d.IsSet("ledger") {
			printNote(os.Stderr, "%s sets --ledger %s itself, so your --ledger is ignored\n", script.Name, asked)
		}
		all = append(all, script)
	}
	return d.play(ctx, sig, all)
}

// prepareExecutable sets the nodes' environment and binary: the current executable, or a fresh build if d.Bug is set.
// The caller must call remove once the nodes have exited.
func (d *Demo) prepareExecutable(ctx context.Context, sig *console.Signals) (remove func(), err error) {
	d.Config.Env = d.Env
	d.Temp = os.TempDir()
	d.CleanupContext = sig.Hurry
	if d.Bug != "" {
		d.Exe, remove, err = BuildWithBug(ctx, d.Bug)
		return remove, err
	}
	d.Exe, err = os.Executable()
	return func() {}, err
}

// play plays the scripts in order. With --ui or --stay, it plays only the first.
func (d *Demo) play(ctx context.Context, sig *console.Signals, all []*session.Script) (err error) {
	removeProgram, err := d.prepareExecutable(ctx, sig)
	if err != nil {
		return err
	}
	defer removeProgram()
	if d.UI && d.lesson == nil {
		all[0] = all[0].InSlides(cmp.Or(all[0].Ledger, d.Ledger, node.Ledger))
	}
	hasReader := d.hasReader(len(all))
	screen, restoreEcho := d.openScreen(hasReader, all[0])
	defer restoreEcho()
	sig.Restore.Store(&restoreEcho)
	out := io.Writer(os.Stdout)
	failures := io.Writer(os.Stderr)
	isComplete := false // every session passed or failed uninterrupted, and its report was printed
	if d.RecordPath != "" {
		screen.Record, err = d.startRecording(all[0].Title)
		if err != nil {
			return fmt.Errorf("cannot record: %w", err)
		}
		defer func() {
			if closeErr := d.closeRecording(screen.Record, isComplete, err == nil); closeErr != nil {
				fmt.Fprintf(os.Stderr, "parking: %s: %s\n", d.RecordPath, repl.Plain(closeErr))
				err = cmp.Or(err, console.ErrReported)
			}
		}()
		out = io.MultiWriter(out, screen.Record)
		failures = io.MultiWriter(failures, screen.Record)
	}
	if d.IsSet("ledger") && slices.ContainsFunc(all, func(s *session.Script) bool { return s.Ledger == "" }) {
		fmt.Fprintf(out, "playing with --ledger %s\n", d.Ledger)
	}
	if d.UI || d.KeepNodes {
		return d.playAndStay(ctx, sig, all[0], screen, restoreEcho)
	}
	var failed error
	isCutShort := false
	for _, script := range all {
		r := session.Run(ctx, d.Config, script)
		if r.Err != nil {
			failed = console.ErrReported
		}
		if errors.Is(r.Err, syscall.EPIPE) {
			return failed // stdout's reader has gone away
		}
		printErr := printReport(out, failures, r)
		if printErr != nil || errors.Is(r.Err, errInputEnded) {
			isCutShort = true
		}
		if ctx.Err() != nil {
			return failed
		}
		if d.Update && r.Err != nil {
			fmt.Fprintf(out, "%s: not updated, because the session failed\n", script.File)
		}
		if r.Updated() > 0 {
			if err := r.Save(script.File); err != nil {
				return err
			}
			fmt.Fprintf(out, "%s: updated %s\n", script.File, repl.Count(r.Updated(), "line"))
		}
	}
	isComplete = !isCutShort
	if hasReader && failed == nil && all[0].Name == FirstSession {
		d.suggestCommands()
	}
	return failed
}

// openScreen chooses the pacing and sets d.Show. Scenes flow through the presentation (with --ui), then the lesson (if
// any), and finally to the screen. The caller must call restoreEcho when done.
func (d *Demo) openScreen(hasReader bool, first *session.Script) (screen *session.Screen, restoreEcho func()) {
	if d.UI && d.KeepNodes && !d.IsSet("pace") && term.IsTerminal(int(os.Stdin.Fd())) {
		d.StepByStep = true // assume a live presentation
	}
	isTerminal := term.IsTerminal(int(os.Stdout.Fd()))
	screen = &session.Screen{Out: os.Stdout, Color: d.UseColor(isTerminal), Pace: d.Pace}
	screen.Width, _, _ = term.GetSize(int(os.Stdout.Fd()))
	screen.CanClear = isTerminal && d.Get("TERM") != "dumb"
	restoreEcho = func() {}
	switch {
	case d.StepByStep:
		if term.IsTerminal(int(os.Stderr.Fd())) {
			printNote(os.Stderr, "%s\n", stepHint)
		}
		restoreEcho = prompt.Quiet(os.Stdin) // an echoed Enter would break up the transcript's lines
		screen.Out, screen.Next = stepByStep(os.Stdin, screen.Out, d.Get("TERM") != "dumb")
	case hasReader:
		restoreEcho = waitForReader(screen)
	}
	d.Show = screen.Show
	d.Note = printOnce(os.Stderr)
	if d.UI {
		d.presentation = slides.New(first, &watch.Hub{Log: slog.New(slog.DiscardHandler)})
		isCompared := d.afterSession != nil
		if isCompared || d.IsSet("ledger") && first.Ledger == "" {
			d.presentation.Label("With --ledger " + d.Ledger)
		}
		switch {
		case screen.Next != nil:
			screen.Next = d.presentation.OrViewer(screen.Next)
		case !d.IsSet("pace"):
			screen.Pace = typingPace
			d.presentation.PlaysItself = true
		}
	}
	if d.lesson != nil {
		d.lesson.connect(screen, restoreEcho, d.presentation)
		d.Show = d.lesson.Show
	}
	if d.UI {
		d.presentation.Terminal = d.Show
		d.Show = d.presentation.Show
	}
	d.GoOn = d.StepByStep
	return screen, restoreEcho
}

// printOnce returns a printer that suppresses duplicates, because grading an exercise plays the session several times.
func printOnce(out io.Writer) func(line string) {
	printed := make(map[string]bool)
	return func(line string) {
		if !printed[line] {
			printed[line] = true
			printNote(out, "%s\n", line)
		}
	}
}

func printReport(out, failures io.Writer, r session.Report) error {
	if r.Err != nil && !r.Interrupted() {
		fmt.Fprintln(failures, r.Err)
	}
	_, err := fmt.Fprintln(out, r)
	return err
}

func (d *Demo) startRecording(title string) (*session.Recording, error) {
	cfg := session.RecordConfig{
		Path:   d.RecordPath,
		Title:  title,
		Width:  100,
		Height: 30,
		Term:   d.Get("TERM"),
		Shell:  d.Get("SHELL"),
		Color:  !d.NoColor && d.Get("NO_COLOR") == "",
		Pace:   d.Pace,
	}
	if !d.IsSet("pace") {
		cfg.Pace = typingPace
		cfg.FitsPauses = true
	}
	if w, h, err := term.GetSize(int(os.Stdout.Fd())); err == nil && w > 0 && h > 0 {
		cfg.Width, cfg.Height = w, h
	}
	return session.Record(cfg)
}

// closeRecording saves the recording, but never lets an interrupted run overwrite an existing file.
func (d *Demo) closeRecording(r *session.Recording, isComplete, passed bool) error {
	if _, err := os.Stat(d.RecordPath); err == nil && !isComplete {
		return errors.New("kept the previous recording because the run was interrupted")
	}
	return r.Close(isComplete && passed)
}

// ReadSession parses the named built-in session or, if there is none, the file at that path.
func ReadSession(name string) (*session.Script, error) {
	file := name + scripts.Ext
	f, err := scripts.Open(name)
	if err != nil {
		file = name
		f, err = os.Open(name)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("no file or built-in session named %q; the built-in sessions are %s",
			name, strings.Join(scripts.Names(), ", "))
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return session.Parse(file, f)
}
