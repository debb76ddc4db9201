package driftlock

import (
	"context"
	"fmt"
	"log"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// Config says where and how to connect. The zero value goes by the environment and /etc/driftlock/client.toml.
type Config struct {
	// Servers is "HOST:PORT", or several with commas. If empty: DRIFTLOCK_SERVER, else the settings file, else
	// 127.0.0.1:4780. DRIFTLOCK_CLIENT_ID, DRIFTLOCK_NAMESPACE and that file then fill in their fields too.
	// The file's namespace applies only if DRIFTLOCK_CONFIG names the file.
	Servers string
	// KeyFile is read again for every new session. If empty: DRIFTLOCK_KEY_FILE, else /etc/driftlock/client.key.
	KeyFile string
	// ClientID chooses an entry of a key file that has several.
	ClientID  uint64
	Namespace uint16
	// Term is the lease term wanted; 0 takes the node's default.
	Term time.Duration
	// Timeout limits Connect, TryLock, Unlock and Close; 0 means 5 s.
	Timeout time.Duration
	// LockDelay keeps locks taken so much longer if the lease runs out; a minute at most.
	LockDelay time.Duration
	// Description is shown to people who ask who holds a lock. It has up to 200 bytes.
	Description string
	// EarlyGrants lets a lock that this client takes again and again stay with it, so that Lock needs no round trip.
	// If the program dies, others wait for its lease as if it had held the lock.
	EarlyGrants bool
	// Lazy lets Connect succeed while no node answers. Later calls wait for one.
	Lazy bool
	// Logf gets warnings of lost or forgotten locks and ignored settings; nil means log.Printf.
	Logf func(format string, arguments ...any)
	// ResumeWithin suspends locks for up to this time if their lease runs out; an hour at most. See Lock.AwaitResume.
	ResumeWithin time.Duration

	tell string // DRIFTLOCK_TELL, else the settings file's
}

// firstOf returns the first value that is not zero.
func firstOf[T comparable](values ...T) (zero T) {
	for _, value := range values {
		if value != zero {
			return value
		}
	}
	return zero
}

func numberFrom(variable string, bits int, given uint64) (uint64, error) {
	text := os.Getenv(variable)
	if given != 0 || text == "" {
		return given, nil
	}
	number, err := strconv.ParseUint(strings.TrimSpace(text), 10, bits)
	if err != nil {
		return 0, fmt.Errorf("%s: %q is no whole number in range", variable, text)
	}
	return number, nil
}

func (c *Config) complete() (err error) {
	if c.Term < 0 || c.Timeout < 0 || c.LockDelay < 0 || c.LockDelay > time.Minute {
		return fmt.Errorf("out of range: Term %v, Timeout %v, LockDelay %v (a minute at most)",
			c.Term, c.Timeout, c.LockDelay)
	}
	if c.ResumeWithin < 0 || c.ResumeWithin > resumeSMax*time.Second {
		return fmt.Errorf("out of range: ResumeWithin %v (an hour at most)", c.ResumeWithin)
	}
	c.EarlyGrants = c.EarlyGrants && c.ResumeWithin == 0 // a node records only holds that it knows
	if length := len(firstOf(c.Description, os.Getenv("DRIFTLOCK_DESCRIPTION"))); length > 200 {
		return fmt.Errorf("a description has 200 bytes at most, this one %d; a lock's value may have 1024", length)
	}
	if c.Timeout == 0 {
		c.Timeout = 5 * time.Second
	}
	if c.Logf == nil {
		c.Logf = log.Printf
	}
	var file settingsFile
	if c.Servers == "" {
		if file, err = c.hostSettings(); err != nil {
			return err
		}
	} else if named := os.Getenv("DRIFTLOCK_NAMESPACE"); c.Namespace == 0 && strings.Trim(named, "0") != "" {
		c.Logf("driftlock: DRIFTLOCK_NAMESPACE=%s is ignored, because this program names its server: it locks in namespace 0", named)
	}
	c.Description = firstOf(c.Description, os.Getenv("DRIFTLOCK_DESCRIPTION"), file.Description)
	c.tell = firstOf(os.Getenv("DRIFTLOCK_TELL"), file.Tell)
	c.KeyFile, err = filepath.Abs(firstOf(c.KeyFile, os.Getenv("DRIFTLOCK_KEY_FILE"), file.KeyFile, "/etc/driftlock/client.key"))
	if err != nil || c.Servers != "" {
		return err
	}
	c.Servers = firstOf(os.Getenv("DRIFTLOCK_SERVER"), file.Server, "127.0.0.1:4780")
	if c.ClientID, err = numberFrom("DRIFTLOCK_CLIENT_ID", 63, c.ClientID); err != nil {
		return err
	}
	namespace, err := numberFrom("DRIFTLOCK_NAMESPACE", 16, uint64(c.Namespace))
	c.ClientID, c.Namespace = firstOf(c.ClientID, file.ClientID), firstOf(uint16(namespace), file.Namespace)
	return err
}

// resolve fails only if a server is malformed, or none has an address.
func (c *Config) resolve(ctx context.Context) (found []netip.AddrPort, failure error) {
	for _, server := range strings.Split(c.Servers, ",") {
		if strings.Contains(server, "://") {
			return nil, fmt.Errorf("server %q is not HOST:PORT: leave out the scheme; clients use UDP, by default at port 4780", server)
		}
		host, portText, err := net.SplitHostPort(strings.TrimSpace(server))
		if err != nil {
			host, portText = strings.Trim(server, " []"), "4780"
		}
		port, err := strconv.ParseUint(portText, 10, 16)
		if err != nil || port == 0 || host == "" {
			return nil, fmt.Errorf("server %q is not HOST:PORT", server)
		}
		var addresses []netip.Addr
		addresses, failure = net.DefaultResolver.LookupNetIP(ctx, "ip", host)
		if failure != nil {
			failure = fmt.Errorf("%w. Correct the name in DRIFTLOCK_SERVER or in client.toml", failure)
		}
		for _, address := range addresses {
			found = append(found, netip.AddrPortFrom(address.Unmap(), uint16(port)))
		}
	}
	if len(found) == 0 {
		return nil, failure
	}
	return found, nil
}

// describe tells who this is, as far as the settings allow.
func (c *Config) describe() string {
	cut := func(text string, length int) string {
		if len(text) > length {
			return strings.ToValidUTF8(text[:length], "")
		}
		return text
	}
	host, _ := os.Hostname()
	var lines []string
	for _, fact := range [][2]string{
		{"text", c.Description},
		{"process", strconv.Itoa(os.Getpid())}, {"host", host}, {"program", filepath.Base(os.Args[0])},
	} {
		if fact[1] != "" && (c.tell == "" || among(fact[0], listed(c.tell)...)) {
			lines = append(lines, fact[0]+"="+strings.ReplaceAll(fact[1], "\n", " "))
		}
	}
	return cut(strings.Join(lines, "\n"), 240)
}
