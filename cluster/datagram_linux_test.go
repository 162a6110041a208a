package cluster

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"syscall"
	"testing"
	"time"
	"unsafe"
)

func listenUDP(t *testing.T) (*net.UDPConn, netip.AddrPort) {
	t.Helper()
	c, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c, netip.MustParseAddrPort(c.LocalAddr().String())
}

func TestDatagramsArriveWithTheirSender(t *testing.T) {
	sender, senderAddr := listenUDP(t)
	receiver, receiverAddr := listenUDP(t)
	buf := make([]byte, 100)
	for _, text := range []string{"ping", ""} {
		if !trySend(sender, []byte(text), newSockaddr(receiverAddr)) {
			t.Fatalf("%q is not sent", text)
		}
		n, from, err := readDatagram(receiver, buf)
		if err != nil || string(buf[:n]) != text || from != senderAddr {
			t.Errorf("got %q from %v with %v, want %q from %v", buf[:n], from, err, text, senderAddr)
		}
	}
}

func TestDatagramsFailAsThoseOfPackageNet(t *testing.T) {
	c, addr := listenUDP(t)
	buf := make([]byte, 70_000)
	if err := writeDatagram(c, buf, addr); !errors.Is(err, syscall.EMSGSIZE) {
		t.Errorf("too large: %v", err)
	}
	c.SetReadDeadline(time.Unix(1, 0))
	if _, _, err := readDatagram(c, buf); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("after the deadline: %v", err)
	}
	c.Close()
	if _, _, err := readDatagram(c, buf); !errors.Is(err, net.ErrClosed) {
		t.Errorf("read when closed: %v", err)
	}
	if err := writeDatagram(c, nil, addr); !errors.Is(err, net.ErrClosed) {
		t.Errorf("write when closed: %v", err)
	}
}

func TestAnIPv6AddressHasTheLayoutOfTheKernel(t *testing.T) {
	addr := netip.MustParseAddrPort("[fe80::1:2]:257") // the port is the same in both byte orders
	kernel := syscall.RawSockaddrInet6{Family: syscall.AF_INET6, Port: 257, Addr: addr.Addr().As16()}
	asBytes := (*sockaddr)(unsafe.Pointer(&kernel))
	if got := newSockaddr(addr); got != *asBytes {
		t.Errorf("got %x, want %x", got, *asBytes)
	}
	kernel.Scope_id = 3
	if got, want := asBytes.addrPort().String(), "[fe80::1:2%3]:257"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
