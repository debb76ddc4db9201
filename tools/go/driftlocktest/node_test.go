//go:build node

package driftlocktest

import (
	"context"
	"errors"
	"os"
	"testing"

	"driftlock"
)

func TestEachNodeIsPrivateAndEndsWithItsTest(t *testing.T) {
	var keyFiles []string
	t.Run("two nodes", func(t *testing.T) {
		for i := 0; i < 2; i++ {
			config := Start(t, "lease.term_default_ms=2000")
			client, err := driftlock.Connect(context.Background(), config)
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			if _, err := client.TryLock(context.Background(), "job"); err != nil {
				t.Fatal(err)
			}
			keyFiles = append(keyFiles, config.KeyFile)
		}
	})
	for _, file := range keyFiles {
		if _, err := os.Stat(file); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%s is left: %v", file, err)
		}
	}
}
