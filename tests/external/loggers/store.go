// Command store logs concurrent calls of a locked map. Its arguments are a handler, and "stale" or "correct".
package main

import (
	"log/slog"
	"math/rand"
	"os"
	"sync"
	"time"
)

// pause is long because the default handler logs whole seconds.
const pause = 3100 * time.Millisecond

var (
	lock  sync.Mutex
	store = map[string]any{}
)

func call(data map[string]any, client int, op string, value any) {
	start := time.Now()
	lock.Lock()
	if op == "put" {
		data["x"] = value
	}
	value = data["x"]
	lock.Unlock()
	slog.Info("done", "client", client, "op", op, "key", "x", "value", value, "duration", time.Since(start).String())
}

func main() {
	switch os.Args[1] {
	case "text":
		slog.SetDefault(slog.New(slog.NewTextHandler(os.Stderr, nil)))
	case "json":
		slog.SetDefault(slog.New(slog.NewJSONHandler(os.Stderr, nil)))
	}
	slog.Info("connected")
	call(store, 0, "get", nil)
	call(store, 0, "put", -1)
	if os.Args[2] == "stale" {
		time.Sleep(pause) // so that the times alone show that -1 is overwritten
	}
	var clients sync.WaitGroup
	for client := 0; client < 4; client++ {
		clients.Add(1)
		go func(client int) {
			defer clients.Done()
			for step := 0; step < 100; step++ {
				call(store, client, []string{"put", "get"}[rand.Intn(2)], client*1000+step)
				time.Sleep(time.Duration(rand.Intn(2)) * time.Millisecond)
			}
		}(client)
	}
	clients.Wait()
	if os.Args[2] == "stale" {
		time.Sleep(pause)
		call(map[string]any{"x": -1}, 4, "get", nil)
	}
}
