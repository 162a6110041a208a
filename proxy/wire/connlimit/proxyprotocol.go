package connlimit

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strconv"
	"strings"
)

// signature begins a header of version 2 (§2.2).
const signature = "\r\n\r\n\x00\r\nQUIT\n"

const (
	maxLine   = 107     // of version 1, with its CRLF (§2.1)
	maxExtras = 4 << 10 // of version 2: addresses and additional fields; balancers send a few hundred bytes
)

// errNoHeader says that something other than a header was sent.
var errNoHeader = errors.New("no PROXY header")

// Header is what a load balancer says about a connection.
type Header struct {
	Client netip.AddrPort // invalid: the connection is the balancer's own, for example for a health check
	// Secure says that the client came by TLS: the header says so, or, from balancers that end TLS without saying it,
	// the client connected to port 443.
	Secure bool
}

const httpsPort = 443

// ReadHeader reads a header of either version, to its last byte and no further.
func ReadHeader(r io.Reader) (Header, error) {
	// The shortest line, PROXY UNKNOWN, is longer than that.
	var begin [len(signature)]byte
	if _, err := io.ReadFull(r, begin[:]); err != nil {
		return Header{}, err
	}
	switch {
	case string(begin[:]) == signature:
		return readBinary(r)
	case strings.HasPrefix(string(begin[:]), "PROXY "):
		return readLine(r, begin[:])
	}
	return Header{}, errNoHeader
}

// readLine reads the rest of a header of version 1. Its length is not known in advance, so it is read byte by
// byte.
func readLine(r io.Reader, begin []byte) (Header, error) {
	line := append(make([]byte, 0, maxLine), begin...)
	for n := len(line); line[n-1] != '\n'; n++ {
		if n == maxLine {
			return Header{}, fmt.Errorf("a PROXY line of more than %d bytes", maxLine)
		}
		line = line[:n+1]
		if _, err := io.ReadFull(r, line[n:]); err != nil {
			return Header{}, err
		}
	}
	text, whole := strings.CutSuffix(string(line), "\r\n")
	if !whole {
		return Header{}, errors.New("a PROXY line without CR")
	}
	if text == "PROXY UNKNOWN" || strings.HasPrefix(text, "PROXY UNKNOWN ") {
		return Header{}, nil
	}
	fields := strings.Split(text, " ")
	if len(fields) != 6 || (fields[1] != "TCP4" && fields[1] != "TCP6") {
		return Header{}, errors.New("a PROXY line with unexpected fields")
	}
	var ends [2]netip.AddrPort
	for i := range ends {
		addr, err := netip.ParseAddr(fields[2+i])
		if err != nil || addr.Is4() != (fields[1] == "TCP4") || addr.Zone() != "" {
			return Header{}, errors.New("a PROXY line with a wrong address")
		}
		port, err := strconv.ParseUint(fields[4+i], 10, 16)
		if err != nil || fields[4+i] != strconv.FormatUint(port, 10) {
			return Header{}, errors.New("a PROXY line with a wrong port")
		}
		ends[i] = netip.AddrPortFrom(addr.Unmap(), uint16(port))
	}
	return Header{ends[0], ends[1].Port() == httpsPort}, nil
}

// readBinary reads the rest of a header of version 2.
func readBinary(r io.Reader) (Header, error) {
	var head [4]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return Header{}, err
	}
	size := int(binary.BigEndian.Uint16(head[2:]))
	if size > maxExtras {
		return Header{}, fmt.Errorf("a PROXY header of more than %d bytes", maxExtras)
	}
	body := make([]byte, size)
	if _, err := io.ReadFull(r, body); err != nil {
		return Header{}, err
	}
	const local, proxied = 0x20, 0x21
	switch head[0] {
	case local:
		return Header{}, nil
	case proxied:
	default:
		return Header{}, errors.New("a PROXY header of another version or command")
	}
	const tcp4, tcp6, unspecified = 0x11, 0x21, 0x00
	var n int // bytes of one address
	switch head[1] {
	case tcp4:
		n = net.IPv4len
	case tcp6:
		n = net.IPv6len
	case unspecified:
		return Header{}, nil
	default:
		return Header{}, errors.New("a PROXY header of another transport than TCP")
	}
	if size < 2*n+4 {
		return Header{}, errors.New("a PROXY header that is too short for its addresses")
	}
	client, _ := netip.AddrFromSlice(body[:n]) // it has one of the two lengths
	from, to := binary.BigEndian.Uint16(body[2*n:]), binary.BigEndian.Uint16(body[2*n+2:])
	return Header{
		Client: netip.AddrPortFrom(client.Unmap(), from),
		Secure: to == httpsPort || saysTLS(body[2*n+4:]),
	}, nil
}

// saysTLS reports whether the additional fields of a header say that the client came by TLS (§2.2.6).
func saysTLS(fields []byte) bool {
	const typeSSL, clientSSL = 0x20, 0x01
	for len(fields) > 3 {
		size := int(binary.BigEndian.Uint16(fields[1:]))
		if fields[0] == typeSSL && size > 0 {
			return fields[3]&clientSSL != 0
		}
		fields = fields[min(3+size, len(fields)):]
	}
	return false
}

// SecureAddr is the local address of a connection whose [Header] is Secure.
type SecureAddr struct{ net.Addr }

// addrOf returns the IP address in a.
func addrOf(a net.Addr) netip.Addr {
	if tcp, ok := a.(*net.TCPAddr); ok {
		return tcp.AddrPort().Addr().Unmap().WithZone("")
	}
	return netip.Addr{}
}
