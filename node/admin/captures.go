package admin

import (
	"time"

	"sluice/conf"
)

// Capture is a rule that logs the redacted payloads of some requests.
type Capture struct {
	Name   string    `json:"name"`
	Route  string    `json:"route,omitempty"`
	Tenant string    `json:"tenant,omitempty"`
	Status string    `json:"status,omitempty"`
	Sample float64   `json:"sample"`
	Until  time.Time `json:"until"`
	Source string    `json:"source"` // file or api
	By     string    `json:"by,omitempty"`
	Reason string    `json:"reason,omitempty"`
}

func (s *Server) listCaptures(c *call) error {
	key := func(r Capture) []string { return []string{r.Name, r.Source} }
	return respondWithPage(c, s.deps.ActiveCaptures(), "name", key)
}

func (s *Server) startCapture(c *call) error {
	body := struct {
		Name, Route, Tenant, Status, For, Reason string
		Sample                                   float64
	}{Sample: 1}
	if err := c.decode(&body); err != nil {
		return err
	}
	until, faults := parseEnd(body.For, nil, conf.MaxCapture)
	s.checkOptionalRoute(&faults, body.Route)
	if len(faults) > 0 {
		return invalid(faults...)
	}
	return s.deps.Captures.start(c, Capture{
		Name: body.Name, Route: body.Route, Tenant: body.Tenant, Status: body.Status, Sample: body.Sample,
		Until: until, Source: "api", By: c.by.Name, Reason: body.Reason,
	}, until)
}

func (s *Server) stopCapture(c *call) error { return s.deps.Captures.end(c, c.path("name")) }
