package proxy

import (
	"net/http"

	"sluice/proxy/router"
)

// serveHealthCheck answers /healthz and /readyz on the file's listeners, for load balancers that cannot reach the admin
// listener. Only the admin listener gives reasons.
func (g *Gateway) serveHealthCheck(req *request) *refusal {
	var ok bool
	switch req.path {
	case "*": // OPTIONS * asks about the server as a whole (RFC 9110 §9.3.7); there is nothing to say
		req.setResponseHeaders(req.w.Header())
		req.respond(http.StatusNoContent, "endpoint")
		return responded
	case "/healthz":
		ok = true
	case "/readyz":
		ok, _ = g.deps.Health.Ready()
	default:
		return nil
	}
	if req.listener.gateway != nil {
		return nil // on a Gateway, every path belongs to the routes
	}
	if req.snapshot.router.Match(req.r.Host, req.path, req.r.Method, req.r.Header, &req.match) == router.Found &&
		req.snapshot.routes[req.match.Candidates()[0]].path == req.path {
		return nil // a route names exactly this path, so the service answers it
	}
	req.record.Route = req.path
	if ok {
		req.respondWithText(http.StatusOK, "application/json", statusOK)
	} else {
		req.respondWithText(http.StatusServiceUnavailable, "application/json", statusNotReady)
	}
	return responded
}

var statusOK, statusNotReady = []byte(`{"status":"ok"}` + "\n"), []byte(`{"status":"not ready"}` + "\n")

// respondWithText answers a request for an endpoint of the gateway itself.
func (req *request) respondWithText(status int, contentType string, body []byte) {
	h := req.w.Header()
	h["Content-Type"] = []string{contentType}
	h["Cache-Control"] = []string{"no-store"}
	req.setResponseHeaders(h)
	req.respond(status, "endpoint")
	if req.r.Method != http.MethodHead {
		n, _ := req.w.Write(body) // the server notices when a client has gone
		req.bytesOut += int64(n)
	}
}
