package selfservice

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"time"

	"sluice/conf"
	"sluice/node/admin/api"
	"sluice/tenant/store"
)

func (s *Handler) addOwnDomain(c *api.Call, body struct{ Name string }) error {
	name, err := conf.DomainName(body.Name)
	c.SetSubject(store.KindDomain, name)
	if err != nil {
		return api.BadMember("#/name", err.Error())
	}
	if strings.HasPrefix(name, "*") { // a wildcard would block all its subdomains for other tenants
		return api.BadMember("#/name", "Is a wildcard; give one name, such as api.example.com.")
	}
	// One response for all reasons, because these name other tenants and the platform's settings.
	notAvailable := api.Conflict("You cannot add " + name + ". If it is yours, ask the platform's support.")
	added := api.Exists(strings.TrimSpace(body.Name) + " is among your domains already.")
	if s.isPlatformsName(c, name) {
		return notAvailable
	}
	switch was, err := api.Load[store.Domain](c, store.KindDomain, name); {
	case api.HasStatus(err, http.StatusNotFound):
		if s.deps.Domains.Tracker.Admit(store.Domain{Name: name, Tenant: c.Customer.Tenant()}) != nil {
			return notAvailable
		}
	case err != nil:
		return err
	case was.Tenant == c.Customer.Tenant() && c.MustNotExist():
		return added
	case was.Tenant == c.Customer.Tenant():
		return s.deps.Domains.RespondWithDomain(c, http.StatusOK, was)
	case s.deps.Domains.Tracker.Status(was) != store.DomainGivenUp:
		return notAvailable
	}
	claim, err := api.Load[store.DomainClaim](c, store.KindDomainClaim, store.DomainClaimID(name, c.Customer.Tenant()))
	pending := err == nil && claim.Expires.After(time.Now())
	switch {
	case pending && c.MustNotExist():
		return added
	case pending:
		return s.deps.Domains.CheckClaim(c, claim)
	case err != nil && !api.HasStatus(err, http.StatusNotFound):
		return err
	}
	match := cmp.Or(claim.Revision, store.NoRevision)
	return s.addClaim(c, store.NewDomainClaim(name, c.Customer.Tenant(), time.Now()), match)
}

// addClaim writes a claim, unless the tenant has as many other domains and claims as it may.
func (s *Handler) addClaim(c *api.Call, claim store.DomainClaim, match int64) error {
	most := c.Customer.Settings.Domains.Max
	c.Steps = append(c.Steps, checkCallersKey(c), func(tx *store.Tx) error {
		have := tx.Owned(store.KindDomain, claim.Tenant, most)
		have = append(have, tx.Owned(store.KindDomainClaim, claim.Tenant, most+1)...)
		others := slices.DeleteFunc(have, func(o store.Object) bool { return o.ID == claim.ID() })
		if len(others) >= most {
			return api.AsManyAsAllowed(store.KindDomain)
		}
		return nil
	})
	_, err := c.Put(store.KindDomainClaim, claim.ID(), match, http.StatusCreated, claim)
	if api.HasStatus(err, http.StatusPreconditionFailed) {
		return api.Conflict(claim.Name + " was added by another call at the same time.")
	}
	if err != nil {
		return err
	}
	return c.Respond(http.StatusCreated, s.deps.Domains.Tracker.ReportClaim(c.R.Context(), claim))
}

// isPlatformsName reports whether a domain name is reserved, or is the host of a route. Such a name already points at
// the gateway, and a tenant that owned it would lock all other tenants out of it.
func (s *Handler) isPlatformsName(c *api.Call, name string) bool {
	isReserved := func(domain string) bool {
		domain, _ = conf.DomainName(domain) // conf has checked it
		return name == domain || strings.HasSuffix(name, "."+domain)
	}
	isHost := func(host string) bool { return host != "*" && conf.HostCovers(conf.CanonicalHost(host), name) }
	hasHost := func(rt conf.Route) bool { return slices.ContainsFunc(rt.Hosts, isHost) }
	return slices.ContainsFunc(c.Customer.Settings.Domains.Reserved, isReserved) ||
		slices.ContainsFunc(s.deps.InForce().Routes, hasHost)
}

// removeOwnDomain removes the domain in the path or the claim to it, if that is of the tenant in the query.
func (s *Handler) removeOwnDomain(c *api.Call) error {
	c.Steps = append(c.Steps, checkCallersKey(c))
	err := s.deps.Domains.Remove(c)
	if api.HasStatus(err, http.StatusNotFound) {
		return api.NotFound(store.KindDomain, c.Path("name"))
	}
	return err
}
