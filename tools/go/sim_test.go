package driftlock

// With the argument "core" the test program runs cores for `driftlock-sim --core`.
// tests/sim/simulator/piped_core.hpp has the protocol.

import (
	"bufio"
	"encoding/hex"
	"fmt"
	"math/rand"
	"net/netip"
	"os"
	"runtime"
	"strconv"
	"strings"
	"testing"
)

var toSimulator = bufio.NewWriter(os.Stdout)

func TestMain(m *testing.M) {
	if !among("core", os.Args...) {
		os.Exit(m.Run())
	}
	runtime.GOMAXPROCS(1)
	programs := map[string]*program{}
	for in := bufio.NewScanner(os.Stdin); in.Scan(); toSimulator.Flush() {
		words := strings.Fields(in.Text())
		if words[3] == "open" {
			programs[words[0]] = newProgram(words[4], numbers(words[5:]))
		}
		programs[words[0]].turn(numbers(words[1:2])[0], words[3], words[4:])
	}
}

func numbers(words []string) (all []int64) {
	for _, word := range words {
		all = append(all, must(strconv.ParseInt(word, 10, 64)))
	}
	return all
}

func bit(is bool) int { return indexOf([]bool{false, true}, is) }

type program struct {
	core       *core
	kernel     *rand.Rand
	operations map[int64]*operation
	holds      map[uint64]*hold // by handle
}

func newProgram(secret string, n []int64) *program {
	random, key := rand.New(rand.NewSource(n[1])), clientKey{id: uint64(n[0]), secret: must(hex.DecodeString(secret))}
	env := &environment{requestSlots: uint8(n[2]), termNs: n[3], lockDelayMs: uint32(n[4]), earlyGrants: n[5] != 0,
		drift: float64(n[6]) / 1e6, key: func() clientKey { return key }, requestSlotsMax: uint8(n[2] + n[1]&1*4)}
	env.resumeWithinNs = n[7]
	env.random = func(count int) []byte {
		out := make([]byte, count)
		random.Read(out)
		return out
	}
	for _, word := range n[8:] {
		env.servers = append(env.servers, ownerAddress(uint64(word), make([]byte, 16), netip.Addr{}))
	}
	return &program{newCore(env), random, map[int64]*operation{}, map[uint64]*hold{}}
}

func (p *program) submit(n []int64, claims []string) {
	o := &operation{op: uint8(n[1]), waitNs: n[2], patienceNs: n[3], hold: p.holds[uint64(n[4])]}
	o.standsBy, o.priority, o.asksToYield = n[5]%2 == 1, uint8(n[5]/2), n[6] == 1
	if last := len(claims) - 1; !strings.Contains(claims[last], ",") {
		o.items, claims = string(must(hex.DecodeString(claims[last]))), claims[:last]
	}
	if o.hold == nil && !acquires(o.op) {
		o.hold = &hold{hasEnded: true}
	}
	p.start(n[0], o, claims)
}

func (p *program) store(n []int64, words []string) {
	text := must(hex.DecodeString(strings.Join(words[1:], "")))
	p.start(n[0], &operation{op: uint8(n[1]), patienceNs: n[2], token: uint64(n[3]), argument: uint64(n[4]),
		text: string(text)}, words[:1])
}

func (p *program) start(number int64, o *operation, claims []string) {
	for _, text := range claims {
		parts := strings.Split(text, ",")
		key, c := string(must(hex.DecodeString(parts[0]))), numbers(parts[1:])
		o.claims = append(o.claims, claim{uint16(c[0]), key, uint8(c[1]), uint16(c[2]), uint16(c[3])})
	}
	o.onDone, p.operations[number] = func() { p.done(number, o) }, o
	p.core.submit(o)
}

func (p *program) done(number int64, o *operation) {
	delete(p.operations, number)
	words := []any{"done", number, -1, 1, o.sendings}
	if o.reply != nil {
		words[2], words[3] = uint8(o.reply.status), bit(o.reply.op == 0)
	}
	for _, h := range o.holds {
		p.holds[h.token], words = h, append(words, h.token)
	}
	if o.hold != nil {
		words = append(words, o.hold.token)
	}
	if fmt.Fprintln(toSimulator, words...); isTextRequest(o.op) && o.reply != nil && o.reply.op != 0 {
		fmt.Fprintf(toSimulator, "told %x %x\n", o.reply.record, o.reply.body)
	} else if o.items != "" && o.holds != nil {
		fmt.Fprintln(toSimulator, "item", o.holds[0].claim.key)
	}
}

func (p *program) turn(nowNs int64, verb string, words []string) {
	c := p.core
	switch c.setTime(nowNs); verb {
	case "submit":
		p.submit(numbers(words[:7]), words[7:])
	case "store":
		p.store(numbers(words[:5]), words[5:])
	case "receive":
		c.receive(must(hex.DecodeString(strings.Join(words, ""))))
	case "cancel":
		c.cancel(p.operations[numbers(words)[0]])
	case "reseed":
		p.kernel.Seed(numbers(words)[0])
	case "close":
		c.close()
	}
	wakeNs := c.step()
	for _, each := range c.env.datagrams {
		word := must(strconv.ParseUint(fmt.Sprintf("%x%04x", each.to.Addr().As4(), each.to.Port()), 16, 64))
		fmt.Fprintf(toSimulator, "send %d %x\n", word, each.bytes)
	}
	c.env.datagrams = nil
	for handle, h := range p.holds {
		if fmt.Fprintln(toSimulator, "hold", handle, h.untilNs()); h.hasEnded {
			delete(p.holds, handle)
		}
	}
	fmt.Fprintln(toSimulator, "wake", wakeNs, bit(c.isOpen()), bit(c.isClosed()), bit(isIdle(c)))
}

func isIdle(c *core) bool {
	busy := c.locking.operations.active.size() + c.locking.holds.loose.size()
	for _, l := range c.router.links {
		if busy += bit(!l.outbox.isEmpty()); l.session != nil {
			for _, each := range l.session.calls {
				busy += bit(each.op != opRenew)
			}
		}
	}
	return busy == 0
}
