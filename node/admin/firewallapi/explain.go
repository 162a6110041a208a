package firewallapi

import (
	"sluice/node/admin/api"
	"sluice/telemetry"
	"sluice/telemetry/trace"
)

// Explained is the response to GET /api/v1/requests/{id}.
type Explained struct {
	trace.Explanation
	Missing []string `json:"missing"`
}

func (g *Group) explainRequest(c *api.Call) error {
	id := c.Path("id")
	x, missing, err := g.explanationOf(c, id)
	if err != nil {
		return err
	}
	g.addFindings(c, id, x)
	return c.OK(Explained{*x, api.NotNil(missing)})
}

// explanationOf returns the explanation of a request, and the nodes that did not respond.
func (g *Group) explanationOf(c *api.Call, id string) (*trace.Explanation, []string, error) {
	if !telemetry.ValidRequestID(id) {
		return nil, nil, api.NotFound("request", id)
	}
	x, missing, err := g.Explain(c.R.Context(), id)
	if err == nil && x == nil {
		err = api.Absent("No node has the request " + id + " in memory or in its access log.")
	}
	return x, missing, err
}
