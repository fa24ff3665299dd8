// Pushes to a list and reads it with go-redis's cluster client. Prints `added N` and `ran N`.
package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/redis/go-redis/v9"
)

func main() {
	ctx := context.Background()
	client := redis.NewClusterClient(&redis.ClusterOptions{
		Addrs:    []string{os.Getenv("SEEDS") + ":6379"},
		Username: os.Getenv("REDIS_USER"),
		Password: os.Getenv("REDIS_PASSWORD"),
		// SSL_CERT_FILE names the authority.
		TLSConfig:                  &tls.Config{},
		DialTimeout:                3 * time.Second,
		DialerRetries:              1,
		ReadTimeout:                10 * time.Second,
		ClusterStateReloadInterval: 5 * time.Second,
	})
	var seen int64
	for n := 0; ; n++ {
		time.Sleep(200 * time.Millisecond)
		if err := client.RPush(ctx, "go-redis", n).Err(); err != nil {
			log.Print(err)
			continue
		}
		fmt.Println("added", n)
		jobs, err := client.LRange(ctx, "go-redis", seen, -1).Result()
		if err != nil {
			log.Print(err)
		}
		for _, job := range jobs {
			fmt.Println("ran", job)
			seen++
		}
	}
}
