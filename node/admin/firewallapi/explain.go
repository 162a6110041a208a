package firewallapi

import (
	"context"
	"strings"
	"time"

	"sluice/internal/timetext"
	"sluice/node/admin/api"
	"sluice/telemetry"
	"sluice/telemetry/trace"
)

// Replayer inspects a rejected request again. It returns nil if no node has the request. at is as for [logapi.Explain].
type Replayer func(ctx context.Context, requestID string, at time.Time) *Replay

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
	at, err := requestTime(c)
	if err != nil {
		return nil, nil, err
	}
	x, missing, err := g.Explain(c.R.Context(), id, at)
	switch {
	case err != nil || x != nil:
		return x, missing, err
	case len(missing) > 0:
		return nil, nil, api.Absent(strings.Join(missing, ", ") + " did not respond, and may have the request " + id +
			". The other nodes do not have it.")
	}
	return nil, nil, api.Absent("No node has the request " + id + " in memory or in its access log.")
}

// requestTime returns the time that selects one of several requests with the same id, or zero.
func requestTime(c *api.Call) (time.Time, error) {
	if c.Query("time") == "" {
		return time.Time{}, nil
	}
	at, err := timetext.Parse(c.Query("time"))
	if err != nil {
		return at, api.BadParameter("time", err.Error())
	}
	return at, nil
}
