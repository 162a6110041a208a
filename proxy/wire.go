package proxy

import (
	"sluice/wire/h1"
	"sluice/wire/serving"
)

// wire is what the servers of HTTP/1.1 and HTTP/2 offer beyond [http.ResponseWriter], so that messages pass as they
// came. No method blocks. What they return or take belongs to the request.
type wire interface {
	RequestLayout() *h1.Layout
	Relay(head *h1.Response)
	Slot() *serving.Slot
}

// relayHead says that the next head for the client is the service's.
func (req *request) relayHead() {
	if req.wire != nil {
		req.wire.Relay(req.in.Head())
	}
}
