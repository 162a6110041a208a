package proxy

import (
	"cmp"
	"time"

	"sluice/conf"
	"sluice/internal/netset"
	"sluice/proxy/wire/connlimit"
	"sluice/telemetry"
	"sluice/waf/event"
)

// defaultPerAddress is the default limit of connections from one address to a listener. An office behind one
// address has fewer, and other clients still find room.
const defaultPerAddress = 4096

// connRules returns the connection limits of a listener of doc. Listeners without a configured maximum share three
// quarters of the process's descriptors. All connections also count in [resources.Sockets].
//
// The file's listeners get even shares, so that a flood on one leaves the others theirs. Any namespace can open ports
// of Gateways, so these get no fixed share: the namespaces and the file draw on one pool.
func (l *Listeners) connRules(c *conf.Listener, doc *conf.Document, descriptors int) connlimit.Rules {
	rules := connlimit.Rules{
		Max: c.Connections.Max, Budgeted: true,
		PerAddress: cmp.Or(c.Connections.PerAddress, defaultPerAddress), Loopback: c.Connections.PerAddress > 0,
		Trusted: netset.New(conf.NetPrefixes(c.TrustedProxies)), ProxyProtocol: c.ProxyProtocol,
	}
	shared := descriptors / 4 * 3
	if c.Gateway != nil {
		rules.Share = l.conns.Share(c.Gateway.Namespace, shared)
		return rules
	}
	if rules.Max > 0 {
		return rules
	}
	ofFile := 0
	for i := range doc.Listeners {
		if doc.Listeners[i].Gateway == nil {
			ofFile++
		}
	}
	rules.Max = shared / ofFile
	if doc.Kubernetes != nil {
		rules.Share = l.conns.Share("", shared)
	}
	return rules
}

// newConnLimiter makes the connection limiter of a listener, which logs the connections that it refuses.
func (l *Listeners) newConnLimiter(address string) *connlimit.Limiter {
	return connlimit.New(&l.connsByAddress, func(r connlimit.Report) {
		e := &event.Event{
			Time: time.Now(), Client: r.Client, Kind: event.Connection, Action: "refuse", Rule: r.Reason.String(), Count: float64(r.Count), Limit: float64(r.Limit),
		}
		switch r.Reason {
		case connlimit.TooMany:
			e.Reason = "too many connections on listener " + address
		case connlimit.TooManyFromAddress:
			e.Reason = "too many connections from one address on listener " + address
		case connlimit.NoHeader:
			e.Reason = "a trusted proxy sent no PROXY header: " + r.Cause.Error()
		}
		l.gateway.deps.SecurityLog.Write(e)
		l.log.Warn("connections refused", telemetry.KeyListener, address, telemetry.KeyClient, r.Client, telemetry.KeyReason, e.Reason, "count", r.Count)
	})
}

// Collect emits the metrics of connections and their handshakes.
func (l *Listeners) Collect(emit telemetry.Emit) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for address, o := range l.open {
		emit("sluice_connections", float64(o.limiter.Open()), address, "tcp")
		for reason, n := range o.limiter.Refused() {
			emit("sluice_connections_refused_total", float64(n), address, reason)
		}
		if o.conf.TLS != nil {
			o.handshakes.collect(emit, address)
		}
	}
}
