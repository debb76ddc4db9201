package driftlock

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestARelativeKeyFileIsAlsoFoundBesideTheSettings(t *testing.T) {
	folder := t.TempDir()
	settings := filepath.Join(folder, "client.toml")
	// The working directory has a go.mod too, and comes first.
	for name, want := range map[string]string{"team.key": filepath.Join(folder, "team.key"), "go.mod": "go.mod"} {
		for _, path := range []string{settings, filepath.Join(folder, name)} {
			if err := os.WriteFile(path, []byte("key_file = '"+name+"'"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if file, err := readSettings(settings); err != nil || file.KeyFile != want {
			t.Errorf("%s: got %q, %v", name, file.KeyFile, err)
		}
	}
}

func TestAMisplacedOrContradictedEncryptLineIsRefused(t *testing.T) {
	entry := "[[client]]\nid = 1\nkey = '" + strings.Repeat("a", 64) + "'\n"
	for text, want := range map[string]string{
		"encrypt = true\n" + entry:                  "encrypt: no such setting",
		entry + "encrypt = true\nEncrypt = false\n": "client.encrypt and client.Encrypt differ only in case",
	} {
		if _, err := parseKey(text, 0); err == nil || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

// A program can link a parser for TOML 1.1, in which an inline table spans lines.
func TestEachInlineTableKeepsItsEncryptLine(t *testing.T) {
	text := "client = [{\nid = 1,\nencrypt = true\n}, {\nid = 2,\nencrypt = true\n}]\n"
	if got := withoutRepeatedEncrypt(text); got != text {
		t.Errorf("got %q, want %q", got, text)
	}
}
