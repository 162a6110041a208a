package proxy

import "strings"

// maxPasses is how often a request may pass a gateway before it is taken to be in a loop.
const maxPasses = 10

// markLoop counts this pass in CDN-Loop (RFC 8586), if the request has the fields that an earlier pass has written.
// Others arrive without a field that nobody sent.
func (req *request) markLoop() {
	if req.field("Forwarded") != nil && req.field("X-Real-Ip") != nil && req.field("X-Request-Id") != nil {
		req.setField("Cdn-Loop", string(appendList(nil, req.field("Cdn-Loop")))+"sluice")
	}
}

// hasLooped reports whether a request has passed gateways too often.
func (req *request) hasLooped() bool {
	passes := 0
	for _, line := range req.field("Cdn-Loop") {
		passes += strings.Count(line, "sluice")
	}
	return passes >= maxPasses
}
