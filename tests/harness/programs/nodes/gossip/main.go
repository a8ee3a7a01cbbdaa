// A broadcast node that forwards each value to its neighbors, and retries until they acknowledge it.
//
// Its messages depend on tickers, timeouts, select, map order, both random packages, the process ID and the number of
// garbage collections, so a run repeats only if all of them do.
package main

import (
	"bufio"
	"context"
	cryptorand "crypto/rand"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand"
	"os"
	"os/signal"
	"runtime"
	"sync"
	"syscall"
	"time"
)

var forgets = flag.Bool("forget", false, "plant a bug: do not retry after a timeout")

type body struct {
	Type      string              `json:"type"`
	ID        int                 `json:"msg_id,omitempty"`
	InReplyTo int                 `json:"in_reply_to,omitempty"`
	Topology  map[string][]string `json:"topology,omitempty"`
	Message   *int                `json:"message,omitempty"`
	Messages  *[]int              `json:"messages,omitempty"`
	Noise     string              `json:"noise,omitempty"`
}

type message struct {
	Src  string `json:"src"`
	Dest string `json:"dest"`
	Body body   `json:"body"`
}

type delivery struct {
	to    string
	value int
}

var (
	mutex     sync.Mutex // guards the variables below, and standard output
	self      string
	lastID    int
	neighbors []string
	values    = map[int]bool{}
	failed    = map[delivery]bool{}
	waiting   = map[int]chan struct{}{}
	garbage   []byte
)

func send(to string, b body) {
	json.NewEncoder(os.Stdout).Encode(message{self, to, b})
}

func forward(d delivery) {
	ctx, cancel := context.WithTimeout(context.Background(), 500*time.Millisecond)
	defer cancel()
	acknowledged := make(chan struct{})
	mutex.Lock()
	lastID++
	id := lastID
	waiting[id] = acknowledged
	send(d.to, body{Type: "broadcast", ID: id, Message: &d.value})
	mutex.Unlock()
	select {
	case <-acknowledged:
	case <-ctx.Done():
		mutex.Lock()
		defer mutex.Unlock()
		delete(waiting, id)
		if !*forgets {
			failed[d] = true
		}
	}
}

func retry() {
	mutex.Lock()
	defer mutex.Unlock()
	for d := range failed {
		go forward(d)
	}
	clear(failed)
}

func sendNoise() {
	mutex.Lock()
	defer mutex.Unlock()
	garbage = make([]byte, rand.Intn(1<<20))
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	var token [4]byte
	cryptorand.Read(token[:])
	if len(neighbors) > 0 {
		noise := fmt.Sprint(token, os.Getpid(), time.Now().UnixNano(), stats.NumGC, stats.TotalAlloc)
		send(neighbors[rand.Intn(len(neighbors))], body{Type: "noise", Noise: noise})
	}
}

func handle(m message) {
	mutex.Lock()
	defer mutex.Unlock()
	reply := body{Type: m.Body.Type + "_ok", InReplyTo: m.Body.ID}
	switch m.Body.Type {
	case "init":
		self = m.Dest
	case "topology":
		neighbors = m.Body.Topology[self]
	case "broadcast":
		if value := *m.Body.Message; !values[value] {
			values[value] = true
			for _, to := range neighbors {
				if to != m.Src {
					go forward(delivery{to, value})
				}
			}
		}
	case "read":
		all := []int{}
		for value := range values {
			all = append(all, value)
		}
		reply.Messages = &all
	default:
		if acknowledged, ok := waiting[m.Body.InReplyTo]; ok {
			delete(waiting, m.Body.InReplyTo)
			close(acknowledged)
		}
		return
	}
	send(m.Src, reply)
}

func main() {
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	go func() {
		defer stop()
		for input := bufio.NewScanner(os.Stdin); input.Scan(); {
			var m message
			if err := json.Unmarshal(input.Bytes(), &m); err != nil {
				panic(err)
			}
			go handle(m)
		}
	}()
	retries, noise := time.NewTicker(250*time.Millisecond), time.NewTicker(500*time.Millisecond)
	for {
		select {
		case <-retries.C:
			retry()
		case <-noise.C:
			sendNoise()
		case <-ctx.Done():
			return
		}
	}
}
