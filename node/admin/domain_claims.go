package admin

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"sluice/tenant/store"
)

// withClaim returns a handler that calls h with the claim to the name in the path, when ofDomain finds no domain.
func withClaim(h func(*call, store.DomainClaim) error, ofDomain handler) handler {
	return func(c *call) error {
		noDomain := ofDomain(c)
		if !hasStatus(noDomain, http.StatusNotFound) {
			return noDomain
		}
		claims, err := c.claimsTo(c.domainInPath(), c.query("tenant"))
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
			listed(tenants))
		if mutates(c.r.Method) {
			return conflict(several + " Name the tenant.")
		}
		first := c.s.deps.Domains.ReportClaim(c.r.Context(), claims[0])
		first.Detail = strings.TrimSpace(several + " This is the claim of the first. " + first.Detail)
		return c.ok(first)
	}
}

// claimsTo returns the claims to a name: that of a tenant, or all.
func (c *call) claimsTo(name, tenant string) (claims []store.DomainClaim, _ error) {
	for o, err := range c.objects(store.Query{Kind: store.KindDomainClaim, Words: plainWords(strings.ToLower(name))}) {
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

func (s *Server) getClaim(c *call, claim store.DomainClaim) error {
	return c.ok(s.deps.Domains.ReportClaim(c.r.Context(), claim))
}

func (s *Server) removeClaim(c *call, claim store.DomainClaim) error {
	return c.remove(store.KindDomainClaim, claim.ID(), claim.Revision)
}

// proofTimeout bounds the wait for DNS in a call.
const proofTimeout = 10 * time.Second

// checkClaim looks for the proof now. It responds with the domain if the tenant has it then, and else with the claim.
func (s *Server) checkClaim(c *call, claim store.DomainClaim) error {
	ctx, cancel := context.WithTimeout(c.r.Context(), proofTimeout)
	defer cancel()
	_ = s.deps.Domains.Prove(ctx, claim) // the report of the claim says what has failed
	d, err := load[store.Domain](c, store.KindDomain, claim.Name)
	switch {
	case err == nil && d.Tenant == claim.Tenant:
		return c.respondWithDomain(http.StatusOK, d)
	case err != nil && !hasStatus(err, http.StatusNotFound):
		return err
	}
	return s.getClaim(c, claim)
}
