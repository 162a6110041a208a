package store

import (
	"time"

	"sluice/conf"
)

// KindTenant is the kind of tenants.
const KindTenant = "tenant"

// Tenant has the settings that operators made for one tenant. For absent ones, the configuration and the
// credential apply.
type Tenant struct {
	ID          string           `json:"id"`
	Revision    int64            `json:"revision,omitempty"`
	Name        string           `json:"name,omitempty"`
	Tier        string           `json:"tier,omitempty"`         // replaces that of the credential
	Limit       *Limit           `json:"limit,omitempty"`        // replaces the tier's
	Routes      RouteLimits      `json:"routes,omitempty"`       // by the route's name: replaces the route's own limit
	Raise       *Raise           `json:"raise,omitempty"`        // replaces the limit for a while
	RouteRaises map[string]Raise `json:"route_raises,omitempty"` // likewise, by route; earlier versions ignore them
	Suspended   string           `json:"suspended,omitempty"`    // the reason; empty: not suspended
	Notes       string           `json:"notes,omitempty"`
	BillingID   string           `json:"billing_id,omitempty"` // its name in the billing system; empty: ID
	Clients     []string         `json:"clients,omitempty"`    // whose machine tokens are its own; earlier versions ignore them

	// Earlier versions ignore these.
	BillingDay  int                `json:"billing_day,omitempty"`  // on which its months begin, 1 to 31; 0: the 1st
	Limits      map[string]Amounts `json:"limits,omitempty"`       // by the name of one of its tier's limits
	LimitRaises map[string]Raise   `json:"limit_raises,omitempty"` // likewise; they change only its size
	Update
}

// SetRouteRaise sets the raise on a route.
func (t *Tenant) SetRouteRaise(route string, r Raise) {
	if t.RouteRaises == nil {
		t.RouteRaises = map[string]Raise{}
	}
	t.RouteRaises[route] = r
}

// Limit is a conf.Limit in JSON.
type Limit struct {
	Requests int64       `json:"requests,omitempty"`
	Budget   float64     `json:"budget,omitempty"`    // in place of Requests, where a limit counts a cost
	Per      conf.Period `json:"per,omitempty"`       // earlier versions refuse day, week and month
	TimeZone string      `json:"time_zone,omitempty"` // for these; empty: UTC
	Window   string      `json:"window,omitempty"`
	Burst    *Burst      `json:"burst,omitempty"`

	Concurrent int64 `json:"concurrent,omitempty"` // earlier versions ignore it
}

// Burst is a conf.Burst in JSON.
type Burst struct {
	Rate conf.Rate `json:"rate"`
	Size int64     `json:"size,omitempty"`
}

// Raise is a limit that applies until a set time.
type Raise struct {
	Limit  Limit     `json:"limit"`
	Until  time.Time `json:"until"`
	Reason string    `json:"reason"`
}

// Conf returns the limit as a value of the configuration.
func (l *Limit) Conf() conf.Limit {
	return conf.Limit{Requests: l.Requests, Per: l.Per, TimeZone: l.TimeZone, Window: l.Window,
		Burst: (*conf.Burst)(l.Burst), Concurrent: l.Concurrent}
}

// LimitOf is the reverse of [Limit.Conf].
func LimitOf(l conf.Limit) Limit {
	return Limit{Requests: l.Requests, Per: l.Per, TimeZone: l.TimeZone, Window: l.Window,
		Burst: (*Burst)(l.Burst), Concurrent: l.Concurrent}
}

func (t *Tenant) setID(id string, revision int64) { t.ID, t.Revision = id, revision }
