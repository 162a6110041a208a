package usageapi

import (
	"cmp"
	"context"
	"time"

	"sluice/conf"
	"sluice/node/admin/api"
	"sluice/node/admin/logapi"
	"sluice/node/admin/tenantref"
	"sluice/tenant/account"
	"sluice/tenant/plan"
	"sluice/tenant/store"
)

// Group has the dependencies of the handlers. They must be safe for concurrent use.
type Group struct {
	// Limits returns the state of all limits that count the tenant as a whole, its quota first. It never fails: where
	// the cluster cannot be read, it returns this node's view.
	Limits func(ctx context.Context, tenant, tier string) []Usage
	// Plan returns everything from which the limits of a tenant are resolved on this node.
	Plan func(tenant, tier string) plan.Input
	// Rivals returns which limit of another node wins over one of this node, or nil.
	Rivals func() error
	// Credits returns the state of these credits of a tenant. Like Limits, it never fails.
	Credits func(ctx context.Context, tenant string, credits []store.Credit) account.Uses
	// Period returns the billing period of a tenant that contains t.
	Period func(tenant, tier string, t time.Time) (begins, ends time.Time)
	// Uses returns the tenants that sent requests or have settings. It may block when nobody has asked for a while.
	Uses func(context.Context) (*TenantUsages, error)

	Reports     Reports // nil when usage is off
	Exports     Exports // nil when usage is off
	Facts       func(id, tier string) tenantref.Facts
	TierOf      func(c *api.Call, tenant string) string // the tier in a tenant's credentials
	UnknownText func(c *api.Call, tenant string) string // why a tenant is unknown, or ""
	LogNodes    func() []logapi.Node
	Store       *store.Store
}

// AddRoutes implements [api.Group].
func (g *Group) AddRoutes(r api.Router) {
	r.Viewer("GET /api/v1/tenants/{id}/account", api.WithTenant(g.getAccount))
	r.Viewer("GET /api/v1/tenants/{id}/ledger", api.WithTenant(g.getLedger))
	r.Operator("POST /api/v1/tenants/{id}/credits", api.WithTenantAndBody(g.addCredit))
	r.Operator("DELETE /api/v1/tenants/{id}/credits/{credit}", api.WithTenant(g.deleteCredit))
	r.Operator("POST /api/v1/tenants/{id}/corrections", api.WithTenantAndBody(g.addCorrection))
	r.Viewer("GET /api/v1/tenants/{id}/usage", api.WithTenant(g.tenantUsage))
	r.Viewer("GET /api/v1/usage", g.listTenantUsages)
	r.Viewer("GET /api/v1/usage/report", g.ServeReport)
	r.Viewer("GET /api/v1/usage/waiting", g.listWaitingUsage)
	r.Operator("POST /api/v1/usage:send", api.WithBody(g.sendUsage))
}

// Usage is the state of one limit of a tenant. Used + Remaining = Limit, unless the limit was lowered below
// what is used.
type Usage struct {
	Policy    string        `json:"policy"` // as in RateLimit-Policy
	Tier      string        `json:"tier,omitempty"`
	Scope     string        `json:"scope"` // ScopeCluster or ScopeNode
	Limit     int64         `json:"limit"`
	Used      int64         `json:"used"` // in the window
	Remaining int64         `json:"remaining"`
	Window    conf.Duration `json:"window"`
	Per       string        `json:"per,omitempty"`    // day, week or month for a calendar window; otherwise absent
	Reset     time.Time     `json:"reset,omitzero"`   // when usage next leaves the window; absent: none, or unknown
	Nodes     []NodeUsage   `json:"nodes"`            // one item per run of each node: see NodeUsage
	Silent    []string      `json:"silent,omitempty"` // nodes that did not report their latest use

	Unit     string `json:"unit,omitempty"`     // what the limit counts; absent: requests
	Decimals uint8  `json:"decimals,omitempty"` // amounts are fixed-point: 150 with 2 means 1.50

	Routes     []string `json:"routes,omitempty"`      // of a tier's limit; absent: all
	BillingDay int      `json:"billing_day,omitempty"` // on which its month begins
	Corrected  int64    `json:"corrected,omitempty"`   // the part of Used that operators have added; a refund is negative

	Reserve string    `json:"reserve,omitempty"` // credits or overage; absent for an ordinary limit
	Of      string    `json:"of,omitempty"`      // the limit that these credits or this overage extend
	Credit  string    `json:"credit,omitempty"`  // its id
	Expires time.Time `json:"expires,omitzero"`  // of the credit

	Plan        *plan.Limit `json:"-"`
	Counted     int64       `json:"-"` // Used without the corrections
	Period      conf.Period `json:"-"`
	CountsUntil time.Time   `json:"-"` // when a use of this moment leaves the window

	Concurrent int64 `json:"concurrent,omitempty"` // most requests in flight at each node; absent: any number
	InFlight   int64 `json:"under_way,omitempty"`  // requests now in flight at the responding node
}

// Scopes of a usage.
const (
	ScopeCluster = "cluster" // read from the cluster-wide counters of the limit (its allocation table)
	ScopeNode    = "node"    // what the responding node knows, because it is alone or cannot reach the allocation table
)

// NodeUsage is the usage of one incarnation of a node. A node begins a new one when it starts, and after a partition.
type NodeUsage struct {
	Node string `json:"node"`
	Used int64  `json:"used"` // since the incarnation began
	Held int64  `json:"held"` // tokens that it may spend without asking
}

// TenantLimits is the response to GET /api/v1/tenants/{id}/usage.
type TenantLimits struct {
	Tenant string  `json:"tenant"`
	Items  []Usage `json:"items"`

	Limits     []Limit  `json:"limits"`
	SideLimits []Limit  `json:"side_limits,omitempty"`
	Notes      []string `json:"notes,omitempty"` // about settings of the tenant that have no effect
	tenantref.Facts
	Unknown string `json:"unknown,omitempty"` // says that nobody knows the tenant, and names the nearest ones
	*logapi.UsageParts
}

func (g *Group) tenantUsage(c *api.Call, id string) (err error) {
	var faults api.Faults
	by := faults.Words(c.R.URL.Query(), "by", logapi.PartNames)
	if len(faults) > 0 {
		return api.Invalid(faults...)
	}
	tier := g.TierOf(c, id)
	response := TenantLimits{Tenant: id, Items: g.Limits(c.R.Context(), id, tier)}
	g.addLimits(c, &response, g.Plan(id, tier))
	response.Facts = g.Facts(id, c.Query("tier"))
	response.Unknown = g.UnknownText(c, id)
	if len(by) > 0 && len(response.Items) > 0 {
		ctx, cancel := context.WithTimeout(c.R.Context(), logapi.MaxSearch)
		defer cancel()
		response.UsageParts, err = logapi.CountParts(ctx, g.LogNodes(), id, by, response.Items[0].since(time.Now()))
	}
	return c.Result(response, logapi.SearchError(err))
}

// since returns when the window began.
func (u *Usage) since(now time.Time) time.Time {
	if u.Per != "" && !u.Reset.IsZero() {
		return u.Reset.Add(-u.Window.Std())
	}
	return now.Add(-u.Window.Std())
}

// CustomersTier returns the tier in the credentials of a customer's tenant.
func (g *Group) CustomersTier(customer *api.Customer) string {
	id := customer.Identity
	return cmp.Or(g.Facts(id.Tenant, id.Tier).TokenTier, id.Tier)
}
