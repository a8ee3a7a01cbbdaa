// This file is added to Go's package syscall on Linux (see overlay.py).
//
// The driver of package sim makes three system calls that the scheduler must not notice.

package syscall

import "unsafe"

func UpheldFork() (uintptr, uintptr, Errno) {
	return RawSyscall6(SYS_CLONE, uintptr(SIGCHLD), 0, 0, 0, 0, 0)
}

func UpheldWait(pid uintptr, status *int32) (uintptr, uintptr, Errno) {
	return RawSyscall6(SYS_WAIT4, pid, uintptr(unsafe.Pointer(status)), 0, 0, 0, 0)
}

func UpheldWrite(fd uintptr, data unsafe.Pointer, size uintptr) (uintptr, uintptr, Errno) {
	return RawSyscall(SYS_WRITE, fd, uintptr(data), size)
}
