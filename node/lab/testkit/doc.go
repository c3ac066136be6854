// Package testkit has what the tests of several packages need: waiting for a condition, child processes with their
// environment and output, directories for sockets, ports, probes of the system, seeds, and the build tag long. It imports
// nothing of parking, so every test can use it.
package testkit
