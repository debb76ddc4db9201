package driftlock

import "testing"

// A program can link a parser for TOML 1.1, in which an inline table spans lines.
func TestEachInlineTableKeepsItsEncryptLine(t *testing.T) {
	text := "client = [{\nid = 1,\nencrypt = true\n}, {\nid = 2,\nencrypt = true\n}]\n"
	if got := withoutRepeatedEncrypt(text); got != text {
		t.Errorf("got %q, want %q", got, text)
	}
}
