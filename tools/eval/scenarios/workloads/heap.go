// heap MIB SECONDS: a cache that grows to that size, among garbage.
package main

import (
	"bytes"
	"fmt"
	"math"
	"os"
	"strconv"
	"time"
)

var garbage []byte

func piece() []byte { return bytes.Repeat([]byte{1}, 16<<10) }

func main() {
	mib, _ := strconv.ParseFloat(os.Args[1], 64)
	seconds, _ := strconv.ParseFloat(os.Args[2], 64)
	time.AfterFunc(time.Duration(seconds+8)*time.Second, func() { fmt.Println("serves") })
	var cache [][]byte
	for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		for float64(len(cache)) < 64*mib*math.Min(time.Since(began).Seconds()/seconds, 1) {
			cache = append(cache, piece())
		}
		for i := 0; i < 40; i++ {
			garbage = piece()
		}
	}
}
