//go:build long

package testkit

// Long reports whether go test runs with -tags long. Without it, tests use fewer seeds and smaller clusters.
const Long = true
