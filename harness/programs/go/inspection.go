// This file is added to package sim in the build that explains a failure (see build.py).
//
// That build must have the schedule of the ordinary one. So this code declares no types, and in the node's own process
// it neither allocates, nor grows a stack, nor lets the runtime unwind one, all of which draw random numbers.
// It copies return addresses, and leaves everything else to a fork.

package sim

import (
	"runtime"
	"strconv"
	"unsafe"
)

const (
	effectsMax = 4096 // in one step; later ones have no stack
	framesMax  = 32

	effectsQuery    = `{"event":"effect_stacks"}`
	goroutinesQuery = `{"event":"goroutine_stacks"}`
)

var (
	returnAddresses [effectsMax * framesMax]uintptr // for each effect of the latest step; 0 ends a short stack
	lastEffect      int                             // the index of the last stack, which may belong to no effect
	dump            [8 << 20]byte
)

// framePointer returns the address at which a frame has saved its caller's frame pointer, followed by its return address.
func framePointer() unsafe.Pointer

// holdAndRecord replaces addHolds in Atomically. The last call before an effect is added is the one that encodes it.
//
//go:nosplit
//go:noinline
func holdAndRecord(count int) {
	if len(effects) < effectsMax {
		lastEffect = len(effects)
		frame := framePointer()
		for i := lastEffect * framesMax; i < (lastEffect+1)*framesMax; i++ {
			returnAddresses[i] = 0
			if frame != nil {
				returnAddresses[i] = *(*uintptr)(unsafe.Add(frame, unsafe.Sizeof(frame)))
				frame = *(*unsafe.Pointer)(frame)
			}
		}
	}
	addHolds(count)
}

// nextInputAfterQueries replaces nextInput in the driver.
//
//go:noinline
func nextInputAfterQueries() []byte {
	for {
		input, state := nextInput(), State
		switch unsafe.String(unsafe.SliceData(input), len(input)) {
		case effectsQuery + "\n":
			State = effectStacks
		case goroutinesQuery + "\n":
			State = goroutineStacks
		default:
			return input
		}
		writeState()
		State = state
	}
}

// effectStacks returns a stack for each effect, like those of a traceback, with an empty line after each.
func effectStacks() any {
	text := dump[:0]
	for effect := range lastEffect + 1 {
		frames := runtime.CallersFrames(returnAddresses[effect*framesMax:][:framesMax])
		for hasMore := true; hasMore; {
			var frame runtime.Frame
			frame, hasMore = frames.Next()
			text = append(text, frame.Function+"()\n\t"+frame.File+":"+strconv.Itoa(frame.Line)+"\n"...)
		}
		text = append(text, '\n')
	}
	return string(text)
}

func goroutineStacks() any { return string(dump[:runtime.Stack(dump[:], true)]) }
