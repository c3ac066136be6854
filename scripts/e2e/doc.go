// Package e2e tests the program from end to end. Its tests build parking, and run it as real processes: with scripted
// sessions, in terminals, beside a browser, in network namespaces and in containers. Most of them need the build tag long.
package e2e
