// Package e2e tests the program from end to end. Its tests build parking, and run it as real processes: with scripted
// sessions, in terminals, beside a browser, in network namespaces and in containers.
package e2e
