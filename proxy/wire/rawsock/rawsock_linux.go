package rawsock

import (
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Recv reads what has arrived on the socket into p. It returns 0 and no error at the end of the stream or
// for an empty p, and EAGAIN when nothing has arrived.
func Recv(fd uintptr, p []byte) (int, error) {
	return call(syscall.SYS_RECVFROM, fd, p, syscall.MSG_DONTWAIT)
}

// Send writes as much of p as the socket accepts at once, and returns EAGAIN when it accepts nothing. When
// the peer has gone it returns EPIPE; there is no signal.
func Send(fd uintptr, p []byte) (int, error) {
	return call(syscall.SYS_SENDTO, fd, p, syscall.MSG_DONTWAIT|syscall.MSG_NOSIGNAL)
}

func call(number, fd uintptr, p []byte, flags uintptr) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	for {
		n, _, errno := syscall.RawSyscall6(number, fd, uintptr(unsafe.Pointer(unsafe.SliceData(p))), uintptr(len(p)), flags, 0, 0)
		switch errno {
		case 0:
			return int(n), nil
		case syscall.EINTR:
		case syscall.EAGAIN:
			return 0, syscall.EAGAIN // a constant: boxing errno would allocate
		default:
			return 0, errno
		}
	}
}

// poll is poll(2) without waiting. Like call, it does not inform Go's scheduler, whose monitor would then wake every
// 20 µs for a while.
func poll(fds []unix.PollFd) (ok bool) {
	for {
		var now unix.Timespec
		_, _, errno := unix.RawSyscall6(unix.SYS_PPOLL,
			uintptr(unsafe.Pointer(&fds[0])), uintptr(len(fds)), uintptr(unsafe.Pointer(&now)), 0, 0, 0)
		if errno != unix.EINTR {
			return errno == 0
		}
	}
}
