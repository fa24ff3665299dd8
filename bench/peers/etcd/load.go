package main

import (
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"sort"
	"strconv"
	"sync/atomic"
	"time"
)

// These constants equal those of bench/load/load-process.ts and bench/load/keys.ts.
const (
	drainTime    = 10 * time.Second
	zipfExponent = 0.99
)

// A sample holds the start and the end of one call, in milliseconds since the measured time began.
type sample [2]float64

// load does what bench/load/load-process.ts does for the other systems. It reads the wall-clock time
// at which the measurement starts, warms up until then, and prints the samples.
func load(o options, clients pool) {
	ctx := context.Background()
	readRatio := map[string]float64{"put": 0, "get": 1, "mixed": o.ReadRatio}[o.Operation]
	var putCount atomic.Int64
	put := func(caller, key int) {
		must(clients.of(caller).Put(ctx, keyName(key), valueOf(o.ValueBytes, putCount.Add(1))))
	}
	if readRatio > 0 {
		inParallel(o.Concurrency, func(caller int) {
			first, step := o.ProcessIndex+caller*o.ProcessCount, o.Concurrency*o.ProcessCount
			for key := first; key < o.KeyCount; key += step {
				put(caller, key)
			}
		})
	}
	drawKey := keyDraw(o)
	sayReady()
	if !input.Scan() {
		return
	}
	start := time.Now().Add(time.Until(time.UnixMilli(must(strconv.ParseInt(input.Text(), 10, 64)))))
	end := start.Add(duration(o.DurationMs))
	nextStart := schedule(o)
	samples := make([][]sample, o.Concurrency)
	inParallel(o.Concurrency, func(caller int) {
		for began := nextStart(); began.Before(end); began = nextStart() {
			time.Sleep(time.Until(began))
			// An open loop gives up a call that is still late after the drain time. Its
			// sample ends after the measured time, so it adds latency and no throughput.
			if time.Since(end) < drainTime {
				if rand.Float64() < readRatio {
					must(clients.of(caller).Get(ctx, keyName(drawKey())))
				} else {
					put(caller, drawKey())
				}
			}
			if ended := time.Since(start); ended >= 0 {
				samples[caller] = append(samples[caller], sample{milliseconds(began.Sub(start)), milliseconds(ended)})
			}
		}
	})
	printJSON(map[string]any{"samples": slices.Concat(samples...), "putCount": putCount.Load()})
}

// schedule returns the function that gives the time at which the next call should start: at once
// in a closed loop, and at equal intervals in an open one.
func schedule(o options) func() time.Time {
	if o.RatePerSecond == 0 {
		return time.Now
	}
	first := time.Now()
	shift := float64(o.ProcessIndex) / float64(o.ProcessCount)
	var count atomic.Int64
	return func() time.Time {
		return first.Add(duration((float64(count.Add(1)-1) + shift) * 1000 / o.RatePerSecond))
	}
}

func keyDraw(o options) func() int {
	if o.Distribution != "zipf" {
		return func() int { return rand.IntN(o.KeyCount) }
	}
	// rand.Zipf needs an exponent above 1.
	sums := make([]float64, o.KeyCount)
	total := 0.0
	for key := range sums {
		total += math.Pow(float64(key+1), -zipfExponent)
		sums[key] = total
	}
	return func() int { return sort.SearchFloat64s(sums, rand.Float64()*total) }
}
