// This file is added to Go's package runtime in position-independent builds (see overlay.py).
//
// Such a program is loaded at another address in each start. gob, json and reflect keep types in a sync.Map, whose shape
// decides how many atomic operations a lookup takes, and each of those may switch goroutines. So the hash of a value in
// an interface must not depend on that address. The compiler hashes other map keys itself, and this does not reach them.

package runtime

import (
	"internal/abi"
	"unsafe"
)

// typehash takes the place of the runtime's function, which is renamed to upheldPlainHash.
func typehash(t *_type, value unsafe.Pointer, hash uintptr) uintptr {
	if t.PtrBytes == 0 {
		return upheldPlainHash(t, value, hash)
	}
	switch t.Kind() {
	case abi.Pointer, abi.UnsafePointer:
		address := upheldStableAddress(*(*uintptr)(value))
		return upheldPlainHash(t, noescape(unsafe.Pointer(&address)), hash)
	case abi.Array:
		array := t.ArrayType()
		for index := range array.Len {
			hash = typehash(array.Elem, add(value, index*array.Elem.Size_), hash)
		}
		return hash
	case abi.Struct:
		for _, field := range t.StructType().Fields {
			if !field.Name.IsBlank() {
				hash = typehash(field.Typ, add(value, field.Offset), hash)
			}
		}
		return hash
	}
	return upheldPlainHash(t, value, hash)
}

// upheldStableAddress turns an address in the executable into an offset. Addresses in the heap follow the seed already.
func upheldStableAddress(address uintptr) uintptr {
	module := &firstmoduledata
	if module.text <= address && address < module.end {
		return address - module.text
	}
	return address
}
