package proxy

import "sluice/proxy/stream"

// A tunnel may stay open for days, and there may be many. So it leaves the server's goroutine, whose stack the pipeline
// has grown, and keeps nothing of the server's request:
//
//	server's goroutine   pipeline ── openTunnel ── end ─┐
//	tunnel's goroutine                                  └─ serveTunnel ── finish
//
// The registry of streams owns the new goroutine: it ends the tunnel, and waits until the request is recorded.

// openTunnel takes over the connections of client and service after 101 Switching Protocols.
func (req *request) openTunnel() {
	req.setRelayedHeaders()
	req.caller.AcceptSubprotocol(req.response.Header())
	req.endInFlight() // the tunnel may last for hours, and costs the service little
	admission := req.admission()
	req.leaveSnapshot()
	t, rej := req.exchange.OpenTunnel(&req.gateway.streams, admission, req.meterSocket)
	req.tunnel = t
	if rej != nil {
		req.rejoinSnapshot()
		req.reject(rej)
	}
}

// meterSocket returns the meter for a WebSocket, or nil.
func (req *request) meterSocket() stream.Meter {
	if m := req.payment.MeterSocket(); m != nil {
		return m
	}
	return nil
}

// serveTunnel passes bytes until the tunnel ends, and then finishes its request.
func (g *Gateway) serveTunnel(req *request) {
	defer req.tunnel.Close()
	defer g.survivePanic(req.record.RequestID)
	defer g.finish(req)
	if req.capture() == nil { // a capture logs both heads at the end
		req.dropHeads()
	}
	req.endBy(req.exchange.Join(req.tunnel))
}

// dropHeads releases the parsed heads of a tunnel. Its record has all that is needed of them.
func (req *request) dropHeads() {
	req.head.Detach()
	req.body.Detach()
	req.rewrite.Detach()
	req.exchange.In.Detach()
	req.response.HTTP = nil
}

// survivePanic is deferred in a goroutine that no server protects.
func (g *Gateway) survivePanic(requestID string) {
	if cause := recover(); cause != nil {
		g.logPanic(requestID, cause)
	}
}
