package wait

import "syscall"

// yieldCPU lets other threads run on this CPU. Go's scheduler is told, so that it can move the waiting goroutines.
func yieldCPU() { _, _, _ = syscall.Syscall(syscall.SYS_SCHED_YIELD, 0, 0, 0) } // never fails
