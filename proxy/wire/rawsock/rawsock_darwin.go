package rawsock

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// Recv reads what has arrived on the socket into p. It returns 0 and no error at the end of the stream or
// for an empty p, and EAGAIN when nothing has arrived.
func Recv(fd uintptr, p []byte) (int, error) { return call(syscall.Read, fd, p) }

// Send writes as much of p as the socket accepts at once, and returns EAGAIN when it accepts nothing. When
// the peer has gone it returns EPIPE; Go ignores the signal.
func Send(fd uintptr, p []byte) (int, error) { return call(syscall.Write, fd, p) }

// call never blocks, because the sockets of the package net are non-blocking.
func call(transfer func(int, []byte) (int, error), fd uintptr, p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	for {
		n, err := transfer(int(fd), p)
		if err != syscall.EINTR {
			return max(n, 0), err
		}
	}
}

// poll is poll(2) without waiting.
func poll(fds []unix.PollFd) (ok bool) {
	for {
		if _, err := unix.Poll(fds, 0); err != unix.EINTR {
			return err == nil
		}
	}
}

// Acknowledged reports that macOS does not count the bytes that the peer has acknowledged.
func Acknowledged(syscall.RawConn) (n uint64, ok bool) { return 0, false }
