package domainapi

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"sluice/node/admin/api"
	"sluice/tenant/store"
)

// withClaim returns a handler that first tries ofDomain. If that finds no domain, it calls h with the pending claim for
// the name in the path.
func (g *Group) withClaim(h func(*api.Call, store.DomainClaim) error, ofDomain api.Handler) api.Handler {
	return func(c *api.Call) error {
		noDomain := ofDomain(c)
		if !api.HasStatus(noDomain, http.StatusNotFound) {
			return noDomain
		}
		claims, err := claimsTo(c, domainInPath(c), c.Query("tenant"))
		switch {
		case err != nil:
			return err
		case len(claims) == 0:
			return noDomain
		case len(claims) == 1:
			return h(c, claims[0])
		}
		var tenants []string
		for _, claim := range claims {
			tenants = append(tenants, claim.Tenant)
		}
		several := fmt.Sprintf("%d tenants have claimed %s, and none has proven it: %s.", len(claims), claims[0].Name,
			api.Listed(tenants))
		if c.Mutates() {
			return api.Conflict(several + " Name the tenant.")
		}
		first := g.Tracker.ReportClaim(c.R.Context(), claims[0])
		first.Detail = strings.TrimSpace(several + " This is the claim of the first. " + first.Detail)
		return c.OK(first)
	}
}

// claimsTo returns the pending claims for a domain name: that of the given tenant or, if tenant is "", all of them.
func claimsTo(c *api.Call, name, tenant string) (claims []store.DomainClaim, _ error) {
	q := store.Query{Kind: store.KindDomainClaim, Words: api.PlainWords(strings.ToLower(name))}
	for o, err := range c.Objects(q) {
		if err != nil {
			return nil, err
		}
		claim, err := store.Parse[store.DomainClaim](o)
		if err == nil && claim.Name == name && (tenant == "" || claim.Tenant == tenant) {
			claims = append(claims, claim)
		}
	}
	return claims, nil
}

func (g *Group) getClaim(c *api.Call, claim store.DomainClaim) error {
	return c.OK(g.Tracker.ReportClaim(c.R.Context(), claim))
}

func (g *Group) removeClaim(c *api.Call, claim store.DomainClaim) error {
	if err := checkSeen(c, store.KindDomainClaim, claim.ID()); err != nil {
		return err
	}
	return c.Remove(store.KindDomainClaim, claim.ID(), claim.Revision)
}

// proofTimeout bounds the wait for DNS in a call.
const proofTimeout = 10 * time.Second

// CheckClaim looks up the claim's TXT record now. It responds with the domain if the tenant then owns it, and otherwise
// with the claim.
func (g *Group) CheckClaim(c *api.Call, claim store.DomainClaim) error {
	ctx, cancel := context.WithTimeout(c.R.Context(), proofTimeout)
	defer cancel()
	_ = g.Tracker.Prove(ctx, claim) // the report of the claim says what has failed
	d, err := api.Load[store.Domain](c, store.KindDomain, claim.Name)
	switch {
	case err == nil && d.Tenant == claim.Tenant:
		return g.RespondWithDomain(c, http.StatusOK, d)
	case err != nil && !api.HasStatus(err, http.StatusNotFound):
		return err
	}
	return g.getClaim(c, claim)
}
