//go:build go1.26

package runtime

import "internal/runtime/syscall/linux"

var upheldRealSyscall = linux.Syscall6
