package main

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// A burst holds the acknowledgements of one millisecond, with wall-clock times.
type burst struct {
	Count   int     `json:"count"`
	FirstMs float64 `json:"firstMs"`
	LastMs  float64 `json:"lastMs"`
}

// writes does what bench/writes-process.ts does for omnikv. It puts until its input ends, and
// then prints when the puts were acknowledged.
func writes(o options, clients pool) {
	var (
		isOver   atomic.Bool
		sequence atomic.Int64
		mutex    sync.Mutex
		bursts   []burst
	)
	record := func() {
		mutex.Lock()
		defer mutex.Unlock()
		now := float64(time.Now().UnixMicro()) / 1000
		if len(bursts) == 0 || int64(bursts[len(bursts)-1].FirstMs) != int64(now) {
			bursts = append(bursts, burst{FirstMs: now})
		}
		last := &bursts[len(bursts)-1]
		last.Count++
		last.LastMs = now
	}
	go func() {
		input.Scan()
		isOver.Store(true)
	}()
	sayReady()
	inParallel(o.Concurrency, func(caller int) {
		for !isOver.Load() {
			n := sequence.Add(1)
			key, value := keyName(int(n)%o.KeyCount), valueOf(o.ValueBytes, n)
			// omnikv's client also repeats a write that a change of leader has lost.
			if _, err := clients.of(caller).Put(context.Background(), key, value); err != nil {
				must(clients.of(caller).Put(context.Background(), key, value))
			}
			record()
		}
	})
	printJSON(bursts)
}
