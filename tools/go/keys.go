package driftlock

// Key files, as `driftlock keygen` writes them.

import (
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/BurntSushi/toml"
)

type clientKey struct {
	id      uint64
	secret  []byte
	encrypt bool
}

type keyEntry struct {
	ID           int64
	Key, Service string
	Encrypt      bool
}

const nodeSettings = " name former_key read write watch sessions_max locks_max acquires_per_second_max operate "

// current follows a key file that has changed. A pipe is not read twice.
func (k clientKey) current(path string) clientKey {
	if file, err := os.Stat(path); err == nil && file.Mode().IsRegular() {
		if key, err := loadKey(path, k.id); err == nil {
			key.encrypt = key.encrypt || k.encrypt
			return key
		}
	}
	return k
}

// loadKey reads the entry with this id; with 0, the only one.
func loadKey(path string, id uint64) (clientKey, error) {
	text, err := readText(path, 64)
	switch {
	case os.IsNotExist(err):
		return clientKey{}, fmt.Errorf("%w. %s", err, remedyNoKey)
	case os.IsPermission(err):
		return clientKey{}, fmt.Errorf("%w. %s", err, remedyNotReadable)
	case err != nil:
		return clientKey{}, err
	}
	key, err := parseKey(text, id)
	if err != nil {
		return key, fmt.Errorf("%s: %w. %s", path, err, remedyNotAKey)
	}
	return key, checkSecretFile(path)
}

// Scripts append `encrypt = true` to the output of `keygen`, which has that line already. TOML
// forbids the repetition, so it is dropped. A file with multi-line strings is left alone.
func withoutRepeatedEncrypt(text string) string {
	if strings.Contains(text, `"""`) || strings.Contains(text, "'''") {
		return text
	}
	lines, seen := strings.Split(text, "\n"), false
	for i, line := range lines {
		bare, _, _ := strings.Cut(strings.Join(strings.Fields(line), ""), "#")
		encrypts := bare == "encrypt=true"
		if encrypts && seen {
			lines[i] = ""
		}
		seen = encrypts || seen && !strings.HasPrefix(bare, "[") && !strings.Contains(line, "{")
	}
	return strings.Join(lines, "\n")
}

// checkNames refuses mistakes that could leave a session unencrypted.
func checkNames(meta toml.MetaData) error {
	for _, name := range meta.Undecoded() {
		if len(name) != 2 || !strings.Contains(nodeSettings, " "+name[1]+" ") {
			return fmt.Errorf("%s: no such setting", name)
		}
	}
	spellings := map[string]string{} // the parser ignores case, so one would replace the other
	for _, key := range meta.Keys() {
		name := key.String()
		if other, seen := spellings[strings.ToLower(name)]; seen && other != name {
			return fmt.Errorf("%s and %s differ only in case", other, name)
		}
		spellings[strings.ToLower(name)] = name
	}
	return nil
}

func parseKey(text string, id uint64) (clientKey, error) {
	var file struct{ Client []keyEntry }
	meta, err := toml.Decode(withoutRepeatedEncrypt(text), &file)
	var syntax toml.ParseError
	if errors.As(err, &syntax) { // its own message may quote the key
		return clientKey{}, fmt.Errorf("line %d is not TOML", syntax.Position.Line)
	} else if err != nil {
		return clientKey{}, err
	}
	if err := checkNames(meta); err != nil {
		return clientKey{}, err
	}
	if id == 0 && len(file.Client) != 1 {
		return clientKey{}, fmt.Errorf("%d [[client]] entries: without a ClientID there must be one", len(file.Client))
	}
	for _, entry := range file.Client {
		if id == 0 || uint64(entry.ID) == id {
			return entry.key()
		}
	}
	return clientKey{}, fmt.Errorf("no [[client]] with id %d", id)
}

func (e keyEntry) key() (clientKey, error) {
	secret, err := hex.DecodeString(e.Key)
	if err != nil || len(secret) != 32 {
		return clientKey{}, errors.New("key must have 64 hexadecimal digits")
	}
	if e.ID <= 0 {
		return clientKey{}, errors.New("id must be a whole number above 0")
	}
	if e.Service != "" {
		secret = digest(32, secret, []byte("driftlock v1 service "+e.Service))
	}
	return clientKey{uint64(e.ID), secret, e.Encrypt}, nil
}
