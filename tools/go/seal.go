package driftlock

// Signing and encryption of datagrams.

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/subtle"

	"github.com/minio/highwayhash"
	"golang.org/x/crypto/blake2b"
	"golang.org/x/crypto/chacha20poly1305"
	"golang.org/x/crypto/curve25519"
	"golang.org/x/sys/cpu"
)

type sealer interface {
	// seal completes what frame made, in place.
	seal(plain []byte) []byte
	// open returns the records of a datagram that parseHeader accepted; nil if it is not genuine.
	open(datagram []byte) []byte
}

type signer []byte

func (key signer) seal(plain []byte) []byte {
	mac := highwayhash.Sum128(plain, key)
	return append(plain, mac[:]...)
}

func (key signer) open(datagram []byte) []byte {
	end := len(datagram) - macBytes
	mac := highwayhash.Sum128(datagram[:end], key)
	if subtle.ConstantTimeCompare(mac[:], datagram[end:]) != 1 {
		return nil
	}
	return datagram[headerBytes:end]
}

const clearBytes = 56

type encrypter struct {
	aead  cipher.AEAD
	sent  uint64
	nonce [12]byte // a local variable would be allocated for each datagram
}

// Without these instructions, AES is slow and its timing depends on the key.
var hasAESGCM = cpu.X86.HasAES && cpu.X86.HasPCLMULQDQ || cpu.ARM64.HasAES && cpu.ARM64.HasPMULL

func newAEAD(key []byte, aesGCM bool) (cipher.AEAD, error) {
	if !aesGCM {
		return chacha20poly1305.New(key)
	}
	block, err := aes.NewCipher(key[:16])
	if err != nil {
		return nil, err
	}
	return cipher.NewGCM(block)
}

func newEncrypter(sessionKey, secret, nodePublic []byte, aesGCM bool) (sealer, error) {
	shared, err := curve25519.X25519(secret, nodePublic)
	if err != nil {
		return nil, err
	}
	aead, err := newAEAD(digest(32, sessionKey, []byte("driftlock v1 encrypted"), shared), aesGCM)
	return &encrypter{aead: aead}, err
}

func (e *encrypter) nonceOf(datagram []byte) []byte {
	return append(append(append(e.nonce[:0], datagram[5]), datagram[43:48]...), datagram[24:30]...)
}

func (e *encrypter) seal(plain []byte) []byte {
	e.sent++
	copy(plain[43:48], le.AppendUint64(e.nonce[:0], e.sent))
	sealed := append(plain, make([]byte, macBytes)...)
	text := sealed[clearBytes:len(plain)]
	e.aead.Seal(text[:0], e.nonceOf(sealed), text, sealed[:clearBytes])
	return sealed
}

func (e *encrypter) open(in []byte) []byte {
	records := append(make([]byte, 0, len(in)-headerBytes), in[headerBytes:clearBytes]...)
	records, err := e.aead.Open(records, e.nonceOf(in), in[clearBytes:], in[:clearBytes])
	if err != nil {
		return nil
	}
	return records
}

func join[T any](parts ...[]T) (all []T) {
	for _, part := range parts {
		all = append(all, part...)
	}
	return all
}

func digest(size int, key []byte, parts ...[]byte) []byte {
	hash, err := blake2b.New(size, key)
	if err != nil {
		panic(err) // sizes are constants
	}
	hash.Write(join(parts...))
	return hash.Sum(nil)
}

func randomBytes(count int) []byte {
	out := make([]byte, count)
	if err := readRandom(out); err != nil {
		panic(err)
	}
	return out
}
