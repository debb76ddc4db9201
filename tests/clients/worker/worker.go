// The program of ../workers.py for Go.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"runtime"
	"strings"
	"time"

	"driftlock"
)

type command struct {
	verb, who, text string
	times           [4]time.Duration
	client          *driftlock.Client
}

func (c command) close() {
	c.client.Close()
	fmt.Println(c.who, "closed")
}

func (c command) abandon() {
	c.client.Abandon()
	fmt.Println(c.who, "closed")
}

func (c command) hold() {
	defer fmt.Println(c.who, "over")
	if lock, err := c.client.Lock(context.Background(), c.text); err == nil {
		defer lock.Unlock()
		c.work(lock.Context(), lock.Token())
	}
}

func (c command) drop() {
	if _, err := c.client.Lock(context.Background(), c.text); err == nil {
		runtime.GC()
		fmt.Println(c.who, "granted")
	}
}

func (c command) connect() *driftlock.Client {
	config := driftlock.Config{Servers: strings.Trim(c.text, "-"), KeyFile: os.Getenv("CODE_KEY_FILE"),
		Term: c.times[0], Timeout: c.times[1], ResumeWithin: c.times[2]}
	fmt.Sscan(os.Getenv("CODE_CLIENT_ID"), &config.ClientID)
	_, unset := fmt.Sscan(os.Getenv("CODE_NAMESPACE"), &config.Namespace)
	config.NamesNamespace = unset == nil
	client, err := driftlock.Connect(context.Background(), config)
	if err != nil {
		log.Print(err)
		fmt.Println(c.who, "refused")
	} else {
		fmt.Println(c.who, "opened")
	}
	return client
}

func (c command) work(ctx context.Context, _ uint64) {
	if fmt.Println(c.who, "begin"); c.times[3] != 0 {
		c.close()
	}
	<-ctx.Done()
	fmt.Println(c.who, "told")
	time.Sleep(c.times[0])
	fmt.Println(c.who, "end")
}

func (c command) lead() {
	options := []driftlock.Option{driftlock.HoldMax(c.times[2])}
	if c.times[1] != 0 {
		options = append(options, driftlock.Grace(c.times[1]))
	}
	c.client.Elect(context.Background(), c.text, driftlock.LeaderCallbacks{OnStartedLeading: c.work}, options...)
	fmt.Println(c.who, "over")
}

func (c command) wait() {
	ctx, cancel := context.WithTimeout(context.Background(), c.times[0])
	defer cancel()
	var options []driftlock.Option
	if c.times[1] != 0 {
		options = append(options, driftlock.HoldMin(c.times[1]))
	}
	if lock, err := c.client.Lock(ctx, c.text, options...); err != nil {
		fmt.Println(c.who, "over")
	} else {
		fmt.Println(c.who, "granted")
		lock.Unlock()
	}
}

func (c command) busy() {
	end := time.Now().Add(c.times[0])
	for i := 0; i < 1000; i++ {
		go func() {
			for time.Now().Before(end) {
			}
		}()
	}
	// The goroutines of these timers compete with that of the client's timer for the place at the front.
	for at := time.Duration(0); at < c.times[0]; at += 20 * time.Millisecond {
		time.AfterFunc(at, func() {})
	}
	time.Sleep(c.times[0])
	fmt.Println(c.who, "idle")
}

func main() {
	clients := map[string]*driftlock.Client{}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		var c command
		fmt.Sscan(input.Text(), &c.verb, &c.who, &c.text, &c.times[0], &c.times[1], &c.times[2], &c.times[3])
		for i := range c.times {
			c.times[i] *= time.Millisecond
		}
		if c.client = clients[c.who]; c.verb == "open" {
			clients[c.who] = c.connect()
		} else {
			go map[string]func(){"lead": c.lead, "hold": c.hold, "drop": c.drop, "wait": c.wait, "close": c.close,
				"abandon": c.abandon, "busy": c.busy}[c.verb]()
		}
	}
}
