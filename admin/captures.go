package admin

import (
	"net/http"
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

// Captures gives access to the payload log. All methods are safe for concurrent use.
type Captures interface {
	// Captures returns the active rules.
	Captures() []Capture
	// StartCapture starts a rule on every node, or replaces the one with the same name.
	StartCapture(Capture) error
	// StopCapture ends a rule of StartCapture. It returns false when there is none.
	StopCapture(name string) (bool, error)
}

func (s *Server) listCaptures(c *call) error {
	key := func(r Capture) []string { return []string{r.Name, r.Source} }
	return answerPage(c, s.deps.Captures.Captures(), "name", key)
}

func (s *Server) startCapture(c *call) error {
	body := struct {
		Name, Route, Tenant, Status, For, Reason string
		Sample                                   float64
	}{Sample: 1}
	if err := c.decode(&body); err != nil {
		return err
	}
	c.entry.Reason = body.Reason
	until, faults := parseEnd(body.For, nil, conf.MaxCapture)
	if s.checkOptionalRoute(&faults, body.Route); len(faults) > 0 {
		return invalid(faults...)
	}
	rule := Capture{
		Name: body.Name, Route: body.Route, Tenant: body.Tenant, Status: body.Status, Sample: body.Sample,
		Until: until, Source: "api", By: c.by.Name, Reason: body.Reason,
	}
	if err := s.deps.Captures.StartCapture(rule); err != nil {
		return unavailable(err.Error())
	}
	c.recordChange("capture", rule.Name, nil, rule)
	return c.answer(http.StatusCreated, rule)
}

func (s *Server) stopCapture(c *call) error {
	name := c.path("name")
	was := first(s.deps.Captures.Captures(), func(r Capture) bool { return r.Name == name && r.Source == "api" })
	return c.endTemporary("capture", name, was, s.deps.Captures.StopCapture)
}
