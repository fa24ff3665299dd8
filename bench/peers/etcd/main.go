// This program drives etcd with etcd's own client, so that a comparison measures the server.
//
//	etcd-load COMMAND OPTIONS_JSON
//
// Every command prints "ready" when it is connected, and then follows the protocol that its
// function describes. bench/peers/etcd-load.ts is the caller.
package main

import (
	"bufio"
	"crypto/tls"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"runtime/debug"
	"sync"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// options holds the fields of all commands, under the names that the TypeScript side uses.
type options struct {
	URL, Certificate, Key string
	Connections           int

	Concurrency, KeyCount, ValueBytes int
	DurationMs                        float64

	Operation, Distribution    string
	ReadRatio, RatePerSecond   float64
	ProcessIndex, ProcessCount int

	Name       string
	IntervalMs float64

	Members           []string
	DeadlineMs, TTLMs float64
}

var commands = map[string]func(options, pool){
	"load":         load,
	"calls":        calls,
	"transactions": transactions,
	"locks":        locks,
	"watches":      watches,
	"sick":         sick,
}

var input = bufio.NewScanner(os.Stdin)

func main() {
	log.SetFlags(0)
	log.SetPrefix("etcd-load: ")
	if len(os.Args) != 3 || commands[os.Args[1]] == nil {
		log.Fatal("usage: etcd-load COMMAND OPTIONS_JSON")
	}
	// The client shares its cores with the servers, so it trades memory for CPU time.
	debug.SetGCPercent(800)
	var o options
	check(json.Unmarshal([]byte(os.Args[2]), &o))
	commands[os.Args[1]](o, connect(o))
}

// A pool spreads the callers over its gRPC connections, as etcd's benchmark tool does.
type pool []*clientv3.Client

func (p pool) of(caller int) *clientv3.Client { return p[caller%len(p)] }

func connect(o options) pool {
	var security *tls.Config
	if o.Certificate != "" {
		files := transport.TLSInfo{CertFile: o.Certificate, KeyFile: o.Key, TrustedCAFile: o.Certificate}
		security = must(files.ClientConfig())
	}
	clients := make(pool, o.Connections)
	for i := range clients {
		clients[i] = must(clientv3.New(clientv3.Config{
			Endpoints:   []string{o.URL},
			TLS:         security,
			DialTimeout: 10 * time.Second,
			Logger:      zap.NewNop(),
		}))
		must(clients[i].Status(clients[i].Ctx(), o.URL))
	}
	return clients
}

// inParallel runs one goroutine for each caller, and waits for all of them.
func inParallel(callers int, run func(caller int)) {
	var group sync.WaitGroup
	for caller := range callers {
		group.Go(func() { run(caller) })
	}
	group.Wait()
}

// keyName equals the function of bench/load/keys.ts for the first million keys.
func keyName(key int) string { return fmt.Sprintf("bench-%06d", key) }

// valueOf equals the function of bench/load/values.ts.
func valueOf(size int, sequence int64) string {
	value := make([]byte, size)
	if size >= 4 {
		binary.LittleEndian.PutUint32(value, uint32(sequence))
	}
	return string(value)
}

func duration(ms float64) time.Duration { return time.Duration(ms * float64(time.Millisecond)) }

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

func sayReady() { fmt.Println("ready") }

func printJSON(value any) { fmt.Println(string(must(json.Marshal(value)))) }

// A failed call ends the program, because a figure must count only what etcd acknowledged.
func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
