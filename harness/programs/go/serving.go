// This file is added to Go's package runtime for unmodified servers (see overlay.py).
//
// A simulated machine acts as the server's operating system (see services/runtime/go). The runtime sends it the number
// and the arguments of each system call, and the machine reads and writes the buffers in this process's memory.
// A call allocates nothing, so nothing real can move a garbage collection. The machine is connected to standard input.

package runtime

import (
	"internal/runtime/syscall/linux"
	"internal/stringslite"
	"unsafe"
)

// The requests other than system calls. services/runtime/linux/process.py describes them.
const (
	upheldRequestBoot = 1<<16 + iota
	upheldRequestIdle
	upheldRequestWatch
	upheldRequestUnwatch
	upheldRequestTrapped
	upheldRequestPanic
	upheldRequestExit
	upheldRequestContinue
)

// The first word of a reply.
const (
	upheldReplyReturn = iota
	upheldReplyBlock
	upheldReplyExecute
	upheldReplyStacks
	upheldReplySignal
)

const (
	upheldErrnoMax   = 4095
	upheldAheadMaxNs = 1e6

	// A server that takes so many steps without waiting is spinning. From then on, it sleeps after every few steps.
	upheldBusySteps   = 500_000
	upheldSpinSteps   = 2_000
	upheldSpinSleepNs = 10e6

	// A synchronization operation is one step. A system call takes much longer.
	upheldSystemCallSteps = 16
)

type upheldArguments [6]uintptr

var upheldServer struct {
	driver         guintptr
	signalReceiver guintptr // set while the goroutine of os/signal waits
	request        struct {
		number    uintptr
		goroutine guintptr
		arguments upheldArguments
	}
	reply struct {
		kind   uintptr
		values [31]uintptr
	}
	steps        int // since all goroutines last waited
	stepsToStall int // 0 if no stall is planned
	stallNs      int64
	skipsLibrary bool // whether the steps of the standard library do not count toward the stall
}

// upheldAsk sends a request and returns its result. Before that, the machine may ask for real system calls or stacks,
// or send a signal. It is nosplit because the arguments may be addresses on the stack.
//
//go:nosplit
func upheldAsk(number uintptr, arguments *upheldArguments) uintptr {
	request, reply := &upheldServer.request, &upheldServer.reply
	request.number = number
	request.goroutine.set(getg())
	request.arguments = *arguments
	for {
		write1(0, unsafe.Pointer(request), int32(unsafe.Sizeof(*request)))
		if read(0, unsafe.Pointer(reply), int32(unsafe.Sizeof(*reply))) <= 0 {
			exit(0)
		}
		request.number = upheldRequestContinue
		switch v := &reply.values; reply.kind {
		case upheldReplyExecute:
			request.arguments[0], _, request.arguments[1] = linux.Syscall6(v[0], v[1], v[2], v[3], v[4], v[5], v[6])
		case upheldReplyStacks:
			request.arguments[0] = upheldWriteStacks(v[0] != 0)
		case upheldReplySignal:
			request.arguments[0], request.arguments[1] = upheldQueueSignal(uint32(v[0]))
		default:
			return v[0]
		}
	}
}

// upheldWriteStacks writes the stack of the current goroutine, or all stacks, to upheldInput, and returns their length.
func upheldWriteStacks(all bool) uintptr {
	gp := getg()
	if gp == gp.m.curg {
		return uintptr(Stack(upheldInput[:], all))
	}
	// This is the handler of SIGSYS. The machine has sent the address of the interrupted context.
	context := sigctxt{ctxt: *(*unsafe.Pointer)(unsafe.Pointer(&upheldServer.reply.values[1]))}
	gp.writebuf = upheldInput[:0]
	tracebacktrap(context.sigpc(), context.sigsp(), context.siglr(), gp.m.curg)
	length := len(gp.writebuf)
	gp.writebuf = nil
	return uintptr(length)
}

// upheldQueueSignal gives a signal to an idle server. It returns the goroutine that the machine must wake, or 0.
// isUnhandled is 1 if the program neither ignores the signal nor has asked for it.
func upheldQueueSignal(signal uint32) (receiver, isUnhandled uintptr) {
	if signal_ignored(signal) {
		return 0, 0
	}
	if !sigsend(signal) {
		return 0, 1
	}
	receiver = uintptr(upheldServer.signalReceiver)
	upheldServer.signalReceiver = 0
	return receiver, 0
}

// upheldWaitForSignal parks the goroutine of os/signal, which would otherwise block a thread.
func upheldWaitForSignal() {
	upheldServer.signalReceiver.set(getg())
	gopark(nil, nil, waitReasonIOWait, traceBlockNet, 1)
}

// UpheldSyscall replaces the system calls of package syscall, which those of golang.org/x/sys also pass through.
//
//go:nosplit
func UpheldSyscall(number, a1, a2, a3, a4, a5, a6 uintptr) (result, errno uintptr) {
	arguments := upheldArguments{a1, a2, a3, a4, a5, a6}
	before := getg().stack
	upheldCountSteps(upheldSystemCallSteps)
	upheldSwitch(upheldChannel)
	for {
		// The stack may have moved since the caller converted its pointers to integers. No size or offset is as large.
		for i := range arguments {
			if before.lo <= arguments[i] && arguments[i] < before.hi {
				arguments[i] += getg().stack.hi - before.hi
			}
		}
		before = getg().stack
		result = upheldAsk(number, &arguments)
		if upheldServer.reply.kind != upheldReplyBlock {
			break
		}
		gopark(nil, nil, waitReasonIOWait, traceBlockNet, 1)
	}
	if errno = -result; errno > 0 && errno <= upheldErrnoMax {
		return ^uintptr(0), errno
	}
	return result, 0
}

// upheldCountSteps stalls the current goroutine if the machine has planned that, or to let simulated time pass.
//
//go:yeswritebarrierrec
func upheldCountSteps(steps int) {
	gp, server := getg(), &upheldServer
	// The driver needs worldsema to collect garbage, so its holder must not sleep.
	if gp != gp.m.curg || gp == server.driver.ptr() || gp.m.p == 0 || !canPreemptM(gp.m) || worldsema == 0 {
		return
	}
	server.steps += steps
	if server.steps > upheldBusySteps {
		upheldStall(upheldSpinSleepNs)
	}
	// Reading the clock advances it. A loop that waits in this way must have no effect until the simulator has caught up.
	for faketime-upheld.stepStart > upheldAheadMaxNs && upheldStall(upheldReadingNs) {
	}
	if server.stepsToStall > 0 && (!server.skipsLibrary || upheldIsProgramStep()) {
		server.stepsToStall = max(server.stepsToStall-steps, 0)
		if server.stepsToStall == 0 {
			upheldStall(server.stallNs)
		}
	}
}

// upheldIsProgramStep reports whether code outside the standard library uses the lock, channel or atomic of this step.
func upheldIsProgramStep() bool {
	var callers [8]uintptr
	count := fpTracebackPCs(unsafe.Add(nil, getfp()), callers[:])
	for _, pc := range callers[:count] {
		// The name is cut to its first word, as in "net" or "github".
		word, _, _ := stringslite.Cut(funcname(findfunc(pc)), ".")
		word, _, _ = stringslite.Cut(word, "/")
		if word != "runtime" && word != "sync" && word != "internal" {
			return word == "main" || upheldBeginsModule(word)
		}
	}
	return false
}

// upheldBeginsModule reports whether this is the first word of a module in the program's build information.
func upheldBeginsModule(word string) bool {
	for _, end := range [...]string{".", "/", "\t"} {
		if stringslite.Index(modinfo, "\t"+word+end) >= 0 {
			return true
		}
	}
	return false
}

// upheldStall sleeps, unless the goroutine is the runtime's own. That does not count as waiting, so the steps carry over.
func upheldStall(ns int64) (hasSlept bool) {
	if isSystemGoroutine(getg(), true) {
		return false
	}
	steps := min(upheldServer.steps, upheldBusySteps-upheldSpinSteps)
	timeSleep(ns)
	upheldServer.steps = max(upheldServer.steps, steps)
	return true
}

// upheldStartServer runs before any package outside the runtime is initialized.
func upheldStartServer() {
	monoOffset := upheldAsk(upheldRequestBoot, &upheldArguments{uintptr(unsafe.Pointer(&upheldInput))})
	// The monotonic clock becomes that of the machine, and the wall clock stays as it is.
	shift := int64(monoOffset) - upheld.monoOffset
	faketime += shift
	upheld.stepStart += shift
	upheld.monoOffset += shift
	upheld.wallOffset -= shift
	go upheldDriveServer()
}

// upheldDriveServer takes the place of the driver of package sim.
func upheldDriveServer() {
	upheldServer.driver.set(getg())
	for {
		upheldRunUntilIdle()
		upheldAsk(upheldRequestIdle, &upheldArguments{uintptr(upheldNextWakeUp())})
		values := &upheldServer.reply.values
		upheldSetClocks(int64(values[0]), int64(values[1]))
		upheldServer.steps = 0
		upheldServer.stepsToStall = int(values[2])
		upheldServer.stallNs = int64(values[3])
		upheldServer.skipsLibrary = values[4] != 0
		for wakeUps := values[5:]; wakeUps[0] != 0; wakeUps = wakeUps[2:] {
			upheldWake(*(*unsafe.Pointer)(unsafe.Pointer(&wakeUps[0])), int32(wakeUps[1]))
		}
	}
}

// upheldWake wakes the reader ('r') or the writer ('w') of a poll descriptor, or a goroutine in a blocked call (0).
func upheldWake(target unsafe.Pointer, mode int32) {
	if mode == 0 {
		goready((*g)(target), 0)
		return
	}
	var delta int32
	if gp := netpollunblock((*pollDesc)(target), mode, true, &delta); gp != nil {
		goready(gp, 0)
	}
	netpollAdjustWaiters(delta)
}

func upheldWatch(fd uintptr, pd *pollDesc) (errno uintptr) {
	return -upheldAsk(upheldRequestWatch, &upheldArguments{fd, uintptr(unsafe.Pointer(pd))})
}

func upheldUnwatch(fd uintptr) (errno uintptr) {
	return -upheldAsk(upheldRequestUnwatch, &upheldArguments{fd})
}

// upheldOnTrap handles a system call that bypassed package syscall, and that the seccomp filter has stopped.
//
//go:yeswritebarrierrec
func upheldOnTrap(info, context unsafe.Pointer) {
	upheldAsk(upheldRequestTrapped, &upheldArguments{uintptr(info), uintptr(context)})
}

// upheldOnPanic reports runtime errors and panics with a text. Other values often serve for control flow.
func upheldOnPanic(value any) {
	var isRuntimeError uintptr
	if err, ok := value.(Error); ok {
		value, isRuntimeError = err.Error(), 1
	}
	if text, ok := value.(string); ok && getg() == getg().m.curg {
		length := copy(upheldInput[:], text)
		upheldAsk(upheldRequestPanic, &upheldArguments{uintptr(length), isRuntimeError})
	}
}

func upheldOnExit(status int) {
	upheldAsk(upheldRequestExit, &upheldArguments{uintptr(status)})
}
