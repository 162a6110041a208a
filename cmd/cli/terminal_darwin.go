package cli

import "golang.org/x/sys/unix"

// The requests of ioctl(2) for the settings of a terminal.
const (
	getTerminal         = unix.TIOCGETA
	setTerminal         = unix.TIOCSETA
	flushAndSetTerminal = unix.TIOCSETAF // it also discards unread input
)
