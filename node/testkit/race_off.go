//go:build !race

package testkit

// Race reports whether the race detector is on, which makes the code slower.
const Race = false
