package main

import (
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

var nowhere *int

// callFromAssembly makes a system call without package syscall.
func callFromAssembly(number uintptr) int

func deadlock() {
	var mutex sync.Mutex
	channel := make(chan bool)
	mutex.Lock()
	go func() {
		mutex.Lock() // line: lock
		channel <- true
	}()
	<-channel // line: receive
}

func dereference() int {
	return *nowhere // line: nil
}

var counter atomic.Int64

var failureSteps = map[string]any{
	"count":     func() int { return int(counter.Load()) },
	"increment": func() { counter.Store(counter.Load() + 1) },
	"send-increments": func() {
		for range 40 {
			go relay("n2:7000", "increment")
			time.Sleep(5 * time.Millisecond)
		}
	},
	"must-dial": func(to string) {
		failure := make(chan error)
		go func() {
			_, err := net.Dial("tcp", to)
			failure <- err
		}()
		check(<-failure)
	},
	"nil":      dereference,
	"deadlock": deadlock,
	"panic-again": func() {
		defer func() { panic(fmt.Sprint("failed: ", recover())) }()
		print(dereference())
	},
	"wait-group-again": func() {
		panic(recovered(func() { new(sync.WaitGroup).Done() })) // line: recovered-misuse
	},
	"pattern-again": func() {
		panic(recovered(func() { regexp.MustCompile("(\n") })) // line: recovered-pattern
	},
	"once-again":   func() { panicTwice("giving up") },
	"lines-again":  func() { panicTwice("giving up:\nno id") },
	"error-again":  func() { panicTwice(errors.New("giving up")) },
	"bad-config":   func() { log.Print("starting"); log.Fatal("bad config:\n  no id") }, // line: bad-config
	"print-nil":    func() string { return fmt.Sprint((*url.URL)(nil)) },
	"unlock":       func() { new(sync.Mutex).Unlock() }, // line: unlock
	"fatal":        func() { log.Fatal("giving up") },   // line: fatal
	"exit":         func() { syscall.Exit(3) },          // line: exit
	"panic":        func() { check(errors.New("giving up")) },
	"return":       func() { close(quit); select {} },
	"subprocess":   func() error { return exec.Command("/bin/true").Run() },                           // line: subprocess
	"signal":       func() error { return must(os.FindProcess(os.Getpid())).Signal(syscall.SIGTERM) }, // line: signal
	"inotify":      func() (int, error) { return syscall.InotifyInit1(0) },                            // line: inotify
	"assembly":     func() int { return callFromAssembly(syscall.SYS_INOTIFY_INIT1) },                 // line: assembly
	"assembly-pid": func() bool { return callFromAssembly(syscall.SYS_GETPID) == os.Getpid() },
	"wait-group":   func() { new(sync.WaitGroup).Done() },                                                   // line: wait-group
	"log-panic":    func() { log.Panic("giving up") },                                                       // line: log-panic
	"absent":       func() error { return exec.Command("not-installed").Run() },                             // line: absent
	"usage":        func() { log.Print("starting"); println("bad flag\nUsage:\n  -a\nHints:"); os.Exit(2) }, // line: usage
	"once":         sync.OnceFunc(func() { panic("giving up") }),                                            // line: once
	"route":        func() { http.Handle("", nil) },                                                         // line: route
	"remove-all":   os.RemoveAll,
	"poll-clock": func() {
		for start := time.Now(); time.Since(start) < 100*time.Millisecond; {
		}
	},
	"ping-pong": func() {
		channel, timer := make(chan bool), time.After(time.Second)
		go func() {
			for range channel {
			}
		}()
		for {
			select {
			case channel <- true:
			case <-timer:
				return
			}
		}
	},
	"loop": func() {
		for endless { // line: loop
		}
	},
}

// The compiler gives no line to the jump of a loop without a condition.
var endless = true

// A variable keeps the compiler from inlining the function into this package.
var onceFunc = sync.OnceFunc

func panicTwice(value any) {
	once := onceFunc(func() { panic(value) })
	recovered(once)
	once()
}

func recovered(action func()) (value any) {
	defer func() { value = recover() }()
	action()
	return nil
}
