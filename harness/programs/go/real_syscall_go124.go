//go:build !go1.26

package runtime

import "internal/runtime/syscall"

var upheldRealSyscall = syscall.Syscall6
