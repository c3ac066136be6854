//go:build unix

package exercise

import (
	"context"
	"errors"
	"fmt"
	"time"

	"parking/cmd/internal/session"
	"parking/node/wait"
)

const (
	// maxTries limits Judge's attempts when a correct answer may have lost a race; see Unsolved.mayBeUnlucky.
	maxTries = 3
	// slowPace is the delay before each step of a slow run. It gives messages time to arrive unless a fault blocks them.
	slowPace = 20 * time.Millisecond

	// maxStall is how long the grader may go without running before that run is discarded. The exercises rely on nothing
	// finer than a delay of one second, and on the time that nodes take to declare a peer dead.
	maxStall = 500 * time.Millisecond
	// maxStalledRuns limits the discarded runs in a row, so that a machine that always stalls still gets a grade.
	maxStalledRuns = 2
)

// Judge grades script on real processes, and returns an [*Unsolved] if the answer is wrong. If e.Bug is set, the script
// must also fail on buggyExe, a build that differs from cfg.Exe only in that bug.
func (e Exercise) Judge(ctx context.Context, cfg session.Config, script *session.Script, buggyExe string) error {
	if e.errNoRules != nil {
		return e.errNoRules
	}
	clean, err := e.playWithoutBug(ctx, cfg, script)
	if err != nil || e.Bug == "" {
		return err
	}
	cfg.Exe = buggyExe
	failure, err := e.exposeBug(ctx, cfg, script, clean.unmet)
	if err != nil {
		return err
	}
	return cfg.Show(ctx, session.Scene{Answer: "your session exposes the bug " + e.Bug + ":\n" + failure.Error() + "\n"})
}

// playWithoutBug applies the exercise's rules to script, and returns the run that passed. Only the first run is shown.
func (e Exercise) playWithoutBug(ctx context.Context, cfg session.Config, script *session.Script) (*run, error) {
	for try := 1; ; try++ {
		played, report, err := e.play(ctx, cfg, script)
		if err != nil {
			return nil, err
		}
		err = played.explain(ctx, report.Err)
		missing, ok := errors.AsType[*Unsolved](err)
		if !ok || !missing.mayBeUnlucky || try == maxTries {
			return played, err
		}
		cfg.Show = session.ShowNothing
	}
}

// exposeBug plays script on the buggy build and returns the resulting failure. The script must fail both at full speed
// and slowly, which rules out answers that rely on a race. unmet, if non-nil, says why it can't trigger the bug.
func (e Exercise) exposeBug(ctx context.Context, cfg session.Config, script *session.Script, unmet error) (failure, err error) {
	for _, pace := range []time.Duration{0, slowPace} {
		played, r, err := e.playWithBug(ctx, cfg, script, pace)
		switch {
		case err != nil:
			return nil, err
		case r.Err == nil && failure == nil && unmet != nil:
			return nil, unsolved("it still passes with the bug %s; %v", e.Bug, unmet)
		case r.Err == nil && failure == nil:
			return nil, unsolved("it still passes with the bug %s, so either it never triggers the bug or no step checks "+
				"an answer that the bug changes", e.Bug)
		case r.Err == nil:
			return nil, unsolved(`whether it fails with the bug %s depends on a race between a command and a message; `+
				`use "await" if the message must arrive first, or a fault if it mustn't`, e.Bug)
		case played.rules.checkFailure != nil:
			if err := played.rules.checkFailure(played); err != nil {
				return nil, err
			}
		}
		failure = r.Err
	}
	return failure, nil
}

// playWithBug plays script with a delay before each step, and again if bad luck may have hidden the bug. It leaves out the
// checks, so that any failure comes from the script itself.
func (e Exercise) playWithBug(
	ctx context.Context, cfg session.Config, script *session.Script, pace time.Duration,
) (played *run, report session.Report, err error) {
	cfg.Show = func(ctx context.Context, c session.Scene) error {
		if c.Command != "" {
			wait.For(ctx, pace)
		}
		return nil
	}
	for range maxTries {
		played, report, err = e.withoutChecks().play(ctx, cfg, script)
		if err != nil || report.Err != nil {
			break
		}
		if played.rules.mayHideBug == nil || !played.rules.mayHideBug(played) {
			break
		}
	}
	return played, report, err
}

// withoutChecks returns e with only the rules that apply to a run with the bug.
func (e Exercise) withoutChecks() Exercise {
	if e.newRules == nil {
		return e
	}
	return Exercise{newRules: func() rules {
		all := e.newRules()
		return rules{beforeStep: all.beforeStep, checkFailure: all.checkFailure, mayHideBug: all.mayHideBug}
	}}
}

// play plays script on a fresh cluster, and again if the machine stalled meanwhile, whatever the outcome. The error covers
// setup and cancellation; a failing step is in the report.
func (e Exercise) play(ctx context.Context, cfg session.Config, script *session.Script) (*run, session.Report, error) {
	for stalledRuns := 0; ; stalledRuns++ {
		observed := cfg
		played := e.observe(&observed.Options)
		p, err := session.Open(observed, script)
		if err != nil {
			return nil, session.Report{}, err
		}
		var report session.Report
		stall := longestStall(func() { report = p.Play(ctx) })
		_ = p.Close() // a slow link can delay shutdown without making the answer wrong
		if stall < maxStall || stalledRuns == maxStalledRuns || ctx.Err() != nil {
			return played, report, ctx.Err()
		}
		if cfg.Note != nil {
			cfg.Note(fmt.Sprintf("note: this computer stalled for %.1f s, so the check plays your session again", stall.Seconds()))
		}
	}
}

// longestStall calls f, and returns the longest time meanwhile for which this process didn't get to run.
func longestStall(f func()) time.Duration {
	done := make(chan struct{})
	result := make(chan time.Duration)
	last := time.Now()
	go func() {
		ticker := time.NewTicker(maxStall / 20)
		defer ticker.Stop()
		var longest time.Duration
		for {
			select {
			case <-ticker.C:
				longest = max(longest, time.Since(last))
				last = time.Now()
			case <-done:
				result <- max(longest, time.Since(last))
				return
			}
		}
	}()
	f()
	close(done)
	return <-result
}
