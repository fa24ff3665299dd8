package main

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	// A call that has not succeeded after this time is also sent to the next member.
	hedgeDelay = 500 * time.Millisecond
	// A call that has failed is sent to the next member after this time.
	retryDelay = 20 * time.Millisecond
	lockKey    = "held"
)

// A write holds wall-clock times. AcknowledgedMs is omitted if the write missed its deadline.
type write struct {
	StartedMs      int64 `json:"startedMs"`
	AcknowledgedMs int64 `json:"acknowledgedMs,omitempty"`
}

// sick does what bench/sick/client-process.ts does for omnikv. It holds a key with a lease, as
// etcd's locks do, and starts puts at a fixed rate until its input ends. It then prints the writes,
// and whether the key still exists.
//
// A client with several endpoints would keep sending a share of its calls, and possibly all its
// renewals, to a sick member. This command has a connection to each member instead, and sends each
// renewal to all of them.
func sick(o options, clients pool) {
	ctx := context.Background()
	var members pool
	for _, url := range o.Members {
		members = append(members, connect(options{URL: url, Connections: 1})...)
	}
	lease := must(clients.of(0).Grant(ctx, int64(o.TTLMs/1000))).ID
	must(clients.of(0).Put(ctx, lockKey, "", clientv3.WithLease(lease)))
	for _, member := range members {
		go renew(member, lease, duration(o.TTLMs))
	}
	var isOver atomic.Bool
	go func() {
		input.Scan()
		isOver.Store(true)
	}()
	sayReady()
	var group sync.WaitGroup
	var writes []*write
	for n := 0; !isOver.Load(); n++ {
		w := &write{StartedMs: time.Now().UnixMilli()}
		writes = append(writes, w)
		put := clientv3.OpPut(keyName(n%1000), valueOf(8, int64(n)))
		group.Go(func() {
			if _, err := hedged(members, n, duration(o.DeadlineMs), put); err == nil {
				w.AcknowledgedMs = time.Now().UnixMilli()
			}
		})
		time.Sleep(duration(o.IntervalMs))
	}
	group.Wait()
	held := must(hedged(members, 0, duration(o.DeadlineMs), clientv3.OpGet(lockKey))).Get()
	printJSON(map[string]any{"writes": writes, "isLockKept": held.Count == 1})
}

// renew starts a renewal every quarter of the TTL, as omnikv's client does.
func renew(member *clientv3.Client, lease clientv3.LeaseID, ttl time.Duration) {
	for range time.Tick(ttl / 4) {
		go func() {
			ctx, cancel := context.WithTimeout(context.Background(), ttl)
			defer cancel()
			// A lost lease shows at the end, as a missing key.
			_, _ = member.KeepAliveOnce(ctx, lease)
		}()
	}
}

// hedged tries one member after the other, and returns the first success. Earlier attempts keep
// running, because a timeout short enough for a stalled member would fail every call on slow disks.
func hedged(members pool, first int, timeout time.Duration, op clientv3.Op) (clientv3.OpResponse, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	successes := make(chan clientv3.OpResponse, 1)
	for attempt := first; ; attempt++ {
		next := time.NewTimer(hedgeDelay)
		go func() {
			response, err := members.of(attempt).Do(ctx, op)
			if err != nil {
				next.Reset(retryDelay)
				return
			}
			select {
			case successes <- response:
			default:
			}
		}()
		select {
		case response := <-successes:
			return response, nil
		case <-ctx.Done():
			return clientv3.OpResponse{}, ctx.Err()
		case <-next.C:
		}
	}
}
