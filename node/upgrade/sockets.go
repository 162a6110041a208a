package upgrade

import (
	"errors"
	"fmt"
	"net"
	"syscall"
)

// socket is a listening TCP socket that can be duplicated, so that a new server can take over an address
// without an interruption.
type socket struct{ *net.TCPListener }

// Duplicate returns another listener on the same kernel socket.
func (s socket) Duplicate() (net.Listener, error) {
	f, err := s.File()
	if err != nil {
		return nil, err
	}
	defer f.Close()
	l, err := net.FileListener(f)
	if err != nil {
		return nil, err
	}
	return socket{l.(*net.TCPListener)}, nil
}

// Unlisten makes the kernel refuse connections, even when others have duplicates of the socket. tableflip
// keeps a duplicate of every socket and cannot remove it. On systems whose kernel does not support this
// (Linux does), new connections wait until the next upgrade closes the duplicate.
func (s socket) Unlisten() {
	raw, err := s.SyscallConn()
	if err != nil {
		return // closed already
	}
	_ = raw.Control(func(fd uintptr) { _ = syscall.Shutdown(int(fd), syscall.SHUT_RDWR) })
}

// Listen opens a TCP socket, or uses the predecessor's. For common problems, the error says what to do.
func (c *Chain) Listen(network, address string) (net.Listener, error) {
	fds := c.upgrades.Fds
	// The same address may be written differently before and after an upgrade.
	key := address
	if host, port, err := net.SplitHostPort(address); err == nil && host == "" {
		key = net.JoinHostPort("::", port)
	}
	inherited, err := fds.Listener(network, key)
	if err != nil {
		return nil, err
	}
	if inherited != nil {
		return socket{inherited.(*net.TCPListener)}, nil
	}
	opened, err := net.Listen(network, address)
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return nil, fmt.Errorf("%s is in use by another process; stop it or choose another address", address)
	case errors.Is(err, syscall.EACCES):
		return nil, fmt.Errorf("no permission to listen on %s; ports below 1024 need CAP_NET_BIND_SERVICE", address)
	case err != nil:
		return nil, err
	}
	tcp := opened.(*net.TCPListener)
	if err := fds.AddListener(network, key, tcp); err != nil {
		tcp.Close()
		return nil, err
	}
	return socket{tcp}, nil
}
