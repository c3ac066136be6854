// Package testkit provides shared test support: polling, child processes, socket directories, ports, random seeds, and
// skipping tests that are slow or that the system can't run. It imports no other parking package, so any test can use it.
package testkit
