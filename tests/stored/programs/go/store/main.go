// A store on the first node, which the others call for reads. The argument "unsynced" adds a bug.
package main

import (
	"os"
	"slices"
	"sync"
	"time"

	"upheld/sim"
)

var (
	mutex   sync.Mutex
	rows    = map[string]any{}
	timeout time.Duration
)

func main() {
	sim.Start(sim.Description{"settings": map[string]any{"call_ns": time.Second}, "sizes": []int{2}})
	if !sim.Setting("call_ns", &timeout) {
		panic("the setting is missing")
	}
	sim.State = func() any { return map[string]any{"rows": rows} }
	for _, key := range sim.Keys() {
		var value any
		sim.Load(key, &value)
		rows[key] = value
	}
	for {
		go handle(sim.Receive())
	}
}

type request struct {
	Key   string
	Value any
}

func handle(event sim.Event) {
	var asked request
	event.Decode(&asked)
	primary := sim.Peers[0]
	switch {
	case event.Kind != "message" && event.Kind != "call":
		panic("unknown kind of event: " + event.Kind)
	case sim.ID == primary:
		event.Reply(execute(event.Type, asked))
	case event.Type == "get":
		var value any
		if sim.Call(primary, "Read", asked, &value, timeout) {
			event.Reply(value)
		}
	default:
		event.Redirect(primary)
	}
}

func execute(action string, asked request) any {
	mutex.Lock()
	defer mutex.Unlock()
	if action != "put" {
		return rows[asked.Key]
	}
	rows[asked.Key] = asked.Value
	sim.Store(asked.Key, asked.Value)
	if !slices.Contains(os.Args, "unsynced") {
		sim.Sync()
	}
	return nil
}
