package rawsock

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// Acknowledged returns how many bytes the peer has acknowledged since the connection began (RFC 4898,
// tcpEStatsAppHCThruOctetsAcked). The SYN counts as one. It also works on a socket that was reset.
func Acknowledged(raw syscall.RawConn) (n uint64, ok bool) {
	err := raw.Control(func(fd uintptr) {
		if info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
			n, ok = info.Bytes_acked, true
		}
	})
	return n, ok && err == nil
}
