//go:build node

package driftlocktest

import (
	"context"
	"errors"
	"os"
	"testing"

	"driftlock"
	"driftlock/testnode"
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

func TestALockIsLostOnRequest(t *testing.T) {
	node := testnode.Use(t)
	client, err := driftlock.Connect(context.Background(), driftlock.Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	lock, err := client.TryLock(context.Background(), "-job")
	if err != nil {
		t.Fatal(err)
	}
	node.LoseLock(0, "-job")
	<-lock.Context().Done()
}
