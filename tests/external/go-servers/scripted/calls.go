package main

import (
	"encoding/binary"
	"encoding/hex"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"unsafe"
)

var callNumbers = map[string]uintptr{
	"clock_gettime": syscall.SYS_CLOCK_GETTIME,
	"connect":       syscall.SYS_CONNECT,
	"dup3":          syscall.SYS_DUP3,
	"fcntl":         syscall.SYS_FCNTL,
	"fstatat":       map[string]uintptr{"amd64": 262, "arm64": 79}[runtime.GOARCH],
	"fstatfs":       syscall.SYS_FSTATFS,
	"getdents64":    syscall.SYS_GETDENTS64,
	"getsockname":   syscall.SYS_GETSOCKNAME,
	"getsockopt":    syscall.SYS_GETSOCKOPT,
	"listen":        syscall.SYS_LISTEN,
	"madvise":       syscall.SYS_MADVISE,
	"mmap":          syscall.SYS_MMAP,
	"mremap":        syscall.SYS_MREMAP,
	"msync":         syscall.SYS_MSYNC,
	"pipe2":         syscall.SYS_PIPE2,
	"prlimit64":     syscall.SYS_PRLIMIT64,
	"pwrite64":      syscall.SYS_PWRITE64,
	"pwritev2":      map[string]uintptr{"amd64": 328, "arm64": 287}[runtime.GOARCH],
	"read":          syscall.SYS_READ,
	"recvfrom":      syscall.SYS_RECVFROM,
	"setsockopt":    syscall.SYS_SETSOCKOPT,
	"socket":        syscall.SYS_SOCKET,
	"sysinfo":       syscall.SYS_SYSINFO,
	"utimensat":     syscall.SYS_UTIMENSAT,
}

var (
	buffer     [4096]byte
	input      [64]byte
	vector     syscall.Iovec
	lastResult uintptr
)

// argument returns the value of a word: a number, a named file, `buffer`, the mapped `memory`, or the address of bytes
// such as `x:00ff`. With `v:`, it is that of a vector with these bytes. A call may have only one word with bytes.
func argument(word string) uintptr {
	if file, ok := files[word]; ok {
		return uintptr(fd(file))
	}
	switch word {
	case "buffer":
		return uintptr(unsafe.Pointer(&buffer))
	case "memory":
		return uintptr(unsafe.Pointer(&memory[0]))
	}
	kind, digits, hasBytes := strings.Cut(word, ":")
	if !hasBytes {
		return uintptr(must(strconv.Atoi(word)))
	}
	clear(input[:])
	size := copy(input[:], must(hex.DecodeString(digits)))
	if kind == "v" {
		vector = syscall.Iovec{Base: &input[0], Len: uint64(size)}
		return uintptr(unsafe.Pointer(&vector))
	}
	return uintptr(unsafe.Pointer(&input))
}

// call makes a system call by its name.
func call(words ...string) error {
	var a [6]uintptr
	for i, word := range words[1:] {
		a[i] = argument(word)
	}
	result, _, errno := syscall.Syscall6(callNumbers[words[0]], a[0], a[1], a[2], a[3], a[4], a[5])
	if errno != 0 {
		return errno
	}
	lastResult = result
	return nil
}

var callSteps = map[string]any{
	"call":       call,
	"result":     func() int { return int(lastResult) },
	"result-has": func(flags int) bool { return int(lastResult)&flags == flags },
	"result-is":  func(word string) bool { return lastResult == argument(word) },
	"buffer-int": func(offset int) uint32 { return binary.NativeEndian.Uint32(buffer[offset:]) },
	"buffer-has": func(offset, flags int) bool { return int(binary.NativeEndian.Uint32(buffer[offset:]))&flags == flags },
	"input-int":  func() uint32 { return binary.NativeEndian.Uint32(input[:]) },
	"recvmsg-all": func(name string, size int) (int, error) {
		n, _, _, _, err := syscall.Recvmsg(fd(files[name]), buffer[:size], nil, syscall.MSG_TRUNC)
		return n, err
	},
}
