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

// Config says where and how to connect. A field that is zero comes from the environment, else from
// /etc/driftlock/client.toml.
type Config struct {
	// Servers is "HOST:PORT", or several nodes of one cluster with commas: DRIFTLOCK_SERVER, else 127.0.0.1:4780.
	// If it is set, the file's namespace does not apply.
	Servers string
	// KeyFile is read again for every new session: DRIFTLOCK_KEY_FILE, else /etc/driftlock/client.key.
	KeyFile string
	// ClientID chooses an entry of a key file that has several: DRIFTLOCK_CLIENT_ID.
	ClientID uint64
	// Namespace is that of all locks: DRIFTLOCK_NAMESPACE, else 0.
	Namespace uint16
	// NamesNamespace says that a Namespace of 0 is meant, and not left unset.
	NamesNamespace bool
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
	// Logf gets warnings of lost or forgotten locks and of wrong settings; nil means log.Printf.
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

// numberFrom leaves the number as it is if the variable is unset or empty.
func numberFrom[T uint16 | uint64](variable string, bits int, number *T) (isSet bool, err error) {
	text := os.Getenv(variable)
	if text == "" {
		return false, nil
	}
	read, err := strconv.ParseUint(strings.TrimSpace(text), 10, bits)
	if err != nil {
		return false, fmt.Errorf("%s: %q is no whole number in range", variable, text)
	}
	*number = T(read)
	return true, nil
}

func (c *Config) complete(ctx context.Context) (err error) {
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
	return c.fillIn(ctx)
}

// fillIn follows docs/clients.md, "Settings".
func (c *Config) fillIn(ctx context.Context) (err error) {
	hasID, namesServer := c.ClientID != 0, c.Servers != ""
	if c.NamesNamespace = c.NamesNamespace || c.Namespace != 0; !c.NamesNamespace {
		c.NamesNamespace, err = numberFrom("DRIFTLOCK_NAMESPACE", 16, &c.Namespace)
	}
	if err == nil && !hasID {
		hasID, err = numberFrom("DRIFTLOCK_CLIENT_ID", 63, &c.ClientID)
	}
	if err != nil {
		return err
	}
	c.Servers, c.KeyFile = firstOf(c.Servers, os.Getenv("DRIFTLOCK_SERVER")), firstOf(c.KeyFile, os.Getenv("DRIFTLOCK_KEY_FILE"))
	file, err := c.hostSettings(c.KeyFile != "" && (namesServer || (c.Servers != "" && c.NamesNamespace)))
	if err == nil && !c.NamesNamespace && namesServer {
		err = file.checkOwnServer(ctx, c.Servers)
	} else if !c.NamesNamespace {
		c.Namespace = file.Namespace
	}
	if err != nil {
		return err
	}
	if !hasID && c.KeyFile == "" {
		c.ClientID = file.ClientID
	}
	c.Servers = firstOf(c.Servers, file.Server, usualServer)
	c.Description = firstOf(c.Description, os.Getenv("DRIFTLOCK_DESCRIPTION"), file.Description)
	c.tell = firstOf(os.Getenv("DRIFTLOCK_TELL"), file.Tell)
	c.KeyFile, err = filepath.Abs(firstOf(c.KeyFile, file.KeyFile, "/etc/driftlock/client.key"))
	return err
}

type serverName struct {
	host string
	port uint16
}

func parseServers(servers string) (names []serverName, err error) {
	for _, server := range strings.Split(servers, ",") {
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
		names = append(names, serverName{host, uint16(port)})
	}
	return names, nil
}

// resolve fails only if a server is malformed, or none has an address.
func (c *Config) resolve(ctx context.Context) (found []netip.AddrPort, failure error) {
	names, failure := parseServers(c.Servers)
	for _, name := range names {
		var addresses []netip.Addr
		addresses, failure = net.DefaultResolver.LookupNetIP(ctx, "ip", name.host)
		if failure != nil {
			failure = fmt.Errorf("%w. Correct the name in DRIFTLOCK_SERVER or in client.toml", failure)
		}
		for _, address := range addresses {
			if server := netip.AddrPortFrom(address.Unmap(), name.port); !among(server, found...) {
				found = append(found, server)
			}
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
