package admin

import (
	"sluice/telemetry"
	"sluice/telemetry/trace"
)

// Explained is the response to GET /api/v1/requests/{id}.
type Explained struct {
	trace.Explanation
	Missing []string `json:"missing"`
}

func (s *Server) explainRequest(c *call) error {
	id := c.path("id")
	x, missing, err := s.explanationOf(c, id)
	if err != nil {
		return err
	}
	s.addFindings(c, id, x)
	return c.ok(Explained{*x, NotNil(missing)})
}

// explanationOf returns the explanation of a request, and the nodes that did not respond.
func (s *Server) explanationOf(c *call, id string) (*trace.Explanation, []string, error) {
	if !telemetry.ValidRequestID(id) {
		return nil, nil, notFound("request", id)
	}
	x, missing, err := s.deps.Explain(c.r.Context(), id)
	if err == nil && x == nil {
		err = absent("No node has the request " + id + " in memory or in its access log.")
	}
	return x, missing, err
}
