package admin

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"sluice/conf"
	"sluice/tenant/auth"
	"sluice/tenant/store"
)

// Domains knows how far the domains of tenants have come. All methods are safe for concurrent use.
type Domains interface {
	// Admit returns why a tenant cannot have a domain, as the rest of a sentence that begins with its name.
	Admit(store.Domain) error
	// Reports may ask DNS for the gateway's addresses. A domain without a tenant is a name of the configuration.
	Reports(context.Context, []store.Domain) []store.DomainReport
	ReportClaim(context.Context, store.DomainClaim) store.DomainReport
	// Prove asks DNS for the proof of a claim now, and makes the domain if it is there.
	Prove(context.Context, store.DomainClaim) error
	Status(store.Domain) string
	Owns(name string) bool // whether the name is in acme.domains
	// Recheck asks DNS and the CA now, and waits some seconds for the result.
	Recheck(ctx context.Context, name string) error
	Queue(more int) store.DomainQueue
}

// listDomains lists the domains, and after them the claims.
func (s *Server) listDomains(c *call) error {
	tenant := c.query("tenant")
	status := c.query("status")
	q := strings.ToLower(c.query("q"))
	if name, err := conf.DomainName(q); err == nil {
		q = name
	}
	wanted := func(o store.Object) (store.Object, bool, error) {
		d, err := store.Parse[store.Domain](o)
		d.Name, _, _ = strings.Cut(d.Name, " ") // the id of a claim has its tenant, too
		if err != nil || !strings.Contains(d.Name, q) || (tenant != "" && d.Tenant != tenant) {
			return o, false, err
		}
		if o.Kind == store.KindDomainClaim {
			return o, status == "" || status == store.DomainWaiting, nil
		}
		return o, status == "" || s.deps.Domains.Status(d) == status, nil
	}
	page, err := objectsOf(c, store.Query{Kind: store.KindDomain, Tenant: tenant}, wanted, store.KindDomainClaim)
	if err != nil {
		return err
	}
	var domains []store.Domain
	var claims []store.DomainReport
	for _, o := range page.Items { // they have been read before
		if o.Kind == store.KindDomain {
			d, _ := store.Parse[store.Domain](o)
			domains = append(domains, d)
		} else {
			claim, _ := store.Parse[store.DomainClaim](o)
			claims = append(claims, s.deps.Domains.ReportClaim(c.r.Context(), claim))
		}
	}
	reports := append(s.deps.Domains.Reports(c.r.Context(), domains), claims...)
	return c.ok(list[store.DomainReport]{Items: reports, Next: page.Next})
}

type domainBody struct {
	Name, Tenant string
	Proxied      *bool
}

func (s *Server) addDomain(c *call, body domainBody) error {
	name, err := conf.DomainName(body.Name)
	c.setSubject(store.KindDomain, name)
	d := store.Domain{Name: name, Tenant: body.Tenant, Proxied: body.Proxied != nil && *body.Proxied}
	switch {
	case !auth.ValidTenant(d.Tenant):
		return badMember("#/tenant", "is not a name that a credential can give a tenant")
	case err != nil:
		return badMember("#/name", err.Error())
	}
	match, status := int64(store.NoRevision), http.StatusCreated
	switch was, err := load[store.Domain](c, store.KindDomain, name); {
	case hasStatus(err, http.StatusNotFound):
		if err := s.deps.Domains.Admit(d); err != nil {
			return badMember("#/name", err.Error())
		}
	case err != nil:
		return err
	case was.Tenant == d.Tenant && (body.Proxied == nil || was.Proxied == d.Proxied):
		return c.respondWithDomain(http.StatusOK, was)
	case was.Tenant != d.Tenant && s.deps.Domains.Status(was) != store.DomainGivenUp:
		return conflict(fmt.Sprintf("%s belongs to the tenant %s. Remove it there first.", name, was.Tenant))
	default:
		match, status = was.Revision, http.StatusOK
	}
	c.steps = append(c.steps, func(tx *store.Tx) (err error) { // an operator needs no proof
		if claim := tx.Get(store.KindDomainClaim, store.DomainClaimID(name, d.Tenant)); claim.Body != nil {
			_, err = tx.Put(claim.Revision, claim.Kind, claim.ID, nil)
		}
		return err
	})
	o, err := c.put(store.KindDomain, name, match, status, store.Domain{Tenant: d.Tenant, Proxied: d.Proxied})
	if hasStatus(err, http.StatusPreconditionFailed) {
		return conflict(name + " was added or changed by another call at the same time.")
	} else if err != nil {
		return err
	}
	if d, err = store.Parse[store.Domain](o); err != nil {
		return err
	}
	return c.respondWithDomain(status, d)
}

// withDomain returns a handler that passes on the domain in the path, if it is that of the tenant in the query. With
// orOwn, it may also be a name of the configuration.
func withDomain(orOwn bool, h func(*call, store.Domain) error) handler {
	return func(c *call) error {
		name := c.domainInPath()
		c.setSubject(store.KindDomain, name)
		d, err := load[store.Domain](c, store.KindDomain, name)
		if err != nil && orOwn && c.s.deps.Domains.Owns(name) {
			d = store.Domain{Name: name}
		} else if err != nil {
			return err
		}
		if tenant := c.query("tenant"); tenant != "" && tenant != d.Tenant {
			return notFound("domain of the tenant "+tenant+" called", name)
		}
		return h(c, d)
	}
}

// domainInPath returns the name in the path as it is stored.
func (c *call) domainInPath() string {
	name, err := conf.DomainName(c.path("name"))
	if err != nil {
		return strings.ToLower(c.path("name"))
	}
	return name
}

func (c *call) respondWithDomain(status int, d store.Domain) error {
	return c.respond(status, c.s.deps.Domains.Reports(c.r.Context(), []store.Domain{d})[0])
}

func (s *Server) getDomain(c *call, d store.Domain) error {
	return c.respondWithDomain(http.StatusOK, d)
}

func (s *Server) removeDomain(c *call, d store.Domain) error {
	return c.remove(store.KindDomain, d.Name, d.Revision)
}

func (s *Server) checkDomain(c *call, d store.Domain) error {
	if err := s.deps.Domains.Recheck(c.r.Context(), d.Name); err != nil {
		return unavailable(asSentence(err))
	}
	return c.respondWithDomain(http.StatusOK, d)
}

func (s *Server) domainQueue(c *call) error {
	var faults faultList
	more := faults.wholeNumber(c.r.URL.Query(), "add", 0, 0, 1_000_000)
	if len(faults) > 0 {
		return invalid(faults...)
	}
	return c.ok(s.deps.Domains.Queue(more))
}
