// Acquire and release from Go, beside redigo. ../interfaces.py has the protocol.
package main

import (
	"context"
	"fmt"
	"log"
	"math/rand"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"driftlock"

	"github.com/gomodule/redigo/redis"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func driftlockPair() func(string) {
	client := must(driftlock.Connect(context.Background(), driftlock.Config{}))
	return func(name string) { must(0, must(client.Lock(context.Background(), name)).Unlock()) }
}

// redisPair works as the package redsync does: SET NX PX, and a script that deletes only the client's own key.
func redisPair() func(string) {
	pool := &redis.Pool{MaxIdle: 64, Dial: func() (redis.Conn, error) { return redis.Dial("tcp", "127.0.0.1:6379") }}
	unlock := redis.NewScript(1, `if redis.call("get", KEYS[1]) == ARGV[1] then return redis.call("del", KEYS[1]) end`)
	return func(name string) {
		owner, connection := rand.Int63(), pool.Get()
		must(redis.String(connection.Do("SET", name, owner, "NX", "PX", 30000)))
		connection.Close()
		connection = pool.Get()
		must(redis.Int(unlock.Do(connection, name, owner)))
		connection.Close()
	}
}

var number atomic.Int64

func measure(pair func(string), workers int, isNew bool, seconds float64) float64 {
	var pairs atomic.Int64
	var running sync.WaitGroup
	began, prefix := time.Now(), fmt.Sprint(os.Getpid(), "/")
	for worker := 0; worker < workers; worker++ {
		running.Add(1)
		go func(name string) {
			defer running.Done()
			for ; time.Since(began).Seconds() < seconds; pairs.Add(1) {
				if isNew {
					name = prefix + strconv.FormatInt(number.Add(1), 10)
				}
				pair(name)
			}
		}(fmt.Sprint("worker/", worker))
	}
	running.Wait()
	return float64(pairs.Load()) / time.Since(began).Seconds()
}

func main() {
	pairOf := map[string]func(string){"driftlock": driftlockPair(), "redis": redisPair()}
	var service, names string
	var workers int
	var seconds float64
	for {
		if _, err := fmt.Scanln(&service, &workers, &names, &seconds); err != nil {
			return
		}
		fmt.Println(measure(pairOf[service], workers, names == "new", seconds))
	}
}
