// This file is added to Go's package runtime (see overlay.py).
//
// A race needs two goroutines that can run, and a switch between them at the right operation. For the first, the
// program often stalls for a moment when a message arrives, so that the messages and timers of that moment are handled
// together. For the second, a goroutine may yield at each synchronization operation. How often it does is drawn anew
// for each input and each kind of operation, so that the many operations of one kind do not hide the few of another.

package runtime

import _ "unsafe"

const (
	upheldStallNs = 1e6 // longer than the spread of the delays between a client and its node

	// The other kinds of operation are in atomic.go.
	upheldChannel = 0
	upheldKinds   = 3
)

var upheldSwitching struct {
	start   int64               // the time of the first input
	periods [upheldKinds]uint32 // the mean number of operations between two switches; 0 before the second input
	holds   int                 // goroutines do not switch while this is positive
}

// upheldIdleOrStall calls upheldIdle for the scheduler of a Maelstrom node, and may stall if a message has arrived.
func upheldIdleOrStall(nextTimer int64) (*g, bool) {
	unread := upheld.tail - upheld.head
	gp, looksAgain := upheldIdle(nextTimer)
	if gp != nil {
		return gp, looksAgain
	}
	// A program may rely on handling `init` and `topology`, which arrive as it starts, before other messages.
	hasMessage := upheld.tail-upheld.head > unread
	if hasMessage && upheld.stepStart > upheldSwitching.start && cheaprandn(4) != 0 {
		for end := upheld.stepStart + upheldStallNs; upheld.stepStart < end; {
			upheldReportIdle(end)
			upheldSetClocks(upheldReceive())
		}
	}
	upheldDrawPeriods()
	return nil, looksAgain
}

func upheldDrawPeriods() {
	choices := [...]uint32{2, 2, 16, 1024}
	for kind := range upheldSwitching.periods {
		upheldSwitching.periods[kind] = choices[cheaprandn(uint32(len(choices)))]
	}
}

// upheldSwitch may let other goroutines run, unless Go's own scheduler could not preempt this one here.
//
//go:linkname upheldSwitch sync/atomic.UpheldSwitch
func upheldSwitch(kind int) {
	gp, period := getg(), upheldSwitching.periods[kind]
	if period == 0 || upheldSwitching.holds > 0 {
		return
	}
	if gp != gp.m.curg || gp.m.p == 0 || !canPreemptM(gp.m) || cheaprandn(period) != 0 {
		return
	}
	// Some pauses are long, so that another goroutine can get far ahead.
	for turns := 1 << cheaprandn(6); turns > 0 && !runqempty(gp.m.p.ptr()); turns-- {
		goyield()
	}
}
