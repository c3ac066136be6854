// Package testkit has what the tests of several packages need: waiting for a condition, child processes and their
// output, and directories for sockets. It imports nothing of parking, so every test can use it.
package testkit
