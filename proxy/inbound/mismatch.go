package inbound

import (
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sluice/telemetry"
)

// findProxyMismatch returns how the forwarding headers contradict the listener's settings, and the client that they
// name.
func (h *Head) findProxyMismatch(trust *Trust) (telemetry.ProxyMismatch, netip.Addr) {
	switch o := &h.Origin; {
	case !o.Trusted:
		if _, client, ok := h.clientInHeaders(usualAddressHeaders); ok {
			return telemetry.ProxyMismatch{Kind: telemetry.UndeclaredProxy}, client
		}
	case o.beyond.IsValid():
		// A private address before a public one is a colleague behind the proxy of an office.
		if !o.beyond.IsPrivate() && !o.beyond.IsLoopback() && o.beyond != o.Client {
			return telemetry.ProxyMismatch{Kind: telemetry.FurtherHop}, o.beyond
		}
	case o.Client == o.Peer && !trust.proxyProtocol:
		name, client, ok := h.clientInHeaders(addressHeaders)
		if !ok {
			return telemetry.ProxyMismatch{Kind: telemetry.NoAddress}, netip.Addr{}
		}
		if client != o.Peer {
			return telemetry.ProxyMismatch{Kind: telemetry.UnreadAddress, Header: name}, client
		}
	}
	return telemetry.ProxyMismatch{}, netip.Addr{}
}

// usualAddressHeaders are those that are looked for in the requests of everybody.
var usualAddressHeaders = proxyHeaders("X-Real-IP")

// clientInHeaders returns the client that a peer names in X-Forwarded-For, Forwarded or one of others, and in which.
func (h *Head) clientInHeaders(others []proxyHeader) (header string, client netip.Addr, ok bool) {
	if list := h.Field("X-Forwarded-For"); len(list) > 0 {
		client, ok = parseHop(lastElement(list))
		return "X-Forwarded-For", client, ok
	}
	if list := h.Field("Forwarded"); len(list) > 0 {
		hop, _ := parseForwarded(lastElement(list))
		client, ok = parseHop(hop.node)
		return "Forwarded", client, ok
	}
	for _, p := range others {
		if client, ok = p.address(h.Field(p.key)); ok {
			return p.name, client, true
		}
	}
	return "", client, false
}

// MismatchDetector tells operators when the proxy in front of a listener does not match its settings, or is not
// declared at all. All clients behind such a proxy share its address, and so one anonymous quota and every ban,
// although each single request looks normal.
//
// One request proves nothing, because clients choose their headers. A proxy names several clients, and shows the same
// mismatch in request after request.
type MismatchDetector struct {
	inRow atomic.Int64 // requests with the same mismatch; others only read it, unless they end a series

	mu        sync.Mutex // guards the following; a request that cannot lock it at once is not counted
	mismatch  telemetry.ProxyMismatch
	clients   map[netip.Addr][]netip.Addr // different ones that each untrusted peer has named, or the series (zero key)
	advice    string                      // for the last series that was long enough
	confirmed time.Time                   // when that series last grew
	warnings  telemetry.Throttle          // about untrusted peers
}

const (
	clientsOfAProxy = 3               // different ones, after which a peer counts as a proxy
	maxPeers        = 1024            // that are remembered; then all are forgotten
	mismatchLasts   = 5 * time.Minute // how long the status has a mismatch after its last request
)

// mismatchProof has how many requests in a row, for how many different clients, show each kind of mismatch.
var mismatchProof = [...]struct{ requests, clients int }{
	telemetry.UndeclaredProxy: {20, clientsOfAProxy},
	telemetry.UnreadAddress:   {3, clientsOfAProxy},
	telemetry.NoAddress:       {100, 0}, // a program in a trusted network looks the same
	telemetry.FurtherHop:      {20, clientsOfAProxy},
	telemetry.UnreadScheme:    {5, 0},
}

// Observe counts a request with the mismatch m, which may be none. listener is the address for the log.
func (d *MismatchDetector) Observe(h *Head, m telemetry.ProxyMismatch, listener string, log *slog.Logger) {
	if m.Kind == 0 {
		if d.inRow.Load() != 0 {
			d.inRow.Store(0)
		}
		return
	}
	if !d.mu.TryLock() {
		return
	}
	defer d.mu.Unlock()

	if m != d.mismatch || d.inRow.Load() == 0 {
		d.mismatch = m
		d.inRow.Store(0)
		delete(d.clients, netip.Addr{})
	}
	inRow := d.inRow.Add(1)
	var clients int
	if m.Kind == telemetry.UndeclaredProxy {
		clients = d.countClientOfUntrusted(h, listener, log)
	} else {
		clients, _ = d.countClient(netip.Addr{}, h.namedClient)
	}
	if proof := mismatchProof[m.Kind]; inRow < int64(proof.requests) || clients < proof.clients {
		return
	}
	if h.Start.Sub(d.confirmed) >= mismatchLasts {
		d.advice = m.Advice(h.Origin.Client)
		if m.Kind != telemetry.UndeclaredProxy { // logged already
			log.Warn("the proxy in front does not fit the listener's settings",
				telemetry.KeyListener, listener, telemetry.KeyError, d.advice)
		}
	}
	d.confirmed = h.Start
}

// countClient returns how many different clients a peer has named, up to clientsOfAProxy, and whether this one has
// raised the number. The caller holds mu.
func (d *MismatchDetector) countClient(peer, client netip.Addr) (n int, added bool) {
	named, known := d.clients[peer]
	if len(named) == clientsOfAProxy || slices.Contains(named, client) {
		return len(named), false
	}
	if d.clients == nil || (!known && len(d.clients) >= maxPeers) {
		d.clients = make(map[netip.Addr][]netip.Addr)
	}
	d.clients[peer] = append(named, client)
	return len(named) + 1, true
}

// countClientOfUntrusted is countClient for a peer that is not trusted. It warns as soon as that has named enough
// clients, because its requests may come among other traffic and never form a series. The proxy of an office does not
// count: it names private addresses from a public one.
func (d *MismatchDetector) countClientOfUntrusted(h *Head, listener string, log *slog.Logger) int {
	peer, client := h.Origin.Peer, h.namedClient
	isOffice := client.IsPrivate() && !peer.IsPrivate() && !peer.IsLoopback()
	if client == peer || isOffice {
		return 0
	}
	n, added := d.countClient(peer, client)
	if !added || n < clientsOfAProxy {
		return n
	}
	if _, ok := d.warnings.Allow(); !ok {
		d.clients[peer] = d.clients[peer][:n-1] // its next client gives another chance
		return n
	}
	log.Warn("several clients come through one address, and share its quota and its bans: "+
		"if it is your load balancer, name it in listeners[].trusted_proxies",
		telemetry.KeyListener, listener, telemetry.KeyAddress, peer.String())
	return n
}

// Trouble returns the advice for a mismatch that was confirmed lately, or "".
func (d *MismatchDetector) Trouble(now time.Time) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	if now.Sub(d.confirmed) >= mismatchLasts {
		return ""
	}
	return d.advice
}
