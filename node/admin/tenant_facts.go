package admin

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"sluice/tenant/store"
)

// Directory knows the tenants without asking the database.
type Directory interface {
	// KnownHere reports whether a tenant has sent a request to this node, or its tokens are remembered.
	KnownHere(id string) bool
	// KnownInCluster is KnownHere on any node that responds.
	KnownInCluster(ctx context.Context, id string) bool
	// Known returns the tenants that this node knows, in no order: also those with settings or API keys.
	Known() []KnownTenant
	// Facts returns what applies to a tenant. tier is that of its credentials, for a tenant whose tokens are not
	// remembered.
	Facts(id, tier string) TenantFacts
}

// KnownTenant is a tenant with its names, which may be empty.
type KnownTenant struct {
	ID        string
	Name      string // an operator's
	TokenName string
}

// TenantFacts says which tier applies to a tenant and why, and what its tokens say.
type TenantFacts struct {
	Tier       string `json:"tier,omitempty"`
	TierSource string `json:"tier_source,omitempty"` // one of the constants auth.TierFrom
	TokenTier  string `json:"token_tier,omitempty"`  // in its newest token that names one
	TokenName  string `json:"token_name,omitempty"`
}

// unknownTenantText returns why the tenant in the path of the call is unknown, or "" if it is known.
func (c *call) unknownTenantText(id string) string {
	if c.newTenant != id || c.knownElsewhere(id) || c.inAccessLogs(id) {
		return ""
	}
	return noSuchTenant(id, nearestTenants(c.s.deps.Tenancy.Known(), id))
}

// clientFaults refuses clients that another tenant has. The tenants in changing are written by the same call.
func (c *call) clientFaults(clients []string, changing ...string) (faults faultList, _ error) {
	for i, client := range clients {
		q := store.Query{Kind: store.KindTenant, Words: append(plainWords(strings.ToLower(client)), `"clients":`)}
		for o, err := range c.objects(q) {
			if err != nil {
				return nil, err
			}
			other, _ := store.Parse[store.Tenant](o) // one that cannot be read has no clients
			if slices.Contains(other.Clients, client) && !slices.Contains(changing, o.ID) {
				faults.member(fmt.Sprintf("#/clients/%d", i),
					fmt.Sprintf("The client %s belongs to the tenant %s. Remove it there first.", client, o.ID))
			}
		}
	}
	return faults, nil
}
