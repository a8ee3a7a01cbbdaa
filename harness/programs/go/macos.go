// This file is added to Go's package syscall on macOS (see overlay.py).
//
// The driver of package sim makes three system calls that the scheduler must not notice. On macOS they have to go
// through the C library, which only this package can call in that way. The results are those of RawSyscall.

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
