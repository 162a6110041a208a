package admin

import (
	"context"
	"time"

	"sluice/conf"
	"sluice/tenant/account"
	"sluice/tenant/store"
)

// KeyChange is one step in a change of the gossip key. The zero value changes nothing.
type KeyChange struct {
	Action      string      // install, use or remove
	Secret      conf.Secret // for install
	Fingerprint string      // for use and remove
}

// Cluster gives access to the cluster. Its errors are shown to the operator.
type Cluster interface {
	Status() (ClusterStatus, error)
	// Keys makes the change on every member, and returns the keys of each.
	Keys(ctx context.Context, change KeyChange) ([]GossipKeys, error)
	// Quota returns who has which part of a tenant's quota or, if route is given, of a route's limit. tier is
	// the tier in the tenant's credentials.
	Quota(ctx context.Context, tenant, tier, route string) (QuotaStatus, error)
	// Usage returns the state of all limits that count the tenant as a whole, its quota first. It never fails:
	// what cannot be read across the cluster is this node's view.
	Usage(ctx context.Context, tenant, tier string) []Usage
	// Credits returns the state of these credits of a tenant. Like Usage, it never fails.
	Credits(ctx context.Context, tenant string, credits []store.Credit) account.Uses
	// Period returns the billing period of a tenant that contains t.
	Period(tenant, tier string, t time.Time) (begins, ends time.Time)
	// Dependencies returns what the nodes depend on, as seen by all that respond.
	Dependencies(ctx context.Context) Dependencies
	// LiftLosses opens the quotas that the strict mode has closed because their counts were lost, on all nodes. It
	// returns the time up to which losses are lifted.
	LiftLosses() (time.Time, error)
}

// LiftedLosses is the response to an operator who lifts losses.
type LiftedLosses struct {
	Before time.Time `json:"before"`
}

func (s *Server) liftLosses(c *call) error {
	c.setSubject("quota-loss", "")
	before, err := s.deps.Cluster.LiftLosses()
	return c.okOrConflict(LiftedLosses{before}, err)
}

func (s *Server) showQuota(c *call) error {
	tenant := c.path("tenant")
	return c.okOrConflict(s.deps.Cluster.Quota(c.r.Context(), tenant, s.tierOf(c, tenant), c.query("route")))
}

func (s *Server) showDependencies(c *call) error {
	return c.ok(s.deps.Cluster.Dependencies(c.r.Context()))
}

// gossipKeys makes a change, and responds with the keys of all members.
func (c *call) gossipKeys(change KeyChange) error {
	return c.okOrConflict(c.s.deps.Cluster.Keys(c.r.Context(), change))
}

func (s *Server) installKey(c *call) error {
	var body struct{ Secret conf.Secret }
	c.setSubject("gossip-key", "")
	if err := c.decode(&body); err != nil {
		return err
	}
	return c.gossipKeys(KeyChange{Action: "install", Secret: body.Secret})
}

func (s *Server) changeKey(action string) handler {
	return withBody(func(c *call, body struct{ Fingerprint string }) error {
		c.setSubject("gossip-key", body.Fingerprint)
		return c.gossipKeys(KeyChange{Action: action, Fingerprint: body.Fingerprint})
	})
}

// okOrConflict responds with value, or with err as a conflict.
func (c *call) okOrConflict(value any, err error) error {
	if err != nil {
		return conflict(err.Error())
	}
	return c.ok(value)
}
