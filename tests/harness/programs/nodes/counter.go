// A counter with a goroutine for each message. It tells the others of each addition once, so a partition loses some;
// with the argument `ticks` it tells them again and again.
package main

import (
	"encoding/json"
	"os"
	"sync"
	"time"
)

type object = map[string]any

var (
	lock  sync.Mutex
	me    string
	nodes []any
	sums  = map[string]float64{}
)

func send(to any, body object) {
	json.NewEncoder(os.Stdout).Encode(object{"src": me, "dest": to, "body": body})
}

func tell() {
	for _, to := range nodes {
		if to != me {
			send(to, object{"type": "sum", "sum": sums[me]})
		}
	}
}

func handle(src string, body object) {
	lock.Lock()
	defer lock.Unlock()
	switch body["type"] {
	case "init":
		me, nodes = body["node_id"].(string), body["node_ids"].([]any)
	case "add":
		sums[me] += body["delta"].(float64)
		tell()
	case "sum":
		sums[src] = max(sums[src], body["sum"].(float64))
		return
	}
	reply := object{"type": body["type"].(string) + "_ok", "in_reply_to": body["msg_id"]}
	if body["type"] == "read" {
		total := 0.0
		for _, sum := range sums {
			total += sum
		}
		reply["value"] = total
	}
	send(src, reply)
}

func main() {
	if len(os.Args) > 1 {
		go func() {
			for range time.Tick(200 * time.Millisecond) {
				lock.Lock()
				tell()
				lock.Unlock()
			}
		}()
	}
	for input := json.NewDecoder(os.Stdin); ; {
		var message object
		if input.Decode(&message) != nil {
			return
		}
		go handle(message["src"].(string), message["body"].(object))
	}
}
