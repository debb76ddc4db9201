// Package testnode gives a program's tests a private node. It needs the programs driftlock and driftlockd.
package testnode

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
)

// A Node has the fields of driftlock.Config that lead a client to it.
type Node struct {
	Servers, KeyFile string
	t                testing.TB
}

// Use starts a node as Start does. Clients with an empty Config, and child processes, then use it. Like t.Setenv,
// it cannot be called in a parallel test.
func Use(t testing.TB, options ...string) Node {
	t.Helper()
	node := Start(t, options...)
	t.Setenv("DRIFTLOCK_SERVER", node.Servers)
	t.Setenv("DRIFTLOCK_KEY_FILE", node.KeyFile)
	t.Setenv("DRIFTLOCK_CONFIG", node.file("client.toml"))
	t.Setenv("DRIFTLOCK_CLIENT_ID", "1")
	return node
}

// Start runs a node until the test ends. The options are the node's, such as "lease.term_default_ms=1000".
func Start(t testing.TB, options ...string) Node {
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
			t.Fatalf("testnode: %v", err)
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
	node, lines := Node{t: t}, bufio.NewScanner(output)
	for _, field := range []*string{&node.Servers, &node.KeyFile} {
		if !lines.Scan() {
			t.Fatal("testnode: the node does not start; the standard error has the cause")
		}
		*field = lines.Text()
	}
	return node
}

// LoseLock takes a lock from its holders. They learn of the loss a moment later.
func (n Node) LoseLock(namespace uint16, name string) {
	n.t.Helper()
	said, err := exec.Command("driftlock", "--config", os.DevNull, "--admin", n.file("admin.sock"),
		"--namespace", strconv.Itoa(int(namespace)), "force-release", "--now", "--", name).CombinedOutput()
	if err != nil {
		n.t.Fatalf("testnode: %v: %s", err, said)
	}
}

func (n Node) file(name string) string { return filepath.Join(filepath.Dir(n.KeyFile), name) }
