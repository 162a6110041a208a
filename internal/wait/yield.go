package wait

import _ "unsafe" // for go:linkname

// Yield lets the other goroutines run that are ready on this processor. It is for requests, in place of
// [runtime.Gosched], which takes a lock that all processors share, and wakes an idle one to go on with the caller.
//
// The runtime does not export this function, but has promised to keep it: https://go.dev/issue/67401.
//
//go:linkname Yield runtime.goyield
func Yield()
