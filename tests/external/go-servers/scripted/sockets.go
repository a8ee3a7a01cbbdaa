package main

import (
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"time"
)

var files = map[string]*os.File{}

// adopt names a descriptor, and registers it with Go's poller.
func adopt(name string, descriptor int) {
	check(syscall.SetNonblock(descriptor, true))
	files[name] = os.NewFile(uintptr(descriptor), name)
}

// fd is like File.Fd, but never changes the blocking mode.
func fd(file *os.File) (descriptor int) {
	check(must(file.SyscallConn()).Control(func(number uintptr) { descriptor = int(number) }))
	return
}

// retry repeats a call until it is complete. wait is the Read or Write of a syscall.RawConn.
func retry(wait func(func(uintptr) bool) error, call func() error) (err error) {
	isComplete := func(uintptr) bool {
		err = call()
		return err != syscall.EAGAIN && err != syscall.EINPROGRESS && err != syscall.EALREADY
	}
	if failure := wait(isComplete); failure != nil {
		return failure
	}
	return err
}

// address returns that of a named socket, any port of localhost, or a path.
func address(word string) syscall.Sockaddr {
	if file, ok := files[word]; ok {
		return must(syscall.Getsockname(fd(file)))
	}
	if word == "localhost" {
		return &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}
	}
	return &syscall.SockaddrUnix{Name: word}
}

var socketSteps = map[string]any{
	"socket": func(name string, family, kind int) { adopt(name, must(syscall.Socket(family, kind, 0))) },
	"pair": func(one, other string, kind int) {
		ends := must(syscall.Socketpair(syscall.AF_UNIX, kind, 0))
		adopt(one, ends[0])
		adopt(other, ends[1])
	},
	"pipe": func(reader, writer string) (err error) {
		files[reader], files[writer], err = os.Pipe()
		return
	},
	"dup":      func(name string, f *os.File) { adopt(name, must(syscall.Dup(fd(f)))) },
	"close":    (*os.File).Close,
	"bind":     func(f *os.File, to string) error { return syscall.Bind(fd(f), address(to)) },
	"listen":   func(f *os.File) error { return syscall.Listen(fd(f), 8) },
	"shutdown": func(f *os.File) error { return syscall.Shutdown(fd(f), syscall.SHUT_WR) },
	"blocking": func(f *os.File) error { return syscall.SetNonblock(fd(f), false) },
	"deadline": func(f *os.File, ms int) error {
		return f.SetDeadline(time.Now().Add(time.Duration(ms) * time.Millisecond))
	},
	"option": func(f *os.File, name, value int) error {
		return syscall.SetsockoptInt(fd(f), syscall.SOL_SOCKET, name, value)
	},
	"linger": func(f *os.File, seconds int) error {
		linger := syscall.Linger{Onoff: 1, Linger: int32(seconds)}
		return syscall.SetsockoptLinger(fd(f), syscall.SOL_SOCKET, syscall.SO_LINGER, &linger)
	},
	"receive-timeout": func(f *os.File) error {
		return syscall.SetsockoptTimeval(fd(f), syscall.SOL_SOCKET, syscall.SO_RCVTIMEO, &syscall.Timeval{Sec: 1})
	},
	"connect": func(f *os.File, to string) error {
		return retry(must(f.SyscallConn()).Write, func() error { return syscall.Connect(fd(f), address(to)) })
	},
	"accept": func(name string, f *os.File) error {
		return retry(must(f.SyscallConn()).Read, func() error {
			descriptor, _, err := syscall.Accept(fd(f))
			if err == nil {
				adopt(name, descriptor)
			}
			return err
		})
	},
	"write": func(f *os.File, text string) error {
		_, err := f.WriteString(text)
		return err
	},
	"read": func(f *os.File, size int) ([]byte, error) {
		buffer := make([]byte, size)
		n, err := f.Read(buffer) // line: read
		return buffer[:n], err
	},
	"write-once": func(f *os.File, size int) (int, error) { return syscall.Write(fd(f), make([]byte, size)) },
	"flood":      func(f *os.File, size int) (int, error) { return f.Write(make([]byte, size)) },
	"drain":      func(f *os.File, size int) (int, error) { return io.ReadFull(f, make([]byte, size)) },
	"sendto":     func(f *os.File, to, text string) error { return syscall.Sendto(fd(f), []byte(text), 0, address(to)) },
	"recv": func(f *os.File, size, flags int) (n int, err error) {
		err = retry(must(f.SyscallConn()).Read, func() (err error) {
			n, _, err = syscall.Recvfrom(fd(f), make([]byte, size), flags) // line: recv
			return
		})
		return
	},
	"echo": func(f *os.File, size int) (flags int, err error) {
		err = retry(must(f.SyscallConn()).Read, func() error {
			buffer := make([]byte, size)
			n, _, received, sender, err := syscall.Recvmsg(fd(f), buffer, nil, 0)
			if err != nil {
				return err
			}
			flags = received
			return syscall.Sendmsg(fd(f), buffer[:n], nil, sender, 0)
		})
		return
	},
	"lookup": func(name string) (string, error) {
		found, err := net.ResolveIPAddr("ip4", name)
		return found.String(), err
	},
	"relay": func(to string, words ...string) (string, error) { return relay(to, strings.Join(words, " ")) },
}
