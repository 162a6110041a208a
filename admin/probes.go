package admin

import (
	"bytes"
	"net/http"
	"net/http/pprof"
	"slices"

	"sluice/telemetry"
)

// probeRoutes adds the calls for monitoring: health, metrics and profiles.
func (s *Server) probeRoutes() {
	s.public("GET /healthz", health(s.deps.Health.Healthz))
	s.public("GET /readyz", s.readyz)
	s.public("GET /metrics", s.metrics)
	// Profiles can contain data from memory, and they take processor time.
	s.admin("GET /debug/pprof/", plain(pprof.Index))
	s.admin("GET /debug/pprof/profile", plain(pprof.Profile))
	s.admin("GET /debug/pprof/symbol", plain(pprof.Symbol))
	s.admin("GET /debug/pprof/trace", plain(pprof.Trace))
}

// readyz answers 200 in spite of the reasons that ?exclude=NAME names, as the API server of Kubernetes does. The probe
// of a pod excludes "draining", because kube-proxy drops connections to a pod that stops and is not ready.
func (s *Server) readyz(c *call) error {
	excluded := c.r.URL.Query()["exclude"]
	return health(func() (int, []byte) {
		status, body := s.deps.Health.Readyz()
		_, reasons := s.deps.Health.Ready()
		counts := func(r telemetry.Reason) bool { return !slices.Contains(excluded, r.Name) }
		if !slices.ContainsFunc(reasons, counts) {
			status = http.StatusOK
		}
		return status, body
	})(c)
}

func health(render func() (int, []byte)) handler {
	return func(c *call) error {
		status, body := render()
		c.w.Header().Set("Content-Type", "application/json")
		c.w.WriteHeader(status)
		c.send(body)
		return nil
	}
}

func (s *Server) metrics(c *call) error {
	var text bytes.Buffer
	if _, err := s.deps.Metrics.WriteTo(&text); err != nil {
		return err
	}
	return c.text(telemetry.MetricsContentType, text.Bytes())
}
