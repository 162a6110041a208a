package logapi

import (
	"fmt"
	"log/slog"
	"slices"
	"time"

	"sluice/cluster/replicated"
	"sluice/conf"
	"sluice/node/admin/api"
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
	api.Revised
}

// NewCaptures returns the set of payload captures, which is kept in the replicated store entries.
func NewCaptures(entries *replicated.Store, log *slog.Logger) api.Temporary[Capture] {
	return api.NewTemporary("capture", entries, log, func(c Capture) string { return c.Name })
}

func (g *Group) listCaptures(c *api.Call) error {
	key := func(r Capture) []string { return []string{r.Name, r.Source} }
	return api.RespondWithPage(c, g.ActiveCaptures(), "name", key)
}

func (g *Group) startCapture(c *api.Call) error {
	body := struct {
		Name, Route, Tenant, Status, For, Reason string
		Sample                                   float64
	}{Sample: 1}
	if err := c.Decode(&body); err != nil {
		return err
	}
	until, faults := api.ParseEnd(body.For, nil, conf.MaxCapture)
	faults.CheckOptionalRoute(g.RouteNames, body.Route)
	if len(faults) > 0 {
		return api.Invalid(faults...)
	}
	c.SetSubject("capture", body.Name)
	was, running := g.Captures.Find(body.Name).(Capture)
	named := func(other Capture) bool { return other.Name == body.Name }
	if c.MustNotExist() && (running || slices.ContainsFunc(g.ActiveCaptures(), named)) {
		return api.Exists(fmt.Sprintf("The capture %q is running already.", body.Name))
	}
	if running {
		c.WarnOfReplacing("the capture "+was.Name, was.By, was.Reason, was.Until)
	}
	return g.Captures.Start(c, Capture{
		Name: body.Name, Route: body.Route, Tenant: body.Tenant, Status: body.Status, Sample: body.Sample,
		Until: until, Source: "api", By: c.By.Name, Reason: body.Reason,
	}, until)
}

func (g *Group) stopCapture(c *api.Call) error {
	c.SetSubject("capture", c.Path("name"))
	if err := g.Captures.CheckSeen(c, c.Path("name")); err != nil {
		return err
	}
	return g.Captures.End(c, c.Path("name"))
}
