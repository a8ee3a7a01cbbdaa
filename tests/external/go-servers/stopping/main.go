// A store with one value, which it saves only at SIGTERM. Its second argument says how it handles that signal.
package main

import (
	"context"
	"io"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"unsafe"
)

func main() {
	value, _ := os.ReadFile("value")
	server := &http.Server{Addr: ":" + os.Args[1]}
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == "PUT" {
			value, _ = io.ReadAll(r.Body)
		}
		w.Write(value)
	})
	go server.ListenAndServe()
	switch os.Args[2] {
	case "notify", "repeat":
		signals := make(chan os.Signal, 1)
		signal.Notify(signals, syscall.SIGTERM)
		<-signals
	case "context":
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		<-ctx.Done()
		stop()
	case "ignore":
		signal.Ignore(syscall.SIGTERM)
		select {}
	default:
		select {}
	}
	server.Shutdown(context.Background())
	os.WriteFile("value", value, 0o644)
	if os.Args[2] == "repeat" {
		signal.Reset(syscall.SIGTERM)
		var action [4]uint64
		syscall.Syscall6(syscall.SYS_RT_SIGACTION, uintptr(syscall.SIGTERM), uintptr(unsafe.Pointer(&action)), 0, 8, 0, 0)
		syscall.Kill(os.Getpid(), syscall.SIGTERM)
		select {}
	}
}
