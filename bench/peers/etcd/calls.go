package main

import (
	"context"
	"encoding/json"
)

type request struct {
	ID       int
	Key      string
	Sequence *int64 // Absent for a get.
	// DeadlineMs is 0 for a call without a deadline.
	DeadlineMs float64
}

// calls runs one put or get for each line of its input, concurrently, and prints a line when the
// call ends. The pipe costs CPU time, so this command suits measuring pauses, not throughput.
func calls(o options, clients pool) {
	sayReady()
	for input.Scan() {
		var r request
		check(json.Unmarshal(input.Bytes(), &r))
		go func() {
			response := map[string]any{"id": r.ID}
			if err := call(o, clients, r); err != nil {
				response["error"] = err.Error()
			}
			printJSON(response)
		}()
	}
}

func call(o options, clients pool, r request) (err error) {
	ctx := context.Background()
	if r.DeadlineMs > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, duration(r.DeadlineMs))
		defer cancel()
	}
	if r.Sequence == nil {
		_, err = clients.of(r.ID).Get(ctx, r.Key)
	} else {
		_, err = clients.of(r.ID).Put(ctx, r.Key, valueOf(o.ValueBytes, *r.Sequence))
	}
	return err
}
