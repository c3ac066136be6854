package repl

import (
	"context"
	"errors"
	"fmt"

	"parking/lot"
)

// A Connector opens a session with the node named in a prefix. The caller must call disconnect when it is done. See
// host.ConnectHere for the usual implementation, and the package comment for the whole path.
type Connector func(ctx context.Context, node string) (s Session, disconnect func(), err error)

// A DownError marks the refusal of a command that never reached its node. Unlike [ErrGone], it doesn't mean that the
// prompt has lost its own session.
type DownError struct{ Err error }

func (e DownError) Error() string { return e.Err.Error() }

func (e DownError) Unwrap() error { return e.Err }

// A visit records how to get back after a bare prefix such as "gary>" has switched the prompt to another node.
type visit struct {
	home        string // the terminal's own node
	homeSession Session
	disconnect  func() // closes the session with the visited node
}

// switchTo points the prompt at node until [Shell.Return]. Visits don't nest: a new one replaces the current one.
func (s *Shell) switchTo(ctx context.Context, node string) error {
	if s.visit != nil && s.visit.home == node {
		s.Return()
		return nil
	}
	session, disconnect, err := s.Connect(ctx, node)
	if err != nil {
		return err
	}
	s.Return()
	s.visit = &visit{home: s.Name, homeSession: s.Session, disconnect: disconnect}
	s.Session, s.Name = session, node
	_, err = fmt.Fprintf(s.Remarks, "this prompt is on %s now; \"quit\" returns to %s\n", node, s.visit.home)
	return err
}

// Return switches the prompt back to the terminal's own node, and reports whether it was on another.
func (s *Shell) Return() bool {
	if s.visit == nil {
		return false
	}
	s.visit.disconnect()
	s.Session, s.Name = s.visit.homeSession, s.visit.home
	s.visit = nil
	return true
}

// scopeVisits hides the current visit until the caller calls end, which also ends any visit that began in between.
func (s *Shell) scopeVisits() (end func()) {
	outer := s.visit
	s.visit = nil
	return func() {
		s.Return()
		s.visit = outer
	}
}

// execOn runs one line on another node by temporarily swapping in that node's session.
func (s *Shell) execOn(ctx context.Context, node string, line CommandLine) error {
	session, disconnect, err := s.Connect(ctx, node)
	if err != nil && node == "iex" {
		return lot.Refuse(lot.Usage, `"iex>" is Elixir's prompt; leave it out and type: %s`, line.Text)
	}
	if err != nil {
		return DownError{err}
	}
	defer disconnect()
	ownSession, ownName := s.Session, s.Name
	wasDetour := s.isDetour
	endScope := s.scopeVisits()
	defer func() {
		endScope()
		s.Session, s.Name = ownSession, ownName
		s.isDetour = wasDetour
	}()
	s.Session, s.Name = session, node
	s.isDetour = true
	err = s.exec(ctx, line)
	if errors.Is(err, ErrDie) {
		return nil // the caller would take ErrDie to mean that this prompt's node must exit
	}
	return err
}
