package proxy

import (
	"net/http"

	"sluice/proxy/reject"
	"sluice/proxy/response"
	"sluice/proxy/router"
)

// serveHealthCheck answers /healthz and /readyz on the file's listeners, for load balancers that cannot reach the admin
// listener. Banned clients reach it too, so only the admin listener gives reasons.
func (req *request) serveHealthCheck() *reject.Rejection {
	var ok bool
	switch req.head.Path {
	case "*": // OPTIONS * asks about the server as a whole (RFC 9110 §9.3.7); there is nothing to report
		req.discountHandshake()
		req.sendHead(http.StatusNoContent, response.FromEndpoint)
		return responded
	case "/healthz":
		ok = true
	case "/readyz":
		ok, _ = req.gateway.deps.Health.Ready()
	default:
		return nil
	}
	if req.listener.gateway != nil {
		return nil // on a Gateway, every path belongs to the routes
	}
	r := req.head.HTTP
	found := req.snapshot.router.Match(r.Host, req.head.Path, r.Method, r.Header, &req.match) == router.Found
	if found && req.snapshot.routes[req.match.Candidates()[0]].path == req.head.Path {
		return nil // a route names exactly this path, so the service answers it
	}
	req.discountHandshake()
	req.record.Route = req.head.Path
	if ok {
		req.sendText(http.StatusOK, "application/json", statusOK)
	} else {
		req.sendText(http.StatusServiceUnavailable, "application/json", statusNotReady)
	}
	return responded
}

var statusOK, statusNotReady = []byte(`{"status":"ok"}` + "\n"), []byte(`{"status":"not ready"}` + "\n")
