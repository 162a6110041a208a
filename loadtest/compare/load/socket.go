package load

import (
	"io"
	"net"
	"os"

	"golang.org/x/sys/unix"
)

// handshakeTimeoutMS is how long each read of a handshake may wait.
const handshakeTimeoutMS = 30_000

// rawSocket lets crypto/tls use a non-blocking socket of the Player's epoll loop. Without data, Read returns EAGAIN,
// which is a temporary net.Error, and after such an error crypto/tls continues a record where it has stopped.
type rawSocket struct {
	net.Conn // nil, because crypto/tls only reads and writes
	fd       int
	blocking bool // Read waits for data, because a handshake cannot be continued
	readable bool // epoll has reported data; this saves the system call that would find no more
}

func (s *rawSocket) Read(buf []byte) (int, error) {
	if s.blocking {
		if err := s.await(); err != nil {
			return 0, err
		}
	} else if !s.readable {
		return 0, unix.EAGAIN
	}
	s.readable = false
	n, err := unix.Read(s.fd, buf)
	if err != nil {
		return 0, err
	}
	if n == 0 {
		return 0, io.EOF
	}
	return n, nil
}

func (s *rawSocket) await() error {
	for {
		ready, err := unix.Poll([]unix.PollFd{{Fd: int32(s.fd), Events: unix.POLLIN}}, handshakeTimeoutMS)
		if err == unix.EINTR {
			continue
		}
		if err == nil && ready == 0 {
			return os.ErrDeadlineExceeded
		}
		return err
	}
}

// Write fails if the socket's buffer is full.
func (s *rawSocket) Write(data []byte) (int, error) {
	n, err := unix.Write(s.fd, data)
	if err == nil && n < len(data) {
		err = io.ErrShortWrite
	}
	return max(n, 0), err
}
