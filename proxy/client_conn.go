package proxy

import (
	"strings"

	"sluice/proxy/upstream"
)

// clientConn is what the gateway keeps for as long as a client's connection lasts. Only Logins changes.
type clientConn struct {
	upstream.Logins

	origin    clientOrigin    // of the first request, which the others nearly always share
	forwarded forwardedValues // for origin; empty if they depend on more
}

// findOrigin sets the origin of the request, and its connection.
func (req *request) findOrigin() {
	if req.wire != nil {
		req.conn, _ = req.wire.Slot().Get().(*clientConn)
	}
	if req.conn != nil {
		req.origin = resolveOrigin(req.r, req.conn.origin.peer, &req.listener.proxies)
		return
	}
	req.origin = resolveOrigin(req.r, parsePeer(req.r.RemoteAddr), &req.listener.proxies)
	if req.wire == nil {
		return
	}
	c := &clientConn{origin: req.origin}
	c.origin.host = strings.Clone(c.origin.host) // else it keeps the whole head
	if !c.origin.inForwardedFor {
		c.forwarded = req.composeForwarded()
	}
	req.conn = req.wire.Slot().Fill(c).(*clientConn)
}

// forwarded returns the values of the forwarding fields.
func (req *request) forwarded() forwardedValues {
	if c := req.conn; c != nil && !c.origin.inForwardedFor && c.origin == req.origin {
		return c.forwarded
	}
	return req.composeForwarded()
}

// findLogin returns the endpoint at which the caller has logged in a connection, or nil. It lets the request use that
// connection, or keep the one that it logs in. A load balancer sends requests of many callers on one connection, so
// address and identity must be the same, too.
func (req *request) findLogin() *upstream.Endpoint {
	if req.conn == nil {
		return nil
	}
	logins, logsIn := &req.conn.Logins, req.out.LogsIn()
	if !logsIn && !logins.Used() {
		return nil
	}
	caller := strings.Join([]string{req.origin.client.String(), req.tenant, req.record.Subject}, "\n")
	at := logins.Endpoint(req.service.Service, caller)
	if at != nil || logsIn {
		req.out.Logins, req.out.Caller = logins, caller
	}
	return at
}
