// The stacks that explain a failure (see bridge/inspection.py).
//
// The node's own process only copies return addresses, in every run. A fork turns them into text when it is asked.

package sim

import (
	"runtime"
	"strconv"
	_ "unsafe"
)

const (
	effectsMax = 4096 // in one step; later ones have no stack
	framesMax  = 32
)

var (
	returnAddresses [effectsMax * framesMax]uintptr // for each effect of the latest step; 0 ends a short stack
	lastEffect      int                             // the index of the last stack, which may belong to no effect
	dump            [8 << 20]byte
)

// callers fills addresses with the return addresses on the stack, followed by zeros.
//
//go:linkname callers
func callers(addresses []uintptr)

// recordStack saves the stack of the next effect. The last call before an effect is added is the one that encodes it.
func recordStack() {
	if len(effects) < effectsMax {
		lastEffect = len(effects)
		callers(returnAddresses[lastEffect*framesMax:][:framesMax])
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
