//go:build !linux

package driftlock

import "crypto/rand"

func readRandom(out []byte) error {
	_, err := rand.Read(out)
	return err
}
