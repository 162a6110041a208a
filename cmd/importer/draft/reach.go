package draft

import (
	"net"
	"net/netip"
	"slices"
	"strings"

	"sluice/conf"
)

// Reach says from how far away clients can connect to a listener. Greater values may reach further.
type Reach int

// The reaches of a listener's host.
const (
	Loopback Reach = iota
	Private        // also link-local addresses and the shared address space
	Unknown        // a name, which may stand for any address
	Public         // also all addresses of the machine
)

// sharedSpace is that of RFC 6598, which carriers and VPNs such as Tailscale use.
var sharedSpace = netip.MustParsePrefix("100.64.0.0/10")

// ReachOf returns the reach of the host in a listener's address. It resolves no names, because the import may run on
// another machine than the gateway.
func ReachOf(host string) Reach {
	ip, err := netip.ParseAddr(host)
	ip = ip.Unmap()
	switch {
	case host == "":
		return Public
	case ip.IsLoopback(), strings.EqualFold(host, "localhost"):
		return Loopback
	case err != nil:
		return Unknown
	case ip.IsPrivate(), ip.IsLinkLocalUnicast(), sharedSpace.Contains(ip):
		return Private
	}
	return Public
}

// Exposes reports whether one of the listeners may reach further than all on which the source had a route. Both lists
// have the hosts of addresses. Two private ones may be in different networks, and NAT may publish one of them.
func Exposes(listeners, source []string) bool {
	return slices.ContainsFunc(listeners, func(listener string) bool {
		covers := func(host string) bool { return ReachOf(host) == Public || strings.EqualFold(host, listener) }
		return ReachOf(listener) != Loopback && !slices.ContainsFunc(source, covers)
	})
}

// Exposed is the reason for closing a route that a listener [Exposes].
const Exposed = "this may be internal, and sluice serves its routes on every listener"

// PublicFirst moves each internal route to the end that would take all requests of a public one. In the source, the
// two were on different listeners. It takes and returns routes of which the first match wins.
func PublicFirst(routes []*Route, internal func(*Route) bool) []*Route {
	var first, last []*Route
	list := listOf(routes)
	for i, e := range routes {
		hidden := func(later *Route) bool { return !internal(later) && shadows(e, later) }
		if internal(e) && slices.ContainsFunc(list.after(&e.Value, i), hidden) {
			last = append(last, e)
		} else {
			first = append(first, e)
		}
	}
	return append(first, last...)
}

// keepLocal adds a listener on loopback if all others are comments and none of them is known to be public. A file
// without listeners would be served on all addresses.
func (d *Draft) keepLocal() {
	const heading = "only for this machine, until a listener above is complete"
	if len(d.Listeners) == 0 {
		return
	}
	for _, l := range d.Listeners {
		host, _, err := net.SplitHostPort(l.Value.Address)
		public := err == nil && ReachOf(host) == Public && !l.Vague && l.Value.Redirect == ""
		if !l.Off || public || l.Heading == heading {
			return
		}
	}
	d.Listeners = append(d.Listeners, &Element[conf.Listener]{
		Heading: heading,
		Value:   conf.Listener{Address: "127.0.0.1:8080"},
	})
}
