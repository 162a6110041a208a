package export

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"sluice/internal/testkit/long"
)

func TestSyslogStreamsEndMessagesWithLineFeeds(t *testing.T) {
	long.Test(t)
	for _, c := range []struct{ network, protocol, head string }{
		{"unix", "rfc5424", `<13\d>1 \S+ gw-1 sluice \d+ access - `},
		{"unix", "", `<13\d>[A-Z][a-z]{2} [ \d]\d \d\d:\d\d:\d\d sluice-access\[\d+\]: `},
		{"tcp", "rfc3164", `<13\d>[A-Z][a-z]{2} [ \d]\d \d\d:\d\d:\d\d gw-1 sluice-access\[\d+\]: `},
	} {
		l, err := net.Listen(c.network, map[string]string{"unix": socketDir(t) + "/in", "tcp": "127.0.0.1:0"}[c.network])
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		u := c.network + "://" + l.Addr().String()
		p, err := NewSyslog(SyslogOptions{URL: u, Protocol: c.protocol, Stream: "access", Node: "gw-1"})
		if err != nil {
			t.Fatal(err)
		}
		out, stop := start(t, Options{Protocol: p})
		out.Offer(someLines(0, 3))
		conn, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		s := bufio.NewScanner(conn)
		for i := range 3 {
			if s.Scan(); !regexp.MustCompile("^" + c.head + regexp.QuoteMeta(line(i)) + "$").Match(s.Bytes()) {
				t.Errorf("%s %s: %q, want %s and line %d", c.network, c.protocol, s.Text(), c.head, i)
			}
		}
		stop()
	}
}

// socketDir returns a directory whose name is short enough for the address of a socket.
func socketDir(t *testing.T) string {
	dir, err := os.MkdirTemp("", "syslog")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

func TestTheSystemLogGetsWhatLibcSends(t *testing.T) {
	long.Test(t)
	for protocol, head := range map[string]string{
		"":        fmt.Sprintf(`^<134>\w{3} [ \d]\d [\d:]{8} sluice-access\[%d\]: \{`, os.Getpid()),
		"rfc5424": `^<134>1 `,
	} {
		address := filepath.Join(socketDir(t), "dev-log")
		c, err := net.ListenPacket("unixgram", address)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		p, err := NewSyslog(SyslogOptions{URL: "unix://" + address, Protocol: protocol, Stream: "access", Node: "gw-1"})
		if err != nil {
			t.Fatal(err)
		}
		out, stop := start(t, Options{Protocol: p})
		out.Offer(someLines(0, 1))
		b := make([]byte, 4096)
		if n, _, err := c.ReadFrom(b); err != nil || !regexp.MustCompile(head).Match(b[:n]) {
			t.Errorf("protocol %q: %q, %v; want %s", protocol, b[:n], err, head)
		}
		stop()
	}
}
