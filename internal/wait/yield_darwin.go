package wait

import "runtime"

// yieldCPU lets other goroutines run. Go offers no call for threads on macOS.
func yieldCPU() { runtime.Gosched() }
