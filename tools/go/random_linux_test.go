package driftlock

import (
	"bytes"
	"crypto/rand"
	"testing"
)

func TestRandomBytesDoNotComeFromTheProcess(t *testing.T) {
	usual := rand.Reader
	defer func() { rand.Reader = usual }()
	rand.Reader = bytes.NewReader(make([]byte, 32))
	if bytes.Equal(randomBytes(16), randomBytes(16)) {
		t.Fatal("two draws are equal")
	}
}
