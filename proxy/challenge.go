package proxy

import (
	"net/http"
	"strings"

	"sluice/proxy/reject"
)

// challengePath is where an ACME CA asks for a response (RFC 8555 §8.3).
const challengePath = "/.well-known/acme-challenge/"

// serveChallenge answers an ACME CA that checks whether a domain leads here. Other requests for such paths go
// on to the routes, because a service may obtain certificates, too. It also responds over TLS, because a CDN may
// redirect there.
func (req *request) serveChallenge() *reject.Rejection {
	token, ok := strings.CutPrefix(req.head.Path, challengePath)
	if !ok || req.gateway.deps.Challenge == nil || req.head.HTTP.Method != http.MethodGet {
		return nil
	}
	proof, ok := req.gateway.deps.Challenge(token)
	if !ok {
		return nil
	}
	req.record.Route = challengePath + "*"
	req.sendText(http.StatusOK, "application/octet-stream", []byte(proof))
	return responded
}
