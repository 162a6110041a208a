package admin

import (
	"cmp"
	"fmt"
	"time"

	"sluice/conf"
	"sluice/store"
)

// maxRaise is how long a raise can last. For a longer time, set the limit itself.
const maxRaise = 90 * 24 * time.Hour

// raiseBody is the body of a call that raises a limit.
type raiseBody struct {
	Limit              store.Limit
	Route, For, Reason string
	Until              *time.Time
}

// raise returns the raise that the body asks for. What its limit leaves out is taken from usual: 200 requests an
// hour would be no raise of 100 a minute.
func (s *Server) raise(b *raiseBody, usual *store.Limit) (*store.Raise, error) {
	l := b.Limit
	if l.Per == 0 || l.Per == usual.Per {
		l.Per = usual.Per
		l.TimeZone = cmp.Or(l.TimeZone, usual.TimeZone)
		l.Window = cmp.Or(l.Window, usual.Window)
	}
	l.Burst = cmp.Or(l.Burst, usual.Burst)
	l.Concurrent = cmp.Or(l.Concurrent, usual.Concurrent)
	until, faults := parseEnd(b.For, b.Until, maxRaise)
	switch {
	case b.Route != "":
		s.checkRouteLimit(&faults, "#/limit", b.Route, l)
	case l.Budget != 0:
		faults.member("#/limit/budget", "A quota counts requests. Name the route whose budget is raised, or add a credit.")
	default:
		s.checkLimit(&faults, "#/limit", &l)
	}
	if len(faults) > 0 {
		return nil, invalid(faults...)
	}
	return &store.Raise{Limit: l, Until: until, Reason: b.Reason}, nil
}

// neverBelow gives a raise the size and the window of the limit that it replaces, if it would admit less in the long
// run. The call does not fail, because scripts raise tenants without knowing their tiers.
func (c *call) neverBelow(r *store.Raise, usual store.Limit) {
	size := func(l store.Limit) float64 { return cmp.Or(l.Budget, float64(l.Requests)) }
	window := func(l store.Limit) conf.Period { return cmp.Or(l.Per, conf.Period(time.Hour)) }
	l := &r.Limit
	if size(*l)*window(usual).Std().Seconds() >= size(usual)*window(*l).Std().Seconds() {
		return
	}
	c.warn(fmt.Sprintf("A raise never lowers a limit: it stays at %v per %v, and does not become %v per %v.",
		conf.Amount(size(usual)), window(usual), conf.Amount(size(*l)), window(*l)))
	usual.Burst = l.Burst
	usual.Concurrent = l.Concurrent
	*l = copyOf(usual)
}

func (s *Server) raiseTenant(c *call, id string) error {
	var body raiseBody
	if err := c.decode(&body); err != nil {
		return err
	}
	return c.updateTenant(id, func(t *store.Tenant) error {
		if body.Route == "" {
			return c.raiseQuota(id, t, &body)
		}
		usual := s.limitOnRoute(t, body.Route)
		if usual == nil {
			var faults faultList
			s.checkRoute(&faults, "#/route", body.Route, false)
			const unlimited = "This route has no limit of its own; raise the tenant's quota instead."
			return cmp.Or[error](faults.err(), badMember("#/route", unlimited))
		}
		raise, err := s.raise(&body, usual)
		if err != nil {
			return err
		}
		tier, _, err := c.tierLimits(id, t)
		if err != nil {
			return err
		}
		c.neverBelow(raise, s.routeLimitOf(t, body.Route, tier))
		t.SetRouteRaise(body.Route, *raise)
		return nil
	})
}

// raiseQuota sets the raise of a tenant's quota. It has the window of the quota unless the body names another.
func (c *call) raiseQuota(id string, t *store.Tenant, body *raiseBody) error {
	_, limits, err := c.tierLimits(id, t)
	if err != nil {
		return err
	}
	replaced := replacedBy(limits, body.Limit.Per)
	ofTier := LimitOf(replaced.Limit)
	ofTier.Requests = cmp.Or(t.Limits[replaced.Name].Requests, ofTier.Requests)
	usual := copyOf(*cmp.Or(t.Limit, &ofTier))
	t.Raise, err = c.s.raise(body, &store.Limit{Per: usual.Per, TimeZone: usual.TimeZone, Window: usual.Window})
	if err != nil {
		return err
	}
	if body.Limit.Per != 0 && replacedBy(limits, usual.Per) != replaced { // its own quota replaces another limit
		usual = ofTier
	}
	c.neverBelow(t.Raise, usual)
	return nil
}

// limitOnRoute returns the limit that a tenant has on a route without a raise, or nil.
func (s *Server) limitOnRoute(t *store.Tenant, route string) *store.Limit {
	if own, ok := t.Routes[route]; ok {
		return &own
	}
	for _, r := range s.deps.Routing.Routes() {
		if r.Name == route && r.Limit != nil {
			return &r.Limit.Limit
		}
	}
	return nil
}

// endedRaiseTTL is longer than any window that still counts requests from before the end of a raise.
const endedRaiseTTL = 32 * 24 * time.Hour

// keepEndedRaises keeps the raises on routes that the stored tenant has and t lacks, as ended ones. By these, nodes
// know that the route's own limit is newer than the raise.
func keepEndedRaises(t *store.Tenant, stored store.Object) {
	was, _ := store.Parse[store.Tenant](stored) // it has been read before, or there is none
	now := time.Now().UTC().Truncate(time.Second)
	for name, r := range was.RouteRaises {
		if _, stays := t.RouteRaises[name]; stays || now.Sub(r.Until) > endedRaiseTTL {
			continue
		}
		if r.Until.After(now) {
			r.Until = now
		}
		t.SetRouteRaise(name, r)
	}
}

func (s *Server) raiseKey(c *call, body raiseBody) error {
	return c.updateKey(keyView(""), func(k *store.Key) (err error) {
		if k.Limit == nil {
			return conflict("This key has no limit of its own; raise the quota of its tenant instead.")
		}
		k.Raise, err = s.raise(&body, k.Limit)
		if err != nil {
			return err
		}
		c.neverBelow(k.Raise, *k.Limit)
		return nil
	})
}

func (s *Server) endKeyRaise(c *call) error {
	return c.updateKey(keyView(""), func(k *store.Key) error { k.Raise = nil; return nil })
}
