package upgrade

import (
	"errors"
	"fmt"
	"net"
	"syscall"
)

// socket is a listening TCP socket that can be duplicated, so that a new server can take over an address
// without an interruption.
type socket struct {
	*net.TCPListener
	inherited bool // from the predecessor, so successors inherit it in any case
}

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
	return socket{TCPListener: l.(*net.TCPListener)}, nil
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

// listens reports whether the socket accepts connections, which it no longer does after Unlisten in any process.
func (s socket) listens() bool {
	raw, err := s.SyscallConn()
	if err != nil {
		return false
	}
	unlistened := false
	_ = raw.Control(func(fd uintptr) {
		accepts, err := syscall.GetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_ACCEPTCONN)
		unlistened = err == nil && accepts == 0 // macOS has neither this option nor Unlisten
	})
	return !unlistened
}

// Listen opens a TCP socket, or uses the predecessor's. For common problems, the error says what to do. A new socket
// has no duplicate before PassOn, so closing it frees its port.
func (c *Chain) Listen(network, address string) (net.Listener, error) {
	inherited, err := c.upgrades.Fds.Listener(network, socketKey(address))
	if err != nil {
		return nil, err
	}
	if inherited != nil {
		s := socket{TCPListener: inherited.(*net.TCPListener), inherited: true}
		if s.listens() {
			return s, nil
		}
		s.Close() // a reload of the predecessor has removed this listener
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
	return socket{TCPListener: opened.(*net.TCPListener)}, nil
}

// PassOn makes successors inherit the socket that Listen has returned for an address. It cannot be undone, so call it
// only when it is certain that the socket will be used.
func (c *Chain) PassOn(network, address string, l net.Listener) error {
	s := l.(socket)
	if s.inherited {
		return nil
	}
	return c.upgrades.Fds.AddListener(network, socketKey(address), s.TCPListener)
}

// socketKey returns the name under which a socket is inherited. The same address may be written differently before and
// after an upgrade.
func socketKey(address string) string {
	if host, port, err := net.SplitHostPort(address); err == nil && host == "" {
		return net.JoinHostPort("::", port)
	}
	return address
}
