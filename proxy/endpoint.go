package proxy

import (
	"encoding/json"
	"io"
	"net/http"

	"sluice/proxy/router"
)

// answerHealthCheck answers /healthz and /readyz on the file's listeners, for load balancers that cannot reach the admin
// listener. Only the admin listener gives reasons.
func (g *Gateway) answerHealthCheck(req *request) *refusal {
	var ok bool
	switch req.path {
	case "*": // OPTIONS * asks about the server as a whole (RFC 9110 §9.3.7); there is nothing to say
		req.setResponseHeaders(req.w.Header())
		req.respond(http.StatusNoContent, "endpoint")
		return answered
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
	g.answerStatus(req, ok)
	return answered
}

// answerStatus answers a health check.
func (g *Gateway) answerStatus(req *request, ok bool) {
	status, text := http.StatusOK, "ok"
	if !ok {
		status, text = http.StatusServiceUnavailable, "not ready"
	}
	body, err := json.Marshal(map[string]string{"status": text})
	if err != nil {
		panic("BUG: " + err.Error())
	}
	req.answerText(status, "application/json", string(body)+"\n")
}

// answerText answers a request for an endpoint of the gateway itself.
func (req *request) answerText(status int, contentType, body string) {
	h := req.w.Header()
	h["Content-Type"] = []string{contentType}
	h["Cache-Control"] = []string{"no-store"}
	req.setResponseHeaders(h)
	req.respond(status, "endpoint")
	if req.r.Method != http.MethodHead {
		n, _ := io.WriteString(req.w, body) // the server notices when a client has gone
		req.bytesOut += int64(n)
	}
}
