//go:build !upheld_server

// This file takes the place of serving.go in a node that is written for package sim. The compiler removes all calls.

package runtime

import "unsafe"

// UpheldServes disables the patches for servers.
const UpheldServes = false

func UpheldSyscall(number, a1, a2, a3, a4, a5, a6 uintptr) (result, errno uintptr) { return 0, 0 }

func upheldCountSteps(steps int)                   {}
func upheldStartServer()                           {}
func upheldWatch(fd uintptr, pd *pollDesc) uintptr { return 0 }
func upheldUnwatch(fd uintptr) uintptr             { return 0 }
func upheldOnTrap(info, context unsafe.Pointer)    {}
func upheldOnPanic(value any)                      {}
func upheldOnExit(status int)                      {}
