package admin

import (
	"bytes"
	"net/http"
	"slices"

	"sluice/telemetry"
)

// readyz responds with 200 in spite of the reasons that ?exclude=NAME names, as the API server of Kubernetes does. The
// probe of a pod excludes "draining", because kube-proxy drops connections to a pod that stops and is not ready.
func (s *Server) readyz(c *call) error {
	excluded := c.r.URL.Query()["exclude"]
	status, body := s.deps.Health.Readyz()
	_, reasons := s.deps.Health.Ready()
	if !slices.ContainsFunc(reasons, func(r telemetry.Reason) bool { return !slices.Contains(excluded, r.Name) }) {
		status = http.StatusOK
	}
	return c.send(status, "application/json", body)
}

func (s *Server) healthz(c *call) error {
	status, body := s.deps.Health.Healthz()
	return c.send(status, "application/json", body)
}

func (s *Server) metrics(c *call) error {
	var text bytes.Buffer
	if _, err := s.deps.Metrics.WriteTo(&text); err != nil {
		return err
	}
	return c.text(telemetry.MetricsContentType, text.Bytes())
}
