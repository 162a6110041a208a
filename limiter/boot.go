package limiter

import "golang.org/x/sys/unix"

// bootNS is the time since the machine started, the same in all of its processes. It includes suspensions, so that a
// node notices after one that its tokens are old.
func bootNS() int64 {
	var t unix.Timespec
	if unix.ClockGettime(unix.CLOCK_BOOTTIME, &t) != nil {
		panic("BUG: no CLOCK_BOOTTIME")
	}
	return t.Nano()
}
