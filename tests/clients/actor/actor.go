// actor NAME HOLD_MAX_MS: see actors.py.
package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"driftlock"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	ctx, name := context.Background(), os.Args[1]
	client := must(driftlock.Connect(ctx, driftlock.Config{}))
	defer client.Close()
	fmt.Println("asks")
	lock := must(client.Lock(ctx, name, driftlock.HoldMax(must(time.ParseDuration(os.Args[2]+"ms")))))
	fmt.Println("granted")
	for input, isAsked := bufio.NewScanner(os.Stdin), false; input.Scan(); {
		if input.Text() == "extend" {
			lock.Extend()
		} else if input.Text() == "progress" {
			must(0, driftlock.ReportProgress(time.Second))
		} else if strings.HasPrefix(input.Text(), "usage ") {
			must(0, driftlock.ReportUsage("heap", must(strconv.ParseFloat(input.Text()[6:], 64)), 1))
		}
		select {
		case <-lock.StepDown():
			isAsked = true
		default:
		}
		fmt.Println("state", lock.Context().Err() == nil, isAsked, must(client.ExpectedWait(ctx, name)) > 0)
	}
}
