package wait

import (
	"runtime"
	"syscall"
)

// yieldCPU lets other threads run on this CPU. Go's scheduler is not told, because its monitor thread would then poll
// every 20 µs for a while. The exception is a process with one processor, whose goroutines could not run elsewhere.
func yieldCPU() {
	call := syscall.RawSyscall
	if runtime.GOMAXPROCS(0) == 1 {
		call = syscall.Syscall
	}
	_, _, _ = call(syscall.SYS_SCHED_YIELD, 0, 0, 0) // never fails
}
