// Runs one round with redsync and go-redis for each key on standard input, and then prints the key.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"sync"
	"time"

	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
)

const contenders = 4

func must[T any](value T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return value
}

func check(holds bool, claim string) {
	if !holds {
		log.Panic("expected that ", claim)
	}
}

func round(client *redis.Client, locks *redsync.Redsync, key string) {
	ctx := context.Background()
	newMutex := func() *redsync.Mutex {
		return locks.NewMutex(key, redsync.WithExpiry(10*time.Minute), redsync.WithTries(1000))
	}

	holder := newMutex()
	must(0, holder.Lock())
	check(newMutex().TryLock() != nil, "a held lock is refused")
	check(must(holder.Extend()), "the holder extends its lock")
	check(must(holder.Unlock()), "the holder releases its lock")

	// Only the lock keeps these increments from overwriting each other.
	counter := key + ":n"
	must(client.Set(ctx, counter, 0, 0).Result())
	var group sync.WaitGroup
	for range contenders {
		group.Go(func() {
			mutex := newMutex()
			must(0, mutex.Lock())
			must(client.Set(ctx, counter, must(client.Get(ctx, counter).Int())+1, 0).Result())
			check(must(mutex.Unlock()), "a contender releases its lock")
		})
	}
	group.Wait()
	check(must(client.GetDel(ctx, counter).Int()) == contenders, "every increment counts")
}

func main() {
	options := must(redis.ParseURL(os.Getenv("REDIS_URL")))
	// These are the settings that docs/redis/connecting.md recommends.
	options.MaxRetries = -1
	options.ReadTimeout = 30 * time.Second
	client := redis.NewClient(options)
	locks := redsync.New(goredis.NewPool(client))
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		round(client, locks, lines.Text())
		fmt.Println(lines.Text())
	}
}
