// Package clustertest tests whole clusters. Its tests run real nodes with the real Serf, nearly all of them on a simulated
// network and in virtual time. lab_test.go has the harness.
package clustertest
