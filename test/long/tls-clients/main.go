// Increments a key at the rediss:// URL in REDIS_URL. SSL_CERT_FILE names the authority.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/redis/go-redis/v9"
)

func main() {
	options, err := redis.ParseURL(os.Getenv("REDIS_URL"))
	if err != nil {
		log.Fatal(err)
	}
	options.DialTimeout, options.ReadTimeout = time.Minute, time.Minute
	count, err := redis.NewClient(options).Incr(context.Background(), "go").Result()
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(count)
}
