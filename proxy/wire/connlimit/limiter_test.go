package connlimit

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	"sluice/internal/netset"
)

// binaryHeader makes a header of version 2.
func binaryHeader(command, family byte, body string) string {
	return signature + string([]byte{command, family}) + string(binary.BigEndian.AppendUint16(nil, uint16(len(body)))) + body
}

const (
	ends4 = "\xcb\x00\x71\x07\x0a\x00\x00\x01\x04\x00\x00\x50"
	ends6 = "\x20\x01\x0d\xb8\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x07" + "\x20\x01\x0d\xb8\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x01" + "\x04\x00\x00\x50"
)

func TestHeadersAreReadToTheirLastByteAndNoFurther(t *testing.T) {
	for _, c := range []struct{ name, header, want string }{
		{"line, IPv4", "PROXY TCP4 203.0.113.7 10.0.0.1 1024 80\r\n", "203.0.113.7:1024"},
		{"line, IPv6", "PROXY TCP6 2001:db8::7 2001:db8::1 1024 80\r\n", "[2001:db8::7]:1024"},
		{"the longest line", "PROXY TCP6 2001:0db8:0000:0000:0000:0000:0000:0007 2001:0db8:0000:0000:0000:0000:0000:0001 65535 65535\r\n", "[2001:db8::7]:65535"},
		{"line, the balancer's own", "PROXY UNKNOWN\r\n", "invalid AddrPort"},
		{"unknown with addresses", "PROXY UNKNOWN ffff::1 ffff::2 1 2\r\n", "invalid AddrPort"},
		{"binary, IPv4", binaryHeader(0x21, 0x11, ends4), "203.0.113.7:1024"},
		{"binary, IPv6", binaryHeader(0x21, 0x21, ends6), "[2001:db8::7]:1024"},
		{"binary with extras", binaryHeader(0x21, 0x11, ends4+"\x04\x00\x03abc"), "203.0.113.7:1024"},
		{"binary, local", binaryHeader(0x20, 0x00, ""), "invalid AddrPort"},
		{"binary, local with addresses", binaryHeader(0x20, 0x11, ends4), "invalid AddrPort"},
		{"binary, unspecified", binaryHeader(0x21, 0x00, ""), "invalid AddrPort"},
	} {
		t.Run(c.name, func(t *testing.T) {
			const rest = "\x16\x03\x01GET / HTTP/1.1\r\n"
			r := strings.NewReader(c.header + rest)
			got, err := ReadHeader(r)
			if err != nil || got.Client.String() != c.want || got.Secure {
				t.Errorf("%v, %v, want %s", got, err, c.want)
			}
			if left, _ := io.ReadAll(r); string(left) != rest {
				t.Errorf("left %q", left)
			}
		})
	}
}

func TestAHeaderSaysWhetherTheClientCameByTLS(t *testing.T) {
	const other, verified = "\x01\x00\x02h2", "\x00\x00\x00\x00"
	for header, want := range map[string]bool{
		"PROXY TCP4 203.0.113.7 10.0.0.1 1024 443\r\n":                    true,
		"PROXY TCP4 203.0.113.7 10.0.0.1 443 80\r\n":                      false,
		binaryHeader(0x21, 0x11, ends4[:10]+"\x01\xbb"):                   true,
		binaryHeader(0x21, 0x21, ends6+other+"\x20\x00\x05\x01"+verified): true,
		binaryHeader(0x21, 0x11, ends4+"\x20\x00\x05\x00"+verified):       false,
		binaryHeader(0x21, 0x11, ends4+"\x02\x00\x04\x20\x00\x05\x01"):    false, // in a name that the client chose
		binaryHeader(0x21, 0x11, ends4+"\x02\xff\xffx"):                   false,
	} {
		if got, err := ReadHeader(strings.NewReader(header)); err != nil || got.Secure != want {
			t.Errorf("%q: %+v, %v; want %v", header, got, err, want)
		}
	}
}

func TestWhatIsNoHeaderIsRefused(t *testing.T) {
	for name, text := range map[string]string{
		"a request":           "GET / HTTP/1.1\r\nHost: a\r\n\r\n",
		"TLS":                 "\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03\x00\x00\x00",
		"nothing":             "",
		"half a line":         "PROXY TCP4 203.0.113.7",
		"no CR":               "PROXY TCP4 203.0.113.7 10.0.0.1 1024 80\n",
		"too long":            "PROXY UNKNOWN " + strings.Repeat("x", 200) + "\r\n",
		"another family":      "PROXY UDP4 203.0.113.7 10.0.0.1 1024 80\r\n",
		"lower case":          "proxy TCP4 203.0.113.7 10.0.0.1 1024 80\r\n",
		"IPv6 in TCP4":        "PROXY TCP4 2001:db8::7 10.0.0.1 1024 80\r\n",
		"a mapped address":    "PROXY TCP4 ::ffff:203.0.113.7 10.0.0.1 1024 80\r\n",
		"a zone":              "PROXY TCP6 fe80::1%eth0 fe80::2 1024 80\r\n",
		"leading zero":        "PROXY TCP4 203.0.113.07 10.0.0.1 1024 80\r\n",
		"a port with a zero":  "PROXY TCP4 203.0.113.7 10.0.0.1 01024 80\r\n",
		"a port too large":    "PROXY TCP4 203.0.113.7 10.0.0.1 70000 80\r\n",
		"two spaces":          "PROXY TCP4  203.0.113.7 10.0.0.1 1024 80\r\n",
		"a field too many":    "PROXY TCP4 203.0.113.7 10.0.0.1 1024 80 x\r\n",
		"version 3":           binaryHeader(0x31, 0x11, ends4),
		"another command":     binaryHeader(0x22, 0x11, ends4),
		"UDP":                 binaryHeader(0x21, 0x12, ends4),
		"too short":           binaryHeader(0x21, 0x11, ends4[:11]),
		"IPv6, but too short": binaryHeader(0x21, 0x21, ends4),
		"too many extras":     binaryHeader(0x21, 0x11, ends4+strings.Repeat("x", maxExtras)),
		"cut":                 binaryHeader(0x21, 0x11, ends4)[:20],
	} {
		if a, err := ReadHeader(strings.NewReader(text)); err == nil {
			t.Errorf("%s: %v", name, a)
		}
	}
}

// FuzzReadHeader checks that no input is read beyond a bound, and that only a header gives a valid address.
func FuzzReadHeader(f *testing.F) {
	f.Add([]byte("PROXY TCP4 203.0.113.7 10.0.0.1 1024 80\r\nGET"))
	f.Add([]byte(binaryHeader(0x21, 0x21, ends6) + "x"))
	f.Add([]byte(binaryHeader(0x20, 0x00, "")))
	f.Fuzz(func(t *testing.T, text []byte) {
		r := bytes.NewReader(text)
		a, err := ReadHeader(r)
		read := len(text) - r.Len()
		if read > maxExtras+16 || !bytes.HasPrefix(text, []byte(signature)) && read > maxLine {
			t.Fatalf("it read %d bytes", read)
		}
		if err == nil && !bytes.HasPrefix(text, []byte("PROXY ")) && !bytes.HasPrefix(text, []byte(signature)) || err != nil && a != (Header{}) {
			t.Fatalf("%v, %v", a, err)
		}
	})
}

// serve runs a server behind a limiter. The server responds with the client's address and keeps connections until
// they end.
func serve(t *testing.T, r Rules) (addr string, d *Limiter, reports <-chan Report) {
	t.Helper()
	report := make(chan Report, 100)
	d = New(new(Table), func(r Report) { report <- r })
	d.Use(r)
	plain, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := d.Listen(plain)
	done := make(chan struct{})
	t.Cleanup(func() { l.Close(); <-done })
	go func() {
		defer close(done)
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				io.WriteString(c, c.RemoteAddr().String()+"\n")
				io.Copy(c, c)
			}()
		}
	}()
	return plain.Addr().String(), d, report
}

// greet opens a connection, sends text, and returns the client's address as the server sees it, "" if the
// connection was refused.
func greet(t *testing.T, addr, text string) (net.Conn, string) {
	t.Helper()
	c, err := net.Dial("tcp", addr)
	if errors.Is(err, syscall.ECONNRESET) {
		return nil, "" // refused before Dial had finished
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(20 * time.Second))
	io.WriteString(c, text) // it may be refused already
	var line []byte
	for b := make([]byte, 1); ; line = append(line, b...) {
		if _, err := c.Read(b); err != nil || b[0] == '\n' {
			return c, string(line)
		}
	}
}

var loopback = netset.New([]netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")})

func TestConnectionsOfAnAddressAreBounded(t *testing.T) {
	addr, d, told := serve(t, Rules{PerAddress: 2, Loopback: true})
	first, _ := greet(t, addr, "")
	greet(t, addr, "")
	if _, name := greet(t, addr, ""); name != "" {
		t.Errorf("a third connection is admitted: %s", name)
	}
	if r := <-told; r.Reason != TooManyFromAddress || r.Limit != 2 || r.Count != 1 || !r.Client.IsLoopback() {
		t.Errorf("reported %+v", r)
	}
	if n := d.Refused()["per_address"]; n != 1 {
		t.Errorf("refused %d", n)
	}
	for d.Open() != 2 { // the refused connection still counts for a moment
		time.Sleep(time.Millisecond)
	}
	first.Close()
	for d.Open() != 1 { // the server has not noticed the end yet
		time.Sleep(time.Millisecond)
	}
	if _, name := greet(t, addr, ""); name == "" {
		t.Error("a connection that ended still counts")
	}
}

func TestTheMachineItselfIsBoundedOnlyWhereThatIsAsked(t *testing.T) {
	addr, _, _ := serve(t, Rules{PerAddress: 1})
	greet(t, addr, "")
	if _, name := greet(t, addr, ""); name == "" {
		t.Error("a second loopback connection is refused")
	}
}

func TestConnectionsOfAListenerAreBounded(t *testing.T) {
	addr, d, _ := serve(t, Rules{Max: 1, Trusted: loopback})
	greet(t, addr, "")
	if _, name := greet(t, addr, ""); name != "" || d.Refused()["max"] != 1 {
		t.Errorf("%q, %v", name, d.Refused())
	}
}

func TestALoadBalancersConnectionsCountByTheirHeader(t *testing.T) {
	addr, d, told := serve(t, Rules{PerAddress: 1, Trusted: loopback, ProxyProtocol: true})
	c, name := greet(t, addr, "PROXY TCP4 203.0.113.7 10.0.0.1 1024 80\r\nhello")
	if name != "203.0.113.7:1024" {
		t.Errorf("the client is %q", name)
	}
	rest := make([]byte, 5)
	if _, err := io.ReadFull(c, rest); err != nil || string(rest) != "hello" {
		t.Errorf("%q, %v", rest, err)
	}
	if _, name := greet(t, addr, binaryHeader(0x21, 0x11, ends4)); strings.Contains(name, "203") {
		t.Errorf("another connection of the same client is admitted: %q", name)
	}
	if r := <-told; r.Reason != TooManyFromAddress || r.Client != netip.MustParseAddr("203.0.113.7") {
		t.Errorf("reported %+v", r)
	}
	for range 3 {
		if _, name := greet(t, addr, "PROXY UNKNOWN\r\n"); !strings.HasPrefix(name, "127.0.0.1:") {
			t.Errorf("the balancer's own connection is %q", name)
		}
	}
	if _, _ = greet(t, addr, "GET / HTTP/1.1\r\n"); d.Refused()["proxy_header"] != 1 {
		t.Errorf("refused %v", d.Refused())
	}
}

// One subscriber has a /64.
func TestAddressesOfIPv6CountByTheirNetwork(t *testing.T) {
	addr, d, _ := serve(t, Rules{PerAddress: 1, Trusted: loopback, ProxyProtocol: true})
	greet(t, addr, "PROXY TCP6 2001:db8::7 2001:db8::1 1024 80\r\n")
	greet(t, addr, "PROXY TCP6 2001:db8::8 2001:db8::1 1024 80\r\n")
	greet(t, addr, "PROXY TCP6 2001:db8:0:1::8 2001:db8::1 1024 80\r\n")
	if got := d.Refused()["per_address"]; got != 1 {
		t.Errorf("refused %d", got)
	}
}
