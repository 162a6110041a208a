package proxy

import (
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sluice/telemetry"
)

// findMisfit returns how the headers of a request differ from what its listener expects of a proxy, and the client
// that they name.
func (req *request) findMisfit(trust *proxyTrust) (telemetry.ProxyMismatch, netip.Addr) {
	switch o := &req.origin; {
	case !o.trusted:
		if _, client, ok := req.clientInHeaders(usualAddressHeaders); ok {
			return telemetry.ProxyMismatch{Kind: telemetry.UndeclaredProxy}, client
		}
	case o.beyond.IsValid():
		// A private address before a public one is a colleague behind the proxy of an office.
		if !o.beyond.IsPrivate() && !o.beyond.IsLoopback() && o.beyond != o.client {
			return telemetry.ProxyMismatch{Kind: telemetry.FurtherHop}, o.beyond
		}
	case o.client == o.peer && !trust.proxyProtocol:
		name, client, ok := req.clientInHeaders(addressHeaders)
		if !ok {
			return telemetry.ProxyMismatch{Kind: telemetry.NoAddress}, netip.Addr{}
		}
		if client != o.peer {
			return telemetry.ProxyMismatch{Kind: telemetry.UnreadAddress, Header: name}, client
		}
	}
	return telemetry.ProxyMismatch{}, netip.Addr{}
}

// usualAddressHeaders are those that are looked for in the requests of everybody.
var usualAddressHeaders = proxyHeaders("X-Real-IP")

// clientInHeaders returns the client that a peer names in X-Forwarded-For, Forwarded or one of others, and in which.
func (req *request) clientInHeaders(others []proxyHeader) (header string, client netip.Addr, ok bool) {
	if list := req.field("X-Forwarded-For"); len(list) > 0 {
		client, ok = parseHop(lastElement(list))
		return "X-Forwarded-For", client, ok
	}
	if list := req.field("Forwarded"); len(list) > 0 {
		hop, _ := parseForwarded(lastElement(list))
		client, ok = parseHop(hop.node)
		return "Forwarded", client, ok
	}
	for _, p := range others {
		if client, ok = p.address(req.field(p.key)); ok {
			return p.name, client, true
		}
	}
	return "", client, false
}

// misfitWatch tells operators when the proxy in front of a listener does not fit its settings. One request proves
// nothing, because clients choose their headers. A proxy shows the same misfit in request after request.
type misfitWatch struct {
	inRow atomic.Int64 // requests that fit only read it, unless they end a series

	mu        sync.Mutex // guards the following; a request that cannot lock it at once is not counted
	misfit    telemetry.ProxyMismatch
	clients   []netip.Addr // different ones that the series has named
	advice    string       // for the last series that was long enough
	confirmed time.Time    // when that series last grew
}

// misfitLasts is how long the status has a misfit after its last request.
const misfitLasts = 5 * time.Minute

// misfitProof has how many requests in a row, for how many different clients, show each kind of misfit.
var misfitProof = [...]struct{ requests, clients int }{
	telemetry.UndeclaredProxy: {20, clientsOfAProxy},
	telemetry.UnreadAddress:   {3, clientsOfAProxy},
	telemetry.NoAddress:       {100, 0}, // a program in a trusted network looks the same
	telemetry.FurtherHop:      {20, clientsOfAProxy},
	telemetry.UnreadScheme:    {5, 0},
}

// observe counts a request that has ended. Health checks do not count, because a proxy sends them for nobody.
func (w *misfitWatch) observe(req *request, log *slog.Logger) {
	m := req.record.ProxyMismatch
	switch {
	case req.record.Origin == "endpoint":
		return
	case m.Kind == 0:
		if w.inRow.Load() != 0 {
			w.inRow.Store(0)
		}
		return
	case !w.mu.TryLock():
		return
	}
	defer w.mu.Unlock()
	if m != w.misfit || w.inRow.Load() == 0 {
		w.misfit, w.clients = m, w.clients[:0]
		w.inRow.Store(0)
	}
	proof := misfitProof[m.Kind]
	if len(w.clients) < proof.clients && !slices.Contains(w.clients, req.namedClient) {
		w.clients = append(w.clients, req.namedClient)
	}
	if w.inRow.Add(1) < int64(proof.requests) || len(w.clients) < proof.clients {
		return
	}
	if req.start.Sub(w.confirmed) >= misfitLasts {
		w.advice = m.Advice(req.origin.client)
		if m.Kind != telemetry.UndeclaredProxy { // undeclaredProxies logs those, also among other traffic
			log.Warn("the proxy in front does not fit the listener's settings",
				telemetry.KeyListener, req.handler.address, telemetry.KeyError, w.advice)
		}
	}
	w.confirmed = req.start
}

// ProxyTrouble returns how the proxies in front of the listeners have lately differed from their settings, or nil.
func (g *Gateway) ProxyTrouble(now time.Time) error {
	snap := g.current.Load()
	if snap == nil {
		return nil
	}
	var all []string
	for i := range snap.doc.Listeners {
		address := snap.doc.Listeners[i].Address
		w := &snap.listeners[address].misfits
		w.mu.Lock()
		if now.Sub(w.confirmed) < misfitLasts {
			all = append(all, fmt.Sprintf("at %s, %s", address, w.advice))
		}
		w.mu.Unlock()
	}
	if all == nil {
		return nil
	}
	return errors.New(strings.Join(all, "; "))
}
