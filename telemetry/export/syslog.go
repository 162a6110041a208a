package export

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"sluice/internal/callout"
	"sluice/telemetry/segment"
)

// SyslogOptions configures a syslog receiver.
type SyslogOptions struct {
	URL    string // udp://host:port, tcp://, tls:// or unix:///path
	Stream string // the log's name, used as MSGID
	Node   string // used as HOSTNAME
	TLS    callout.TLS
	// Protocol is rfc5424 or rfc3164. Default: rfc3164 for the system's log and Unix stream sockets, else rfc5424
	Protocol string
	// CEF sends events of the security log in ArcSight's Common Event Format instead of JSON. Version is the
	// product version in them.
	CEF     bool
	Version string
}

// syslog sends each line as a message. Over UDP (RFC 5426) and to a datagram socket, a message is a datagram. Over
// TCP (RFC 6587 §3.4.1) and TLS (RFC 5425), its length in octets precedes it. On a Unix stream socket, and in the
// format of RFC 3164 over TCP (RFC 6587 §3.4.2), a line feed ends it.
type syslog struct {
	o          SyslogOptions
	network    string
	address    string
	datagram   bool // for a Unix socket, known after dial
	secure     bool
	counted    bool   // the length precedes a message
	bsd        bool   // messages are those of RFC 3164
	headerTail []byte // the header from the host to the structured data
	conn       net.Conn
	closed     *atomic.Bool // the receiver has closed conn
	buf        []byte
	spread     spread // of UDP
}

// NewSyslog returns a sender of syslog messages.
func NewSyslog(o SyslogOptions) (Protocol, error) {
	u, err := url.Parse(o.URL)
	if err != nil {
		return nil, err
	}
	s := &syslog{o: o, network: u.Scheme, address: u.Host}
	switch u.Scheme {
	case "udp":
		s.datagram = true
	case "unix":
		s.address = u.Path
	case "tls":
		s.network = "tcp"
		s.secure = true
		s.o.TLS.ServerName = cmp.Or(o.TLS.ServerName, u.Hostname())
		s.counted = true
	case "tcp":
		s.counted = o.Protocol != rfc3164
	default:
		return nil, fmt.Errorf("%q is not a scheme of syslog", u.Scheme)
	}
	return s, nil
}

// chooseFormat sets the format of messages, once the type of the socket is known. The daemons behind a Unix stream
// socket expect what syslog(3) writes, as those behind the system's log do.
func (s *syslog) chooseFormat() {
	local := s.network == "unix"
	if s.o.Protocol == "" {
		s.bsd = local && (!s.datagram || isSystemLog(s.address))
	} else {
		s.bsd = s.o.Protocol == rfc3164
	}
	node, stream := printable(s.o.Node), printable(s.o.Stream)
	switch {
	case !s.bsd:
		s.headerTail = fmt.Appendf(nil, " %s sluice %d %s - ", node, os.Getpid(), stream)
	case local: // the daemon would take a host for the program
		s.headerTail = fmt.Appendf(nil, " sluice-%s[%d]: ", stream, os.Getpid())
	default:
		s.headerTail = fmt.Appendf(nil, " %s sluice-%s[%d]: ", node, stream, os.Getpid())
	}
}

const rfc3164 = "rfc3164"

// isSystemLog reports whether path is the socket of syslog(3), also in a chroot or mounted into a container. What
// listens there, journald or rsyslog, does not read RFC 5424.
func isSystemLog(path string) bool {
	return strings.HasSuffix(path, "/dev/log") || strings.HasSuffix(path, "/dev-log")
}

// printable returns s as a header field: printable ASCII without blanks.
func printable(s string) string {
	s = strings.Join(strings.FieldsFunc(s, func(c rune) bool { return c <= ' ' || c >= 0x7f }), "")
	return cmp.Or(s[:min(len(s), 255)], "-")
}

const (
	facility = 16 // local0
	// Severities (RFC 5424 §6.2.1).
	severityError, severityWarning, severityInfo = 3, 4, 6
	// maxDatagram is the maximum size of a datagram in bytes.
	maxDatagram = 65000
)

func severity(line []byte) int {
	switch s := segment.Status(line); {
	case s >= 500:
		return severityError
	case s >= 400:
		return severityWarning
	}
	return severityInfo
}

func (s *syslog) appendMessage(dst, line []byte) []byte {
	dst = append(dst, '<')
	dst = strconv.AppendInt(dst, int64(facility*8+severity(line)), 10)
	if s.bsd {
		dst = lineTime(line).Local().AppendFormat(append(dst, '>'), time.Stamp)
	} else {
		dst = lineTime(line).UTC().AppendFormat(append(dst, ">1 "...), "2006-01-02T15:04:05.000Z")
	}
	dst = append(dst, s.headerTail...)
	if s.o.CEF {
		return appendCEF(dst, line, s.o.Version, s.o.Node)
	}
	return append(dst, line...)
}

func (s *syslog) Deliver(ctx context.Context, lines []byte) error {
	if s.conn != nil && s.closed.Load() {
		_ = s.conn.Close() // the connection is already broken
		s.conn = nil
	}
	if s.conn == nil {
		if err := s.dial(ctx); err != nil {
			return err
		}
	}
	conn := s.conn
	deadline, _ := ctx.Deadline()
	if err := conn.SetWriteDeadline(deadline); err != nil {
		return err
	}
	stop := context.AfterFunc(ctx, func() { _ = conn.SetWriteDeadline(deadline.Add(-1 << 40)) })
	defer stop()
	if err := s.write(ctx, lines); err != nil {
		_ = s.conn.Close()
		s.conn = nil
		return err
	}
	return nil
}

// isEager implements eager.
func (s *syslog) isEager() bool { return s.network == "udp" }

func (s *syslog) write(ctx context.Context, lines []byte) error {
	s.buf = s.buf[:0]
	s.spread.begin(int(countLines(lines)))
	var message []byte
	for i, line := range each(lines) {
		if s.network == "udp" {
			s.spread.await(ctx, i)
		}
		message = s.appendMessage(message[:0], line)
		switch {
		case s.datagram:
			if _, err := s.conn.Write(message[:min(len(message), maxDatagram)]); err != nil {
				return err
			}
		case s.counted:
			s.buf = append(append(strconv.AppendInt(s.buf, int64(len(message)), 10), ' '), message...)
		default:
			s.buf = append(append(s.buf, message...), '\n')
		}
	}
	if s.datagram {
		return nil
	}
	_, err := s.conn.Write(s.buf)
	return err
}

// connect opens the socket. A Unix socket may be of either type, and of the other after its daemon has restarted.
func (s *syslog) connect(ctx context.Context) (net.Conn, error) {
	var d net.Dialer
	if s.network != "unix" {
		return d.DialContext(ctx, s.network, s.address)
	}
	conn, err := d.DialContext(ctx, "unixgram", s.address)
	s.datagram = !errors.Is(err, syscall.EPROTOTYPE)
	if s.datagram {
		return conn, err
	}
	return d.DialContext(ctx, "unix", s.address)
}

func (s *syslog) dial(ctx context.Context) error {
	conn, err := s.connect(ctx)
	if err != nil {
		return err
	}
	if s.secure {
		config, err := s.o.TLS.Config()
		if err != nil {
			return errors.Join(err, conn.Close())
		}
		secure := tls.Client(conn, config)
		if err := secure.HandshakeContext(ctx); err != nil {
			return errors.Join(err, conn.Close())
		}
		conn = secure
	}
	s.conn, s.closed = conn, new(atomic.Bool)
	s.chooseFormat()
	if !s.datagram {
		// A receiver sends nothing, so this read ends when the receiver closes the connection. A write would
		// notice that only one batch too late.
		gone := s.closed
		go func() { // ends with the connection
			_, _ = io.Copy(io.Discard, conn) // an error ends it, too
			gone.Store(true)
		}()
	}
	return nil
}

func (s *syslog) Close() error {
	if s.conn == nil {
		return nil
	}
	return s.conn.Close()
}
