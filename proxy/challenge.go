package proxy

import (
	"net/http"
	"strings"
)

// challengePath is where an ACME CA asks for a response (RFC 8555 §8.3).
const challengePath = "/.well-known/acme-challenge/"

// serveChallenge answers an ACME CA that checks whether a domain leads here. Other requests for such paths go
// on to the routes, because a service may obtain certificates, too. It also responds over TLS, because a CDN may
// redirect there.
func (g *Gateway) serveChallenge(req *request) *refusal {
	token, ok := strings.CutPrefix(req.path, challengePath)
	if !ok || g.deps.Challenge == nil || req.r.Method != http.MethodGet {
		return nil
	}
	proof, ok := g.deps.Challenge(token)
	if !ok {
		return nil
	}
	req.record.Route = challengePath + "*"
	req.respondWithText(http.StatusOK, "application/octet-stream", []byte(proof))
	return responded
}
