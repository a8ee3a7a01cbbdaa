// This file is added to Go's package syscall by overlay.py. The functions are implemented in runtime.go.

package syscall

import _ "unsafe"

//go:linkname upheldRead
func upheldRead(p []byte) int

//go:linkname UpheldRandom
func UpheldRandom(p []byte) int

//go:linkname UpheldPid
func UpheldPid() int
