package admin

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"time"

	"sluice/conf"
	"sluice/tenant/store"
)

func addOwnDomain(c *call, body struct{ Name string }) error {
	name, err := conf.DomainName(body.Name)
	c.setSubject(store.KindDomain, name)
	if err != nil {
		return badMember("#/name", err.Error())
	}
	if strings.HasPrefix(name, "*") { // it would keep other tenants from all names below
		return badMember("#/name", "Is a wildcard; give one name, such as api.example.com.")
	}
	// One response for all reasons, because these name other tenants and the platform's settings.
	notAvailable := conflict("You cannot add " + name + ". If it is yours, ask the platform's support.")
	if c.isPlatformsName(name) {
		return notAvailable
	}
	switch was, err := load[store.Domain](c, store.KindDomain, name); {
	case hasStatus(err, http.StatusNotFound):
		if c.s.deps.Domains.Admit(store.Domain{Name: name, Tenant: c.tenant()}) != nil {
			return notAvailable
		}
	case err != nil:
		return err
	case was.Tenant == c.tenant():
		return c.respondWithDomain(http.StatusOK, was)
	case c.s.deps.Domains.Status(was) != store.DomainGivenUp:
		return notAvailable
	}
	claim, err := load[store.DomainClaim](c, store.KindDomainClaim, store.DomainClaimID(name, c.tenant()))
	switch {
	case err == nil && claim.Expires.After(time.Now()):
		return c.s.checkClaim(c, claim)
	case err != nil && !hasStatus(err, http.StatusNotFound):
		return err
	}
	return c.addClaim(store.NewDomainClaim(name, c.tenant(), time.Now()), cmp.Or(claim.Revision, store.NoRevision))
}

// addClaim writes a claim, unless the tenant has as many other domains and claims as it may.
func (c *call) addClaim(claim store.DomainClaim, match int64) error {
	most := c.customer.Settings.Domains.Max
	c.steps = append(c.steps, c.checkCallersKey, func(tx *store.Tx) error {
		have := tx.Owned(store.KindDomain, claim.Tenant, most)
		have = append(have, tx.Owned(store.KindDomainClaim, claim.Tenant, most+1)...)
		others := slices.DeleteFunc(have, func(o store.Object) bool { return o.ID == claim.ID() })
		if len(others) >= most {
			return asManyAsAllowed(store.KindDomain)
		}
		return nil
	})
	_, err := c.put(store.KindDomainClaim, claim.ID(), match, http.StatusCreated, claim)
	if hasStatus(err, http.StatusPreconditionFailed) {
		return conflict(claim.Name + " was added by another call at the same time.")
	}
	if err != nil {
		return err
	}
	return c.respond(http.StatusCreated, c.s.deps.Domains.ReportClaim(c.r.Context(), claim))
}

// isPlatformsName reports whether a name is reserved, or is the host of a route. It already leads to the gateway, and
// the tenant that had it would shut all others out.
func (c *call) isPlatformsName(name string) bool {
	isReserved := func(domain string) bool {
		domain, _ = conf.DomainName(domain) // conf has checked it
		return name == domain || strings.HasSuffix(name, "."+domain)
	}
	isHost := func(host string) bool { return host != "*" && conf.HostCovers(conf.CanonicalHost(host), name) }
	hasHost := func(rt conf.Route) bool { return slices.ContainsFunc(rt.Hosts, isHost) }
	return slices.ContainsFunc(c.customer.Settings.Domains.Reserved, isReserved) ||
		slices.ContainsFunc(c.s.deps.InForce().Routes, hasHost)
}

// removeOwnDomain removes the domain in the path or the claim to it, if that is of the tenant in the query.
func removeOwnDomain(c *call) error {
	c.steps = append(c.steps, c.checkCallersKey)
	err := withClaim(c.s.removeClaim, withDomain(false, c.s.removeDomain))(c)
	if hasStatus(err, http.StatusNotFound) {
		return notFound(store.KindDomain, c.path("name"))
	}
	return err
}
