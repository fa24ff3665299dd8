package main

// Each command here mirrors a method of bench/coordination/omnikv-coordinator.ts, and prints one number.

import (
	"context"
	"log"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// transactions checks that a key is absent and writes two others, and prints the rate.
func transactions(o options, clients pool) {
	isAbsent := clientv3.Compare(clientv3.CreateRevision(o.Name), "=", 0)
	printRate(o, func(caller int, n int64) {
		put := func(key int64) clientv3.Op {
			return clientv3.OpPut(keyName(int(key)%o.KeyCount), valueOf(8, n))
		}
		response := must(clients.of(caller).Txn(context.Background()).If(isAbsent).Then(put(n), put(n+1)).Commit())
		if !response.Succeeded {
			log.Fatalf("the key %s exists", o.Name)
		}
	})
}

// locks lets every caller acquire and release the same lock, and prints the rate.
func locks(o options, clients pool) {
	mutexes := make([]*concurrency.Mutex, o.Concurrency)
	for caller := range mutexes {
		session := must(concurrency.NewSession(clients.of(caller)))
		defer session.Close()
		mutexes[caller] = concurrency.NewMutex(session, o.Name)
	}
	printRate(o, func(caller int, _ int64) {
		check(mutexes[caller].Lock(context.Background()))
		check(mutexes[caller].Unlock(context.Background()))
	})
}

func printRate(o options, call func(caller int, n int64)) {
	sayReady()
	var count atomic.Int64
	start := time.Now()
	inParallel(o.Concurrency, func(caller int) {
		for time.Since(start) < duration(o.DurationMs) {
			call(caller, count.Add(1))
		}
	})
	printJSON(float64(count.Load()) / time.Since(start).Seconds())
}

// watches changes one key at intervals, and prints the 99th percentile of the time from the
// start of a put until a watcher has it. The value of the key is the start time.
func watches(o options, clients pool) {
	ctx := context.Background()
	start := time.Now()
	var (
		mutex     sync.Mutex
		latencies []float64
	)
	for watcher := range o.Concurrency {
		changes := clients.of(watcher).Watch(ctx, o.Name, clientv3.WithPrefix(), clientv3.WithCreatedNotify())
		<-changes
		go func() {
			for response := range changes {
				check(response.Err())
				for _, event := range response.Events {
					began := time.Duration(must(strconv.ParseInt(string(event.Kv.Value), 10, 64)))
					latency := milliseconds(time.Since(start) - began)
					mutex.Lock()
					latencies = append(latencies, latency)
					mutex.Unlock()
				}
			}
		}()
	}
	sayReady()
	expected := 0
	for end := time.Now().Add(duration(o.DurationMs)); time.Now().Before(end); expected += o.Concurrency {
		value := strconv.FormatInt(int64(time.Since(start)), 10)
		go func() { must(clients.of(0).Put(ctx, o.Name+"key", value)) }()
		time.Sleep(duration(o.IntervalMs))
	}
	for end := time.Now().Add(drainTime); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		mutex.Lock()
		if len(latencies) == expected {
			slices.Sort(latencies)
			printJSON(latencies[expected*99/100])
			return
		}
		mutex.Unlock()
	}
	log.Fatal("a watcher missed a put")
}
