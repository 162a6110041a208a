package proxy

import (
	"strings"

	"sluice/internal/prefetch"
	"sluice/proxy/upstream"
	"sluice/wire/h1"
	"sluice/wire/serving"
)

// wire is what the servers of HTTP/1.1 and HTTP/2 offer beyond [http.ResponseWriter], so that messages pass as they
// came. No method blocks. What they return or take belongs to the request.
type wire interface {
	RequestLayout() *h1.Layout
	Relay(head *h1.Response)
	Slot() *serving.Slot
	Prefetch()
}

// prefetch begins to load the request's state into the processor's cache, from which it has gone while it waited.
func (req *request) prefetch() {
	prefetch.Value(req)
	if req.wire != nil {
		req.wire.Prefetch()
	}
}

// relayHead says that the next head for the client is the service's.
func (req *request) relayHead() {
	if req.wire != nil {
		req.wire.Relay(req.in.Head())
	}
}

// findLogin returns the endpoint at which the caller has logged in a connection, or nil. It lets the request use that
// connection, or keep the one that it logs in. A load balancer sends requests of many callers on one connection, so
// address and identity must be the same, too.
func (req *request) findLogin() *upstream.Endpoint {
	if req.wire == nil {
		return nil
	}
	slot, logsIn := req.wire.Slot(), req.out.LogsIn()
	kept := slot.Get()
	if kept == nil && !logsIn {
		return nil
	}
	if kept == nil {
		kept = slot.Fill(new(upstream.Logins))
	}
	logins := kept.(*upstream.Logins)
	caller := strings.Join([]string{req.origin.client.String(), req.tenant, req.record.Subject}, "\n")
	at := logins.Endpoint(req.service.Service, caller)
	if at != nil || logsIn {
		req.out.Logins, req.out.Caller = logins, caller
	}
	return at
}
