// Package checks tests the repository's files rather than the program: links and commands in the documentation, the
// code tour, the planted bugs, the shell scripts and the release archive.
package checks
