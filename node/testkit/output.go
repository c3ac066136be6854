package testkit

import (
	"strings"
	"sync"
	"time"
)

// An Output collects what a process or a logger writes. It is safe for concurrent use.
type Output struct {
	mu   sync.Mutex
	text strings.Builder
}

// Write appends p, and never fails.
func (o *Output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(p)
}

// String returns the text so far.
func (o *Output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

// Poll is like the function [Poll], but for a condition on the text so far, which it rechecks only after new output.
func (o *Output) Poll(limit time.Duration, holds func(text string) bool) bool {
	checked := -1
	return Poll(limit, func() bool {
		text := o.String()
		hasGrown := len(text) > checked
		checked = len(text)
		return hasGrown && holds(text)
	})
}
