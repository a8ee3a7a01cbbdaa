package main

import (
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"
	"unsafe"
)

// addVersion stores a value in a new file, whose name is the number.
func addVersion(number int64, text string) error {
	return os.WriteFile(fmt.Sprintf("%020d", number), []byte(text), 0o644)
}

func monotonic() int64 {
	const clockMonotonic = "1"
	check(call("clock_gettime", clockMonotonic, "buffer"))
	return (*syscall.Timespec)(unsafe.Pointer(&buffer)).Nano()
}

//go:linkname nanotime runtime.nanotime
func nanotime() int64

// storeSteps are those of a register with one file for each version, and a start that changes many files.
var storeSteps = map[string]any{
	"monotonic":    monotonic,
	"nanotime":     nanotime,
	"wall":         func() int64 { return time.Now().UnixNano() },
	"put-numbered": func(text string) error { return addVersion(int64(len(must(list(".")))), text) },
	"put-timed":    func(text string) error { return addVersion(monotonic(), text) },
	"get-sorted":   func() ([]byte, error) { return os.ReadFile(slices.Max(must(list(".")))) },
	"get-unsorted": func() ([]byte, error) {
		names := must(list("."))
		return os.ReadFile(names[len(names)-1])
	},
	"initialize": func() {
		for range 20 {
			check(os.MkdirAll("scratch", 0o755))
			check(os.Remove("scratch"))
		}
		check(os.Rename("at-start", "header"))
		check(os.WriteFile("header", []byte("1"), 0o644))
		syscall.Sync()
	},
}
