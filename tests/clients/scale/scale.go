// The Go program of scale_test.py, which describes its arguments and output.
package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strconv"

	"driftlock"
)

var input, background = bufio.NewScanner(os.Stdin), context.Background()

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func hold(client *driftlock.Client, count int) {
	locks := make([]*driftlock.Lock, count)
	for i := range locks {
		locks[i] = must(client.Lock(background, fmt.Sprint("tenant/", i)))
	}
	for input.Scan() {
		held := 0
		for _, lock := range locks {
			if lock.Held() {
				held++
			}
		}
		fmt.Println("held", held)
	}
}

// A telltale says when Lock has begun to wait.
type telltale struct {
	context.Context
	waits chan bool
}

func (t telltale) Done() <-chan struct{} {
	t.waits <- true
	return nil
}

func waitInLine(client *driftlock.Client, count int) {
	ctx, turns, inOrder := telltale{background, make(chan bool)}, make(chan int), 0
	for i := 0; i < count; i++ {
		go func(number int) {
			defer must(client.Lock(ctx, "job")).Unlock()
			turns <- number
		}(i)
		<-ctx.waits
	}
	input.Scan()
	must(client.Lock(background, "free"))
	fmt.Println("free 1")
	for i := 0; i < count; i++ {
		if <-turns == i {
			inOrder++
		}
	}
	fmt.Println("in order", inOrder)
}

func main() {
	client := must(driftlock.Connect(background, driftlock.Config{}))
	defer client.Close()
	if count := must(strconv.Atoi(os.Args[2])); os.Args[1] == "hold" {
		hold(client, count)
	} else {
		waitInLine(client, count)
	}
}
