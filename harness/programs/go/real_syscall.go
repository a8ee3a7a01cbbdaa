//go:build upheld_server && go1.26

package runtime

import "internal/runtime/syscall/linux"

var upheldRealSyscall = linux.Syscall6
