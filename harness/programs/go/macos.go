// This file is added to Go's package syscall on macOS (see overlay.py).
//
// It has the functions of linux.go. On macOS their system calls have to go through the C library, which only this
// package can call without the scheduler's notice.

package syscall

import (
	"internal/abi"
	"unsafe"
)

func UpheldFork() (uintptr, uintptr, Errno) {
	fork := abi.FuncPCABI0(libc_fork_trampoline)
	return rawSyscall(fork, 0, 0, 0)
}

func UpheldWait(pid uintptr, status *int32) (uintptr, uintptr, Errno) {
	wait4 := abi.FuncPCABI0(libc_wait4_trampoline)
	return rawSyscall6(wait4, pid, uintptr(unsafe.Pointer(status)), 0, 0, 0, 0)
}

func UpheldWrite(fd uintptr, data unsafe.Pointer, size uintptr) (uintptr, uintptr, Errno) {
	write := abi.FuncPCABI0(libc_write_trampoline)
	return rawSyscall(write, fd, uintptr(data), size)
}
