package lifecycle

import "parking/lot"

// A leaving node hands its changes over only once, so a change that it records later exits with it. BeforeWrite and
// AfterWrite keep it from confirming such a change. Their isLocal parameter reports whether the write would be confirmed
// before any other node has it.
//
// They are functions rather than methods to keep them out of the public API.

// BeforeWrite refuses any write once the node has stopped, and a local one as soon as it starts to leave.
func BeforeWrite(l *Lifecycle, isLocal bool) error {
	switch p := l.progress(); {
	case p == Ended:
		return lot.Refuse(lot.Unreachable, "%s has stopped, so nothing was changed; use another node", l.node)
	case p == Leaving && isLocal:
		return lot.Refuse(lot.Unreachable, "%s is leaving, so nothing was changed; use another node", l.node)
	}
	return nil
}

// AfterWrite must be called once a write has been recorded. If the write is local and the node has started to leave in
// the meantime, the hand-over may have missed it, and AfterWrite returns an error with the code [lot.Unknown].
func AfterWrite(l *Lifecycle, isLocal bool) error {
	if isLocal && l.progress() >= Leaving {
		return lot.Refuse(lot.Unknown,
			`unknown: %s is leaving, and may not have passed the change on; "read" at a running node shows whether it was done`, l.node)
	}
	return nil
}

// progress returns the furthest phase reached, ignoring problems.
func (l *Lifecycle) progress() Phase {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state.progress
}
