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
	// If a session only drops pushes, a pull sometimes delivers a change before the last step. And a node that wakes from
	// a pause sometimes hears the news before it runs the waiting command. Then Judge plays the session again. maxRuns
	// limits the number of these runs.
	maxRuns = 3
	// slowPace is the pause before each step of a slow run. In this time, messages arrive unless a fault stops them.
	slowPace = 20 * time.Millisecond
)

// Judge plays a session with processes, and returns nil if it solves the exercise. For a wrong answer, the error is an
// *Unsolved. If the exercise has a bug, buggyExe is the path of a program with this bug.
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

// exposeBug plays a session with the bug, and returns how it has failed. It plays the session twice, at full speed and
// slowly. If only the fast run fails, the failure depends on a race.
func (e Exercise) exposeBug(ctx context.Context, cfg session.Config, script *session.Script) (failure, err error) {
	for _, pace := range []time.Duration{0, slowPace} {
		cfg.Show = func(ctx context.Context, c session.Scene) error {
			if c.Command != "" {
				wait.For(ctx, pace)
			}
			return nil
		}
		// This run has no checks, so that only the session itself can fail.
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

// play plays a session, and ends its nodes. The error says why it could not play the session, or that ctx has ended.
func play(ctx context.Context, cfg session.Config, script *session.Script) (session.Report, error) {
	p, err := session.Open(cfg, script)
	if err != nil {
		return session.Report{}, err
	}
	defer p.Close() // a slow link may keep a node from leaving in time, and that does not make the answer wrong
	report := p.Play(ctx)
	return report, ctx.Err()
}
