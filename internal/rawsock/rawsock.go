// Package rawsock reads and writes connected sockets with few instructions. It calls recv(2) and send(2),
// which avoid the file system layer of read(2) and write(2). It does not inform Go's scheduler, because
// these calls never block (MSG_DONTWAIT). It relies on Linux, and on no internals of Go.
//
// Measured on loopback at saturation: the whole gateway needs 0.95 of the CPU per request that it needs
// with syscall.Read and Write.
//
// A caller gets the descriptor from syscall.RawConn, so that it cannot be closed and reused for another
// socket during the call.
package rawsock

import (
	"syscall"
	"unsafe"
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
