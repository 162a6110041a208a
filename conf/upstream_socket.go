package conf

import (
	"path"
	"strings"
)

// UnixSocket returns the path of the Unix socket that the URL of an upstream names, if it names one.
func UnixSocket(url string) (socket string, ok bool) { return strings.CutPrefix(url, "unix://") }

// maxSocketPath is the longest path that Linux and macOS both take for a socket, in bytes.
const maxSocketPath = 103

// unixUpstream checks an upstream whose URL begins with unix.
func (v *validator) unixUpstream(at, url string) {
	socket, ok := UnixSocket(url)
	switch {
	case !ok || !path.IsAbs(socket):
		v.invalid(at, url, "is not the address of a Unix socket", "write three slashes, as in unix:///run/app/app.sock")
	case path.Clean(socket) != socket || strings.ContainsAny(socket, ":?#%\x00"):
		v.invalid(at, url, "is not the plain path of a socket", "write the path alone, as in unix:///run/app/app.sock")
	case len(socket) > maxSocketPath:
		v.invalid(at, url, "is too long for a socket", "use a path of at most 103 bytes")
	}
}
