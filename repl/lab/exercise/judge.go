//go:build unix

package exercise

import (
	"context"
	"errors"
	"time"

	"parking/node/core/wait"
	"parking/repl/lab/session"
)

const (
	// maxRuns limits Judge's attempts when a correct answer may have lost a race. If a session drops only pushes, a pull
	// can deliver the change too early. A resumed node can also catch up before it runs the command that was waiting.
	maxRuns = 3
	// slowPace is the delay before each step of a slow run. It gives messages time to arrive unless a fault blocks them.
	slowPace = 20 * time.Millisecond
)

// Judge grades script on real processes, and returns an [*Unsolved] if the answer is wrong. If e.Bug is set, the script
// must also fail on buggyExe, a build of parking with that bug.
func (e Exercise) Judge(ctx context.Context, cfg session.Config, script *session.Script, buggyExe string) (err error) {
	show := cfg.Show
	for range maxRuns {
		played := &run{exercise: e, options: cfg.Options}
		cfg.Observer = played
		var report session.Report
		report, err = play(ctx, cfg, script)
		if err == nil {
			err = e.explain(ctx, report)
		}
		missing, ok := errors.AsType[*Unsolved](err)
		if !ok {
			break
		}
		failedAtPausedNode := missing.Failure != nil && played.atPausedNode
		mayHaveLostRace := missing.maybePulled || failedAtPausedNode
		if !mayHaveLostRace {
			break
		}
		cfg.Show = session.ShowNothing
	}
	if err != nil || e.Bug == "" {
		return err
	}
	cfg.Exe = buggyExe
	failure, err := e.exposeBug(ctx, cfg, script)
	if err != nil {
		return err
	}
	return show(ctx, session.Scene{Answer: "your session exposes the bug " + e.Bug + ":\n" + failure.Error() + "\n"})
}

// exposeBug plays script on the buggy build and returns the resulting failure. The script must fail both at full speed
// and slowly, which rules out answers that rely on a race.
func (e Exercise) exposeBug(ctx context.Context, cfg session.Config, script *session.Script) (failure, err error) {
	for _, pace := range []time.Duration{0, slowPace} {
		cfg.Show = func(ctx context.Context, c session.Scene) error {
			if c.Command != "" {
				wait.For(ctx, pace)
			}
			return nil
		}
		// Leave out the checks, so that any failure comes from the script itself.
		played := &run{exercise: Exercise{beforeStep: e.beforeStep}, options: cfg.Options}
		cfg.Observer = played
		r, err := play(ctx, cfg, script)
		switch {
		case err != nil:
			return nil, err
		case r.Err == nil && failure == nil:
			return nil, unsolved("it still passes with the bug %s; add expected output that the bug would change", e.Bug)
		case r.Err == nil:
			return nil, unsolved("it fails with the bug %s only when a command wins a race against a message; "+
				"use a fault to delay or block that message", e.Bug)
		case e.checkFailure != nil:
			if err := e.checkFailure(played); err != nil {
				return nil, err
			}
		}
		failure = r.Err
	}
	return failure, nil
}

// play plays script on a fresh cluster. The error covers setup and cancellation; a failing step is in the report.
func play(ctx context.Context, cfg session.Config, script *session.Script) (session.Report, error) {
	p, err := session.Open(cfg, script)
	if err != nil {
		return session.Report{}, err
	}
	defer p.Close() // ignore the error: a slow link can delay shutdown without making the answer wrong
	report := p.Play(ctx)
	return report, ctx.Err()
}
