// Package driftlocktest gives a program's tests a private node. It needs the programs driftlock and driftlockd.
package driftlocktest

import (
	"bufio"
	"os"
	"os/exec"
	"testing"

	"driftlock"
)

// Start runs a node until the test ends, and returns the configuration for its clients.
// The options are the node's, such as "lease.term_default_ms=1000".
func Start(t testing.TB, options ...string) driftlock.Config {
	t.Helper()
	words := []string{"--config", os.DevNull, "dev"}
	for _, option := range options {
		words = append(words, "--set="+option)
	}
	const script = "printenv DRIFTLOCK_SERVER DRIFTLOCK_KEY_FILE; read -r _" // the node ends with that input
	command := exec.Command("driftlock", append(words, "--", "sh", "-c", script)...)
	command.Stderr = os.Stderr
	check := func(err error) {
		if t.Helper(); err != nil {
			t.Fatalf("driftlocktest: %v", err)
		}
	}
	input, err := command.StdinPipe()
	check(err)
	output, err := command.StdoutPipe()
	check(err)
	check(command.Start())
	t.Cleanup(func() {
		input.Close()
		command.Wait()
	})
	var config driftlock.Config
	lines := bufio.NewScanner(output)
	for _, field := range []*string{&config.Servers, &config.KeyFile} {
		if !lines.Scan() {
			t.Fatal("driftlocktest: the node does not start; the standard error has the cause")
		}
		*field = lines.Text()
	}
	return config
}
