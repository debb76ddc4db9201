package driftlock

// The host's settings file, which the `driftlock` command reads too.

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/BurntSushi/toml"
)

const usualSettingsPath = "/etc/driftlock/client.toml"

type settingsFile struct {
	Server, Admin, Tell, Description string
	KeyFile                          string `toml:"key_file"`
	ClientID                         uint64 `toml:"client_id"`
	Namespace                        uint16
}

func readSettings(path string) (file settingsFile, err error) {
	meta, err := toml.DecodeFile(path, &file)
	if err == nil && len(meta.Undecoded()) > 0 {
		err = fmt.Errorf("unknown setting %s", meta.Undecoded()[0])
	}
	if err != nil {
		return settingsFile{}, fmt.Errorf("%s: %w", path, err)
	}
	if file.KeyFile != "" && !filepath.IsAbs(file.KeyFile) && !fileExists(file.KeyFile) {
		if beside := filepath.Join(filepath.Dir(path), file.KeyFile); fileExists(beside) {
			file.KeyFile = beside
		}
	}
	return file, nil
}

func fileExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// hostSettings returns what the file contributes to the configuration.
//
// Its namespace applies only if DRIFTLOCK_CONFIG names the file. Otherwise a program would change its namespace when
// this package is upgraded, and old and new processes would share no lock.
func (c *Config) hostSettings() (settingsFile, error) {
	named := os.Getenv("DRIFTLOCK_CONFIG")
	file, err := readSettings(firstOf(named, usualSettingsPath))
	if c.KeyFile != "" || os.Getenv("DRIFTLOCK_KEY_FILE") != "" {
		file.ClientID = 0 // it belongs to the file's key
	}
	if c.Namespace != 0 || os.Getenv("DRIFTLOCK_NAMESPACE") != "" {
		file.Namespace = 0
	}
	if named != "" {
		return file, err
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		c.Logf("driftlock: %v; the file is ignored", err)
	} else if file.Namespace != 0 {
		c.Logf("driftlock: %s sets namespace %d, but this program locks in namespace 0. To follow the file, set "+
			"DRIFTLOCK_CONFIG=%[1]s; to stay, set DRIFTLOCK_NAMESPACE=0", usualSettingsPath, file.Namespace)
	}
	file.Namespace = 0
	return file, nil
}
