package admin

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"sluice/auth"
	"sluice/conf"
	"sluice/store"
)

// Domains knows how far the domains of tenants have come. All methods are safe for concurrent use.
type Domains interface {
	// Admit returns why a tenant cannot have a domain, as the rest of a sentence that begins with its name.
	Admit(store.Domain) error
	// Reports may ask DNS for the gateway's addresses. A domain without a tenant is a name of the configuration.
	Reports(context.Context, []store.Domain) []store.DomainReport
	Status(store.Domain) string
	Owns(name string) bool // whether the name is in acme.domains
	// Recheck asks DNS and the CA now, and waits some seconds for the result.
	Recheck(ctx context.Context, name string) error
	Queue(more int) store.DomainQueue
}

func (s *Server) listDomains(c *call) error {
	tenant := c.query("tenant")
	status := c.query("status")
	q := strings.ToLower(c.query("q"))
	if name, err := conf.DomainName(q); err == nil {
		q = name
	}
	query := store.Query{Kind: store.KindDomain, Tenant: tenant}
	page, err := objectsOf(c, query, func(o store.Object) (store.Domain, bool, error) {
		d, err := store.Parse[store.Domain](o)
		wanted := err == nil && strings.Contains(d.Name, q) && (tenant == "" || d.Tenant == tenant)
		return d, wanted && (status == "" || s.deps.Domains.Status(d) == status), err
	})
	if err != nil {
		return err
	}
	return c.ok(list[store.DomainReport]{Items: s.deps.Domains.Reports(c.r.Context(), page.Items), Next: page.Next})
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
		name, err := conf.DomainName(c.path("name"))
		if err != nil {
			name = strings.ToLower(c.path("name"))
		}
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
