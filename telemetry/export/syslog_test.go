package export

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
)

// message matches a message of RFC 5424 §6.
var message = regexp.MustCompile(`^<(\d+)>1 (\S+) (\S+) (\S+) (\S+) (\S+) - (\{.*\})$`)

func checkMessage(t *testing.T, m string, i int) {
	t.Helper()
	f := message.FindStringSubmatch(m)
	if f == nil {
		t.Fatalf("no message of RFC 5424: %q", m)
	}
	want := map[int]string{200: "134", 350: "134", 500: "131"}[200+i%3*150] // local0.info, local0.err
	if f[1] != want || f[3] != "gw-1" || f[4] != "sluice" || f[5] != strconv.Itoa(os.Getpid()) || f[6] != "access" || f[7] != line(i) {
		t.Errorf("line %d: %q", i, f)
	}
	if _, err := time.Parse(time.RFC3339, f[2]); err != nil {
		t.Error(err)
	}
}

func TestSyslogOverTCP(t *testing.T) {
	long.Test(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	p, err := NewSyslog(SyslogOptions{URL: "tcp://" + l.Addr().String(), Stream: "access", Node: "gw-1"})
	if err != nil {
		t.Fatal(err)
	}
	out, stop := start(t, Options{Protocol: p})
	seen := 0
	accept := func(n int) {
		c, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		r := bufio.NewReader(c)
		for range n {
			count, err := r.ReadString(' ')
			if err != nil {
				t.Fatal(err)
			}
			size, err := strconv.Atoi(strings.TrimSpace(count))
			if err != nil {
				t.Fatal(err)
			}
			m := make([]byte, size)
			if _, err := io.ReadFull(r, m); err != nil {
				t.Fatal(err)
			}
			checkMessage(t, string(m), seen)
			seen++
		}
	}
	out.Offer(someLines(0, 100))
	accept(100) // closes the connection afterwards; the sender must notice that before it loses a line
	testkit.Await(t, "the receiver's end is noticed", func() bool { return p.(*syslog).closed != nil && p.(*syslog).closed.Load() })
	out.Offer(someLines(100, 200))
	accept(100)
	stop()
}

func TestSyslogDatagrams(t *testing.T) {
	long.Test(t)
	for _, network := range []string{"udp", "unixgram"} {
		address := "127.0.0.1:0"
		if network == "unixgram" {
			address = filepath.Join(t.TempDir(), "log")
		}
		c, err := net.ListenPacket(network, address)
		if err != nil {
			t.Fatal(err)
		}
		u := "udp://" + c.LocalAddr().String()
		if network == "unixgram" {
			u = "unix://" + address
		}
		p, err := NewSyslog(SyslogOptions{URL: u, Stream: "access", Node: "gw-1"})
		if err != nil {
			t.Fatal(err)
		}
		out, stop := start(t, Options{Protocol: p})
		out.Offer(someLines(0, 5))
		b := make([]byte, 64<<10)
		for i := range 5 {
			n, _, err := c.ReadFrom(b)
			if err != nil {
				t.Fatal(err)
			}
			checkMessage(t, string(b[:n]), i)
		}
		stop()
		c.Close()
	}
}

// The deadline of a write and the end of its context come at the same moment.
func TestSyslogReceiverThatHangs(t *testing.T) {
	for range 100 {
		synctest.Test(t, func(t *testing.T) {
			conn, receiver := net.Pipe() // nobody reads
			defer receiver.Close()
			s := &syslog{conn: conn, closed: new(atomic.Bool)}
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if err := s.Deliver(ctx, []byte("{}\n")); !errors.Is(err, os.ErrDeadlineExceeded) || s.conn != nil {
				t.Errorf("got %v, connection %v", err, s.conn)
			}
		})
	}
}
