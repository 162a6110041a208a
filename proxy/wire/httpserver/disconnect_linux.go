package httpserver

import "golang.org/x/sys/unix"

// pollPeerClosed is the event of a client that has closed its sending side. It is reported even behind unread input,
// which a peek would not pass.
const pollPeerClosed = unix.POLLRDHUP
