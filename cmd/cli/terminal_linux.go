package cli

import "golang.org/x/sys/unix"

// The requests of ioctl(2) for the settings of a terminal.
const (
	getTerminal         = unix.TCGETS
	setTerminal         = unix.TCSETS
	flushAndSetTerminal = unix.TCSETSF // it also discards unread input
)
