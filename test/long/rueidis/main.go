// Reads each key on standard input through the cache of rueidis, which has its default options, and
// prints the value and whether the cache had it.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/redis/rueidis"
)

func main() {
	client, err := rueidis.NewClient(rueidis.MustParseURL(os.Getenv("REDIS_URL")))
	if err != nil {
		log.Panic(err)
	}
	defer client.Close()
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		get := client.B().Get().Key(lines.Text()).Cache()
		result := client.DoCache(context.Background(), get, time.Hour)
		value, err := result.ToString()
		if err != nil {
			log.Panic(err)
		}
		fmt.Println(value, result.IsCacheHit())
	}
}
