package driftlock

// Text files as people save them: UTF-8, or UTF-16 with a byte-order mark.

import (
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// readText returns UTF-8 without a byte-order mark.
func readText(path string, mibMax int64) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	tooLarge := fmt.Errorf("%s: is larger than the limit of %d MiB", path, mibMax)
	if found, err := file.Stat(); err == nil && found.Size() > mibMax<<20 {
		return "", tooLarge
	}
	data, err := io.ReadAll(io.LimitReader(file, mibMax<<20+1))
	switch text := string(data); {
	case err != nil:
		return "", err
	case int64(len(data)) > mibMax<<20: // a pipe has no size
		return "", tooLarge
	case strings.HasPrefix(text, "\xFF\xFE"):
		return fromUTF16(path, data[2:], binary.LittleEndian)
	case strings.HasPrefix(text, "\xFE\xFF"):
		return fromUTF16(path, data[2:], binary.BigEndian)
	default:
		return strings.TrimPrefix(text, "\uFEFF"), checkUTF8(path, text)
	}
}

func checkUTF8(path, text string) error {
	for at, letter := range text {
		if letter == utf8.RuneError && !strings.HasPrefix(text[at:], "\uFFFD") {
			return fmt.Errorf("%s:%d: not TOML: save it as UTF-8", path, lineAt(text, at))
		}
	}
	return nil
}

func fromUTF16(path string, data []byte, order binary.ByteOrder) (string, error) {
	units := make([]uint16, len(data)/2)
	for i := range units {
		units[i] = order.Uint16(data[2*i:])
	}
	letters, isWhole := utf16.Decode(units), len(data)%2 == 0
	for i, unit := range utf16.Encode(letters) { // Decode replaces half a pair silently
		isWhole = isWhole && unit == units[i]
	}
	if !isWhole {
		return "", fmt.Errorf("%s: begins like UTF-16, but is not: save it as UTF-8", path)
	}
	return string(letters), nil
}

func lineAt(text string, offset int) int {
	return strings.Count(text[:greater(least(int64(offset), int64(len(text))), 0)], "\n") + 1
}
