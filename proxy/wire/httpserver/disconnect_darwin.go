package httpserver

import "golang.org/x/sys/unix"

// pollPeerClosed is the event of a client that has closed its sending side. macOS has no POLLRDHUP, and reports that
// as a hangup.
const pollPeerClosed = unix.POLLHUP
