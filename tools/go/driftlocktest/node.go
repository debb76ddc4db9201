// Package driftlocktest is for programs that import the client as "driftlock". Others use the package testnode.
package driftlocktest

import (
	"testing"

	"driftlock"
	"driftlock/testnode"
)

// Start runs a node until the test ends, and returns the configuration for its clients.
// The options are the node's, such as "lease.term_default_ms=1000".
func Start(t testing.TB, options ...string) driftlock.Config {
	t.Helper()
	node := testnode.Start(t, options...)
	return driftlock.Config{Servers: node.Servers, KeyFile: node.KeyFile}
}
