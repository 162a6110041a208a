package tenantref

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"sluice/node/admin/api"
	"sluice/node/admin/logapi"
	"sluice/tenant/login/session"
	"sluice/tenant/store"
	"sluice/waf/bans"
)

// Resolver replaces the names of tenants in calls by ids. It is safe for concurrent use.
type Resolver struct {
	Directory Directory
	Store     *store.Store
	Sessions  *session.Store
	Bans      *bans.Registry
	LogNodes  func() []logapi.Node
	HasUsage  func(ctx context.Context, tenant string) bool // nil when usage is off
}

// Directory knows the tenants without asking the database.
type Directory interface {
	// KnownHere reports whether a tenant has sent a request to this node, or the claims of its tokens are on record.
	KnownHere(id string) bool
	// KnownInCluster is KnownHere on any node that responds.
	KnownInCluster(ctx context.Context, id string) bool
	// Known returns the tenants that this node knows and the search selects, in no order: also those with settings or
	// API keys. It may return others, too.
	Known(Search) []KnownTenant
	// Facts returns the tier that applies to a tenant, and the claims of its tokens. tier is the tier in the tenant's
	// credentials. It is used if no claims are on record.
	Facts(id, tier string) Facts
}

// KnownTenant is a tenant with its names, which may be empty.
type KnownTenant struct {
	ID        string
	Name      string // the name that an operator has set
	TokenName string
}

// Facts says which tier applies to a tenant and why, and what its tokens say.
type Facts struct {
	Tier       string `json:"tier,omitempty"`
	TierSource string `json:"tier_source,omitempty"` // one of the constants auth.TierFrom
	TokenTier  string `json:"token_tier,omitempty"`  // in its newest token that names one
	TokenName  string `json:"token_name,omitempty"`

	MissingTier string `json:"missing_tier,omitempty"` // that an operator has set, and that does not exist
}

// UnknownText returns why the tenant in the path of the call is unknown, or "" if it is known.
func (r *Resolver) UnknownText(c *api.Call, id string) string {
	if c.NewTenant != id || r.knownElsewhere(c, id) || r.inAccessLogs(c, id) {
		return ""
	}
	return noSuchTenant(id, r.nearest(id))
}

// WhyNoTenant says why a text is the id of no known tenant, or returns "". Several goroutines may pass the same call.
func (r *Resolver) WhyNoTenant(c *api.Call, id string) string {
	if r.Directory.KnownHere(id) {
		return ""
	}
	known := r.Directory.Known(Search{Text: id})
	if slices.ContainsFunc(known, func(t KnownTenant) bool { return t.ID == id }) || r.knownElsewhere(c, id) {
		return ""
	}
	if named := tenantsNamed(known, id); len(named) > 0 {
		return fmt.Sprintf("%q is a tenant's name. Write its id, %s.", id, someOf(named))
	}
	return fmt.Sprintf("No known tenant has the id %q.", id)
}

// TierOf returns the tier in a tenant's newest token, or else the query parameter "tier", or "". A tier that an
// operator has set overrides the result.
func (r *Resolver) TierOf(c *api.Call, tenant string) string {
	return cmp.Or(r.Directory.Facts(tenant, "").TokenTier, c.Query("tier"))
}
