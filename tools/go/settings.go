package driftlock

// The host's settings file, which the `driftlock` command reads too.

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"sort"
	"strings"
	"syscall"

	"github.com/BurntSushi/toml"
)

const (
	usualSettingsPath = "/etc/driftlock/client.toml"
	usualServer       = "127.0.0.1:4780"
)

type settingsFile struct {
	Server, Admin, Tell, Description, KeyFile string
	ClientID                                  uint64
	Namespace                                 uint16
}

// listed returns the words between commas.
func listed(text string) (words []string) {
	for _, word := range strings.Split(text, ",") {
		if word = strings.Trim(word, " "); word != "" {
			words = append(words, word)
		}
	}
	return words
}

func (f *settingsFile) takeNumber(name string, value any) error {
	number, isNumber := value.(int64)
	switch {
	case !isNumber || number < 0 || (name == "namespace" && number > math.MaxUint16):
		return fmt.Errorf("%s must be a whole number in range", name)
	case name == "namespace":
		f.Namespace = uint16(number)
	default:
		f.ClientID = uint64(number)
	}
	return nil
}

// take compares names exactly. The parser would ignore their case, which the other clients do not.
func (f *settingsFile) take(name string, value any) error {
	if name == "namespace" || name == "client_id" {
		return f.takeNumber(name, value)
	}
	field := map[string]*string{
		"server": &f.Server, "admin": &f.Admin, "tell": &f.Tell, "description": &f.Description, "key_file": &f.KeyFile,
	}[name]
	text, isText := value.(string)
	switch {
	case field == nil:
		return fmt.Errorf("unknown setting %s; the settings are %s", name,
			"server, key_file, client_id, namespace, description, tell, admin")
	case !isText:
		return fmt.Errorf("%s must be a string", name)
	case name == "server" && text == "": // the default may be another service
		return errors.New("server is empty")
	case name == "description" && len(text) > 200:
		return errors.New("description has more than 200 bytes")
	}
	*field = text
	for _, word := range listed(f.Tell) {
		if !among(word, "host", "process", "program", "text", "none") {
			return errors.New("tell may list only host, process, program, text, none")
		}
	}
	return nil
}

// lineThatSets returns the line that sets name. The parser does not tell it.
func lineThatSets(name, text string) int {
	found := regexp.MustCompile(`(?m)^[ \t["']*` + regexp.QuoteMeta(name) + `[ \t"']*[=.\]]`).FindStringIndex(text)
	if found == nil {
		return 1
	}
	return lineAt(text, found[0])
}

func readSettings(path string) (file settingsFile, err error) {
	text, err := readText(path, 1)
	if errors.Is(err, os.ErrNotExist) {
		return file, fmt.Errorf("%w. Create the file, or correct DRIFTLOCK_CONFIG", err)
	} else if err != nil {
		return file, err
	}
	var values map[string]any
	var syntax toml.ParseError
	if _, err := toml.Decode(text, &values); errors.As(err, &syntax) {
		return file, fmt.Errorf("%s:%d: not TOML: %w", path, lineAt(text, syntax.Position.Start), err)
	} else if err != nil {
		return file, fmt.Errorf("%s: %w", path, err)
	}
	var names []string
	for name := range values {
		names = append(names, name)
	}
	sort.Strings(names)
	for _, name := range names {
		if err := file.take(name, values[name]); err != nil {
			return settingsFile{}, fmt.Errorf("%s:%d: %w", path, lineThatSets(name, text), err)
		}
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

// isAbsent is false for a link to nowhere, and for a file in a folder that may not be searched.
func isAbsent(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, os.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
}

func settingsPath() string { return firstOf(os.Getenv("DRIFTLOCK_CONFIG"), usualSettingsPath) }

// hostSettings reads the file. If isSpare, the file decides neither where the program locks nor with which key.
func (c *Config) hostSettings(isSpare bool) (settingsFile, error) {
	isNamed := os.Getenv("DRIFTLOCK_CONFIG") != ""
	if !isNamed && isAbsent(usualSettingsPath) {
		return settingsFile{}, nil
	}
	file, err := readSettings(settingsPath())
	if err != nil && isSpare && !isNamed {
		c.Logf("driftlock: %v; the file is ignored", err)
		return settingsFile{}, nil
	}
	return file, err
}

// checkOwnServer is for a program that names its own server, and so locks in namespace 0. That is refused if the file
// puts other programs of that server into another namespace.
func (f *settingsFile) checkOwnServer(ctx context.Context, servers string) error {
	if f.Namespace == 0 {
		return nil
	}
	others := spellings(ctx, firstOf(f.Server, usualServer))
	for _, each := range spellings(ctx, servers) {
		if among(each, others...) {
			return fmt.Errorf("%s sets namespace %d for %s, but this program names that server and no namespace. Name the "+
				"namespace too, or set DRIFTLOCK_NAMESPACE to %[2]d or 0", settingsPath(), f.Namespace, servers)
		}
	}
	return nil
}

// spellings returns the servers' names and addresses. Connect reports their mistakes later.
func spellings(ctx context.Context, servers string) []serverName {
	all, _ := parseServers(servers)
	addresses, _ := (&Config{Servers: servers}).resolve(ctx)
	for _, each := range addresses {
		all = append(all, serverName{each.Addr().String(), each.Port()})
	}
	return all
}
