// Package prefetch asks the processor to bring memory into its cache, and does not wait for it.
//
// While a request waits for its service, other requests push its state out of the cache. Without a hint, each part of
// it is missed in turn, when the code gets there. With one, all are loaded at once, during the system call that reads
// the answer. A hint has no other effect: any address is allowed, and nothing is read or written.
package prefetch

import "unsafe"

// Value prefetches *p, but not what it points to.
func Value[T any](p *T) { memory(uintptr(unsafe.Pointer(p)), unsafe.Sizeof(*p)) }

// Slice prefetches the first n elements of the array behind s, as far as it has them.
func Slice[T any](s []T, n int) {
	first := unsafe.SliceData(s)
	memory(uintptr(unsafe.Pointer(first)), uintptr(min(n, cap(s)))*unsafe.Sizeof(*first))
}

// Stack prefetches the goroutine's stack: so many bytes of the frames to which it will return, and of those that it
// will call.
func Stack(callersBytes, calleesBytes uintptr) {
	var here byte
	memory(uintptr(unsafe.Pointer(&here))-calleesBytes, calleesBytes+callersBytes)
}
