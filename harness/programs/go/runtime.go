// This file is added to Go's package runtime by overlay.py, which also inserts the calls to it.
//
// The program runs on one thread, so nothing here needs a lock. When no goroutine can run, the scheduler prints a
// `done` line with the delay of the next timer, and blocks until the next line of input. Each line starts with
// {"monotonic_ns":N,"wall_ns":N and sets the clocks. If more fields follow, they are a message for the program.

package runtime

import "unsafe"

const (
	upheldReadingNs  = 1e3  // the time that reading a clock takes, so that a loop that polls the clock ends
	upheldStartMaxNs = 1e5  // the time that start-up may take, so that nodes which seed from the clock differ
	upheldSleepMaxNs = 1e15 // keeps the simulator's clock from overflowing
)

// faketime is the monotonic clock. Other files of the runtime test it to learn that time is simulated.
var faketime int64 = 1e9

var upheld struct {
	seed       uint64
	monoOffset int64 // the program's monotonic clock minus the simulator's
	wallOffset int64 // the wall clock minus the program's monotonic clock
	stepStart  int64 // the time of the last input; faketime may be ahead of it
	readers    gList // the goroutines that wait for input
	head, tail int   // upheldInput[head:tail] is the input that the program has not read
}

// upheldInput is outside the heap, and only the pages in use take up memory.
var upheldInput [64 << 20]byte

//go:linkname nanotime
//go:nosplit
func nanotime() int64 { return faketime }

//go:linkname time_now time.now
func time_now() (sec int64, nsec int32, mono int64) {
	faketime += upheldReadingNs
	wall := faketime + upheld.wallOffset
	return wall / 1e9, int32(wall % 1e9), faketime
}

//go:nosplit
func write(fd uintptr, p unsafe.Pointer, n int32) int32 { return write1(fd, p, n) }

// upheldSeed fills the key of the runtime's random generators. It runs before the heap and os.Environ exist.
func upheldSeed(key *[32]byte) {
	const prefix = "UPHELD_SEED="
	for i := argc + 1; argv_index(argv, i) != nil; i++ {
		entry := argv_index(argv, i)
		if text := gostringnocopy(entry); len(text) > len(prefix) && text[:len(prefix)] == prefix {
			seed, _ := upheldNumber(unsafe.Slice(entry, len(text)), 0)
			upheld.seed = uint64(seed)
			*entry = '_' // a program that saw the variable might print `done` lines of its own
		}
	}
	for i := range key {
		key[i] = byte(upheld.seed >> (i % 8 * 8))
	}
}

// upheldNumber returns the first integer in text[at:], and the position after it.
func upheldNumber(text []byte, at int) (number int64, end int) {
	for text[at] < '0' || text[at] > '9' {
		at++
	}
	for end = at; end < len(text) && '0' <= text[end] && text[end] <= '9'; end++ {
		number = number*10 + int64(text[end]-'0')
	}
	if text[at-1] == '-' {
		number = -number
	}
	return number, end
}

// upheldStart waits for the first input, so that the clocks are set before any package is initialized.
func upheldStart() {
	mono, wall := upheldReceive()
	upheld.monoOffset = faketime - mono
	upheldSetClocks(mono, wall)
	upheldSwitching.start = upheld.stepStart
	faketime += int64(upheld.seed % upheldStartMaxNs)
}

func upheldSetClocks(mono, wall int64) {
	upheld.stepStart = mono + upheld.monoOffset
	upheld.wallOffset = wall - upheld.stepStart
	faketime = max(faketime, upheld.stepStart)
}

// upheldReceive blocks until a line arrives. It queues the line's message, if there is one, and returns its clocks.
func upheldReceive() (mono, wall int64) {
	if upheld.head > 0 {
		upheld.head, upheld.tail = 0, copy(upheldInput[:], upheldInput[upheld.head:upheld.tail])
	}
	line, size := upheldInput[upheld.tail:], 0
	for size == 0 || line[size-1] != '\n' {
		if size == len(line) {
			print("upheld: the program has more than 64 MiB of unread input\n")
			exit(2)
		}
		if n := read(0, unsafe.Pointer(&line[size]), int32(len(line)-size)); n > 0 {
			size += int(n)
		} else if n != -_EINTR {
			exit(0)
		}
	}
	mono, end := upheldNumber(line[:size], 0)
	wall, end = upheldNumber(line[:size], end)
	if line[end] == ',' {
		line[end] = '{'
		upheld.tail += copy(line, line[end:size])
	}
	return mono, wall
}

// upheldIdle is called when no goroutine can run. nextTimer is 0 if there is no timer. It returns a goroutine to run,
// or true to make the scheduler look again.
func upheldIdle(nextTimer int64) (*g, bool) {
	if upheld.head < upheld.tail && !upheld.readers.empty() {
		return upheld.readers.pop(), false
	}
	if nextTimer == 0 || nextTimer > faketime {
		upheldReportIdle(nextTimer)
		upheldSetClocks(upheldReceive())
	}
	return nil, true
}

func upheldReportIdle(nextTimer int64) {
	var line [64]byte
	size := copy(line[:], `{"done":true`)
	if nextTimer != 0 {
		var digits [20]byte
		size += copy(line[size:], `,"wake_after_ns":`)
		size += copy(line[size:], itoa(digits[:], uint64(min(nextTimer-upheld.stepStart, upheldSleepMaxNs))))
	}
	size += copy(line[size:], "}\n")
	write1(1, noescape(unsafe.Pointer(&line)), int32(size))
}

//go:linkname upheldRead syscall.upheldRead
func upheldRead(p []byte) int {
	for upheld.head == upheld.tail {
		upheld.readers.push(getg())
		gopark(nil, nil, waitReasonIOWait, traceBlockNet, 1)
	}
	n := copy(p, upheldInput[upheld.head:upheld.tail])
	upheld.head += n
	return n
}

//go:linkname upheldRandom syscall.UpheldRandom
func upheldRandom(p []byte) int {
	for i := range p {
		p[i] = byte(rand())
	}
	return len(p)
}

// upheldPid is above Linux's largest process ID, so that a signal to it cannot reach another process.
//
//go:linkname upheldPid syscall.UpheldPid
func upheldPid() int { return 1<<22 + int(upheld.seed%(1<<30)) }
