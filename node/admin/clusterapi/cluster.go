package clusterapi

import (
	"context"
	"time"

	"sluice/conf"
	"sluice/node/admin/api"
)

// Group has the dependencies of the handlers. They must be safe for concurrent use.
type Group struct {
	Cluster Cluster
	Nodes   func(context.Context) []Node            // every node of the cluster
	TierOf  func(c *api.Call, tenant string) string // the tier that the tenant's credentials name
}

// AddRoutes implements [api.Group].
func (g *Group) AddRoutes(r api.Router) {
	r.Viewer("GET /api/v1/cluster", g.showStatus)
	r.Viewer("GET /api/v1/cluster/dependencies", g.showDependencies)
	r.Viewer("GET /api/v1/cluster/quotas/{tenant}", g.showQuota)
	r.Admin("POST /api/v1/cluster/losses:lift", g.liftLosses)
	r.Viewer("GET /api/v1/cluster/keys", func(c *api.Call) error { return g.gossipKeys(c, KeyChange{}) })
	r.Admin("POST /api/v1/cluster/keys:install", g.installKey)
	r.Admin("POST /api/v1/cluster/keys:use", g.changeKey("use"))
	r.Admin("POST /api/v1/cluster/keys:remove", g.changeKey("remove"))
	r.Viewer("GET /api/v1/cluster/nodes", g.listNodes)
}

// KeyChange is one step in a change of the gossip key. The zero value changes nothing.
type KeyChange struct {
	Action      string      // install, use or remove
	Secret      conf.Secret // for install
	Fingerprint string      // for use and remove
}

// Cluster gives access to the cluster. Its errors are shown to the operator.
type Cluster interface {
	Status() (Status, error)
	// Keys makes the change on every member, and returns the keys of each.
	Keys(ctx context.Context, change KeyChange) ([]GossipKeys, error)
	// Quota returns how a tenant's quota or, if route is given, a route's rate limit is divided among the nodes. tier
	// is the tier that the tenant's credentials name.
	Quota(ctx context.Context, tenant, tier, route string) (QuotaStatus, error)
	// Dependencies returns what the nodes depend on, as seen by all that respond.
	Dependencies(ctx context.Context) Dependencies
	// LiftLosses unblocks quotas on all nodes after a loss of their counters. In strict mode, tokens whose use is no
	// longer known count as used; this call frees them again. It applies to all losses before the returned time.
	LiftLosses() (time.Time, error)
}

// LiftedLosses is the response that reports the result of [Cluster.LiftLosses].
type LiftedLosses struct {
	Before time.Time `json:"before"`
}

func (g *Group) liftLosses(c *api.Call) error {
	c.SetSubject("quota-loss", "")
	before, err := g.Cluster.LiftLosses()
	return okOrConflict(c, LiftedLosses{before}, err)
}

func (g *Group) showStatus(c *api.Call) error {
	status, err := g.Cluster.Status()
	return okOrConflict(c, status, err)
}

func (g *Group) showQuota(c *api.Call) error {
	tenant := c.Path("tenant")
	quota, err := g.Cluster.Quota(c.R.Context(), tenant, g.TierOf(c, tenant), c.Query("route"))
	return okOrConflict(c, quota, err)
}

func (g *Group) showDependencies(c *api.Call) error {
	return c.OK(g.Cluster.Dependencies(c.R.Context()))
}

// gossipKeys makes a change, and responds with the keys of all members.
func (g *Group) gossipKeys(c *api.Call, change KeyChange) error {
	keys, err := g.Cluster.Keys(c.R.Context(), change)
	return okOrConflict(c, keys, err)
}

func (g *Group) installKey(c *api.Call) error {
	var body struct{ Secret conf.Secret }
	c.SetSubject("gossip-key", "")
	if err := c.Decode(&body); err != nil {
		return err
	}
	return g.gossipKeys(c, KeyChange{Action: "install", Secret: body.Secret})
}

func (g *Group) changeKey(action string) api.Handler {
	return api.WithBody(func(c *api.Call, body struct{ Fingerprint string }) error {
		c.SetSubject("gossip-key", body.Fingerprint)
		return g.gossipKeys(c, KeyChange{Action: action, Fingerprint: body.Fingerprint})
	})
}

// okOrConflict responds with value, or with err as 409 Conflict.
func okOrConflict(c *api.Call, value any, err error) error {
	if err != nil {
		return api.Conflict(err.Error())
	}
	return c.OK(value)
}
