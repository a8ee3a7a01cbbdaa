// This file is added to Go's package sync/atomic for plans that interleave goroutines (see overlay.py).

package atomic

import _ "unsafe"

// The kinds of operation, besides those on channels.
const (
	UpheldLock = 1 + iota
	upheldAtomic
)

// UpheldSwitch is implemented in interleaving.go.
//
//go:linkname UpheldSwitch
func UpheldSwitch(kind int)

// These replace the functions in assembly. They are atomic because the program has one thread, which is never preempted.
var (
	LoadInt32, StoreInt32, AddInt32, AndInt32, OrInt32, SwapInt32, CompareAndSwapInt32        = upheldOperations[int32]()
	LoadInt64, StoreInt64, AddInt64, AndInt64, OrInt64, SwapInt64, CompareAndSwapInt64        = upheldOperations[int64]()
	LoadUint32, StoreUint32, AddUint32, AndUint32, OrUint32, SwapUint32, CompareAndSwapUint32 = upheldOperations[uint32]()
	LoadUint64, StoreUint64, AddUint64, AndUint64, OrUint64, SwapUint64, CompareAndSwapUint64 = upheldOperations[uint64]()
)

func upheldOperations[T int32 | int64 | uint32 | uint64]() (
	load func(*T) T, store func(*T, T), add, and, or, swap func(*T, T) T, compareAndSwap func(*T, T, T) bool,
) {
	load = func(addr *T) T {
		UpheldSwitch(upheldAtomic)
		return *addr
	}
	store = func(addr *T, val T) {
		UpheldSwitch(upheldAtomic)
		*addr = val
	}
	add = func(addr *T, delta T) T {
		UpheldSwitch(upheldAtomic)
		*addr += delta
		return *addr
	}
	and = func(addr *T, mask T) (old T) {
		UpheldSwitch(upheldAtomic)
		old, *addr = *addr, *addr&mask
		return old
	}
	or = func(addr *T, mask T) (old T) {
		UpheldSwitch(upheldAtomic)
		old, *addr = *addr, *addr|mask
		return old
	}
	swap = func(addr *T, new T) (old T) {
		UpheldSwitch(upheldAtomic)
		old, *addr = *addr, new
		return old
	}
	compareAndSwap = func(addr *T, old, new T) (swapped bool) {
		UpheldSwitch(upheldAtomic)
		if swapped = *addr == old; swapped {
			*addr = new
		}
		return swapped
	}
	return
}
