package acmedns

import (
	"net/netip"
	"testing"
)

func TestCustomersCannotPointTheProbeAtInternalAddresses(t *testing.T) {
	for _, c := range []struct {
		gateway, proxy string
		want           bool
	}{
		{"192.0.2.1", "198.51.100.1", true}, {"192.0.2.1", "2001:db8::1", true}, {"10.0.0.1", "198.51.100.1", true},
		{"10.0.0.1", "10.0.0.2", true}, {"127.0.0.2", "127.0.0.3", true},
		{"192.0.2.1", "10.0.0.2", false}, {"192.0.2.1", "127.0.0.1", false}, {"192.0.2.1", "::ffff:127.0.0.1", false},
		{"192.0.2.1", "0.0.0.0", false}, {"10.0.0.1", "169.254.0.1", false}, {"10.0.0.1", "100.64.0.1", false},
		{"10.0.0.1", "::1", false}, {"127.0.0.2", "198.51.100.1", false},
	} {
		g := Gateway{Addresses: []netip.Addr{netip.MustParseAddr(c.gateway)}}
		if got := g.mayBeBehind(netip.MustParseAddr(c.proxy)); got != c.want {
			t.Errorf("a gateway at %s asks %s: %v, want %v", c.gateway, c.proxy, got, c.want)
		}
	}
}
