// A unique-ids node that handles each request in a goroutine. Its argument names the way in which it advances its counter.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"sync"
	"sync/atomic"
)

var (
	counter   int64
	typed     atomic.Int64
	pointer   atomic.Pointer[int64]
	boxed     atomic.Value
	table     sync.Map
	mutex     sync.Mutex
	rw        sync.RWMutex
	semaphore = make(chan struct{}, 1)
	reads     = make(chan int64)
	writes    = make(chan int64)
)

var ways = map[string]func() int64{
	"mutex": func() int64 {
		mutex.Lock()
		id := counter
		mutex.Unlock()
		mutex.Lock()
		counter = id + 1
		mutex.Unlock()
		return id
	},
	"read-after-unlock": func() int64 {
		mutex.Lock()
		counter++
		mutex.Unlock()
		return counter
	},
	"rwmutex": func() int64 {
		rw.RLock()
		id := counter
		rw.RUnlock()
		rw.Lock()
		defer rw.Unlock()
		counter++
		return id
	},
	"semaphore": func() int64 {
		semaphore <- struct{}{}
		id := counter
		<-semaphore
		semaphore <- struct{}{}
		counter = id + 1
		<-semaphore
		return id
	},
	"channel": func() int64 {
		id := <-reads
		writes <- id + 1
		return id
	},
	"load-store": func() int64 {
		id := atomic.LoadInt64(&counter)
		atomic.StoreInt64(&counter, id+1)
		return id
	},
	"add-load": func() int64 {
		typed.Add(1)
		return typed.Load()
	},
	"pointer": func() int64 {
		id := *pointer.Load() + 1
		pointer.Store(&id)
		return id
	},
	"pointer-cas": func() int64 {
		old := pointer.Load()
		id := *old + 1
		pointer.CompareAndSwap(old, &id)
		return id
	},
	"value-swap": func() int64 {
		id := boxed.Load().(int64)
		boxed.Swap(id + 1)
		return id
	},
	"or": func() int64 {
		id := typed.Or(0)
		counter++
		next := counter
		typed.And(0)
		typed.Or(next)
		return id
	},
	"map": func() int64 {
		id, _ := table.LoadOrStore("id", int64(0))
		table.Store("id", id.(int64)+1)
		return id.(int64)
	},
	"correct": func() int64 {
		semaphore <- struct{}{}
		first := <-reads
		writes <- first + 1
		<-semaphore
		rw.Lock()
		second := atomic.LoadInt64(&counter)
		atomic.StoreInt64(&counter, second+1)
		rw.Unlock()
		for {
			if id := typed.Load(); typed.CompareAndSwap(id, id+1) {
				return id
			}
		}
	},
}

type message struct {
	Src  string         `json:"src"`
	Dest string         `json:"dest"`
	Body map[string]any `json:"body"`
}

func handle(request message) {
	reply := map[string]any{"type": fmt.Sprint(request.Body["type"], "_ok"), "in_reply_to": request.Body["msg_id"]}
	if request.Body["type"] == "generate" {
		reply["id"] = fmt.Sprint(request.Dest, "-", ways[os.Args[1]]())
	}
	log.Print("sending ", reply)
	json.NewEncoder(os.Stdout).Encode(message{request.Dest, request.Src, reply})
}

func main() {
	pointer.Store(new(int64))
	boxed.Store(int64(0))
	go func() {
		for value := int64(0); ; {
			select {
			case reads <- value:
			case value = <-writes:
			}
		}
	}()
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		var request message
		if err := json.Unmarshal(input.Bytes(), &request); err != nil {
			panic(err)
		}
		log.Print("received ", request)
		go handle(request)
	}
}
