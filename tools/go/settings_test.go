package driftlock

import (
	"os"
	"path/filepath"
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
