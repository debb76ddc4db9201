// Acquire and release from Go, by driftlock's client or by redigo. It takes the arguments of bench_pairs, and prints
// its line of JSON.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"math/rand"
	"os"
	"sort"
	"sync"
	"syscall"
	"time"

	"driftlock"

	"github.com/gomodule/redigo/redis"
)

// A locker takes the lock, and returns the function that releases it.
type locker func(name string) (release func() error, err error)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func driftlockLocker(keyFile string) locker {
	client := must(driftlock.Connect(context.Background(), driftlock.Config{Servers: "127.0.0.1:4780", KeyFile: keyFile}))
	return func(name string) (func() error, error) {
		lock, err := client.Lock(context.Background(), name)
		return lock.Unlock, err
	}
}

// redisLocker works as the package redsync does: SET NX PX, and a script that deletes only the client's own key.
func redisLocker(port string, connections int) locker {
	pool := &redis.Pool{MaxIdle: connections, Dial: func() (redis.Conn, error) {
		return redis.Dial("tcp", "127.0.0.1:"+port)
	}}
	unlock := redis.NewScript(1, `if redis.call("get", KEYS[1]) == ARGV[1] then return redis.call("del", KEYS[1]) end`)
	return func(name string) (func() error, error) {
		owner, connection := rand.Int63(), pool.Get()
		defer connection.Close()
		_, err := redis.String(connection.Do("SET", name, owner, "NX", "PX", 30000))
		return func() error {
			connection := pool.Get()
			defer connection.Close()
			_, err := redis.Int(unlock.Do(connection, name, owner))
			return err
		}, err
	}
}

func processorTime() time.Duration {
	var used syscall.Rusage
	must(0, syscall.Getrusage(syscall.RUSAGE_SELF, &used))
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

// measure returns the time of each acquire. Each goroutine has a lock of its own.
func measure(lock locker, goroutines int, end time.Time) (all []time.Duration) {
	took := make([][]time.Duration, goroutines)
	var running sync.WaitGroup
	for i := range took {
		running.Add(1)
		go func(own *[]time.Duration, name string) {
			defer running.Done()
			for now := time.Now(); now.Before(end); now = time.Now() {
				release := must(lock(name))
				*own = append(*own, time.Since(now))
				must(0, release())
			}
		}(&took[i], fmt.Sprint("go ", i))
	}
	running.Wait()
	for _, each := range took {
		all = append(all, each...)
	}
	return all
}

func main() {
	seconds := flag.Float64("seconds", 1, "how long to measure")
	goroutines := flag.Int("connections", 1, "the number of goroutines")
	keyFile := flag.String("key-file", "", "driftlock's key")
	var words []string // the service, and the port of Redis
	for flag.Parse(); flag.NArg() > 0; must(0, flag.CommandLine.Parse(flag.Args()[1:])) {
		words = append(words, flag.Arg(0))
	}
	var lock locker
	if len(words) == 2 && words[0] == "redis" {
		lock = redisLocker(words[1], *goroutines)
	} else {
		lock = driftlockLocker(*keyFile)
	}
	measure(lock, *goroutines, time.Now().Add(20*time.Millisecond)) // makes the connections
	began, processor := time.Now(), processorTime()
	took := measure(lock, *goroutines, began.Add(time.Duration(*seconds*float64(time.Second))))
	pairs, elapsed, processor := float64(len(took)), time.Since(began), processorTime()-processor
	sort.Slice(took, func(i, j int) bool { return took[i] < took[j] })
	must(0, json.NewEncoder(os.Stdout).Encode(map[string]float64{
		"pairs_per_second": pairs / elapsed.Seconds(), "acquire_p50_us": took[len(took)/2].Seconds() * 1e6,
		"processor_us_per_pair": processor.Seconds() * 1e6 / pairs}))
}
