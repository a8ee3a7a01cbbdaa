package main

import (
	"os"
	"slices"
	"strings"
	"syscall"
	"time"
	"unsafe"
)

var memory []byte

func list(path string) ([]string, error) {
	folder, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer folder.Close()
	return folder.Readdirnames(0)
}

func stat(path string) (status syscall.Stat_t) {
	check(syscall.Stat(path, &status))
	return
}

var fileSteps = map[string]any{
	"open": func(name, path string, flags int) (err error) {
		files[name], err = os.OpenFile(path, flags, 0o644)
		return
	},
	"save":      func(path, text string) error { return os.WriteFile(path, []byte(text), 0o644) },
	"load":      os.ReadFile,
	"rename":    syscall.Rename,
	"link":      os.Link,
	"symlink":   os.Symlink,
	"readlink":  os.Readlink,
	"unlink":    syscall.Unlink,
	"rmdir":     syscall.Rmdir,
	"chdir":     os.Chdir,
	"truncate":  os.Truncate,
	"ftruncate": (*os.File).Truncate,
	"fsync":     (*os.File).Sync,
	"sync":      syscall.Sync,
	"mkdir":     func(path string) error { return os.Mkdir(path, 0o755) },
	"chmod":     func(path string) error { return os.Chmod(path, 0o600) },
	"fchmod":    func(f *os.File) error { return f.Chmod(0o600) },
	"touch":     func(path string, s int64) error { return os.Chtimes(path, time.Unix(s, 0), time.Unix(s, 0)) },
	"size":      func(path string) int64 { return stat(path).Size },
	"links":     func(path string) any { return stat(path).Nlink },
	"modified":  func(path string) int64 { return stat(path).Mtim.Sec },
	"stat":      stat,
	"is-folder": func(path string) bool { return must(os.Lstat(path)).IsDir() },
	"order":     list,
	"list": func(path string) (string, error) {
		names, err := list(path)
		slices.Sort(names)
		return strings.Join(names, " "), err
	},
	"seek": func(f *os.File, offset int64) error {
		_, err := f.Seek(offset, 0)
		return err
	},
	"pwrite": func(f *os.File, offset int64, text string) error {
		_, err := f.WriteAt([]byte(text), offset)
		return err
	},
	"write-forever": func(f *os.File, size int) {
		for block := make([]byte, size); ; {
			must(f.Write(block))
		}
	},
	"pread": func(f *os.File, offset int64, size int) ([]byte, error) {
		buffer := make([]byte, size)
		n, err := syscall.Pread(fd(f), buffer, offset)
		return buffer[:max(n, 0)], err
	},
	"fallocate": func(f *os.File, size int64) error { return syscall.Fallocate(fd(f), 0, 0, size) },
	"flock":     func(f *os.File, operation int) error { return syscall.Flock(fd(f), operation) },
	"lock": func(f *os.File, command, kind int, offset int64) error {
		return syscall.FcntlFlock(uintptr(fd(f)), command, &syscall.Flock_t{Type: int16(kind), Start: offset, Len: 1})
	},
	"owns-lock": func(f *os.File, command int) bool {
		lock := syscall.Flock_t{Type: syscall.F_WRLCK}
		check(syscall.FcntlFlock(uintptr(fd(f)), command, &lock))
		return int(lock.Pid) == os.Getpid()
	},
	"mmap": func(f *os.File, size, protection, flags int) (err error) {
		memory, err = syscall.Mmap(fd(f), 0, size, protection, flags)
		return
	},
	"munmap":   func() error { return syscall.Munmap(memory) },
	"mprotect": func(protection int) error { return syscall.Mprotect(memory, protection) },
	"peek":     func(offset, size int) []byte { return memory[offset : offset+size] },
	"poke":     func(offset int, text string) { copy(memory[offset:], text) }, // line: poke
	"msync": func(offset, size, flags int) error {
		start := uintptr(unsafe.Pointer(&memory[offset]))
		if _, _, err := syscall.Syscall(syscall.SYS_MSYNC, start, uintptr(size), uintptr(flags)); err != 0 {
			return err
		}
		return nil
	},
}
