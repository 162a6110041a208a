package domainapi

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"golang.org/x/net/idna"

	"sluice/conf"
	"sluice/node/admin/api"
	"sluice/tenant/auth"
	"sluice/tenant/store"
)

// Group has the dependencies of the handlers. They must be safe for concurrent use.
type Group struct {
	Tracker Tracker
}

// AddRoutes implements [api.Group].
func (g *Group) AddRoutes(r api.Router) {
	r.Viewer("GET /api/v1/domains", g.List)
	r.Admin("POST /api/v1/domains", api.WithBody(g.addDomain))
	r.Viewer("GET /api/v1/domains/{name}", g.withClaim(g.getClaim, g.withDomain(true, g.getDomain)))
	r.Admin("DELETE /api/v1/domains/{name}", g.Remove)
	r.Operator("POST /api/v1/domains/{name}/check", g.withClaim(g.CheckClaim, g.withDomain(true, g.checkDomain)))
	r.Viewer("GET /api/v1/domain-queue", g.domainQueue)
}

// Tracker knows the DNS and certificate status of the tenants' domains. All methods are safe for concurrent use.
type Tracker interface {
	// Admit returns why a tenant cannot have a domain, or nil. The error completes a sentence that begins with the
	// domain name.
	Admit(store.Domain) error
	// Reports returns the status of domains, and may resolve the gateway's addresses in DNS to do so. A domain without
	// a tenant stands for a name in acme.domains.
	Reports(context.Context, []store.Domain) []store.DomainReport
	ReportClaim(context.Context, store.DomainClaim) store.DomainReport
	// Prove looks up the claim's TXT record now. If the record is there, the tenant gets the domain.
	Prove(context.Context, store.DomainClaim) error
	Status(store.Domain) string
	Owns(name string) bool // whether the name is in acme.domains
	// Recheck asks DNS and the CA now, and waits some seconds for the result.
	Recheck(ctx context.Context, name string) error
	Queue(more int) store.DomainQueue
}

// List lists the domains, and after them the claims.
func (g *Group) List(c *api.Call) error {
	tenant := c.Query("tenant")
	status := c.Query("status")
	q := strings.ToLower(strings.TrimSpace(c.Query("q")))
	ascii := q
	if name, err := conf.DomainName(q); err == nil {
		ascii = name
	}
	wanted := func(o store.Object) (store.Object, bool, error) {
		d, err := store.Parse[store.Domain](o)
		d.Name, _, _ = strings.Cut(d.Name, " ") // the id of a claim has its tenant, too
		unicode, _ := idna.ToUnicode(d.Name)    // a part of an international label has no form in ASCII
		found := strings.Contains(d.Name, ascii) || strings.Contains(unicode, q)
		if err != nil || !found || (tenant != "" && d.Tenant != tenant) {
			return o, false, err
		}
		if o.Kind == store.KindDomainClaim {
			return o, status == "" || status == store.DomainWaiting, nil
		}
		return o, status == "" || g.Tracker.Status(d) == status, nil
	}
	page, err := api.ObjectsOf(c, store.Query{Kind: store.KindDomain, Tenant: tenant}, wanted, store.KindDomainClaim)
	if err != nil {
		return err
	}
	var domains []store.Domain
	var claims []store.DomainReport
	for _, o := range page.Items { // wanted has already parsed them, so Parse cannot fail
		if o.Kind == store.KindDomain {
			d, _ := store.Parse[store.Domain](o)
			domains = append(domains, d)
		} else {
			claim, _ := store.Parse[store.DomainClaim](o)
			claims = append(claims, g.Tracker.ReportClaim(c.R.Context(), claim))
		}
	}
	reports := append(g.Tracker.Reports(c.R.Context(), domains), claims...)
	return c.OK(api.List[store.DomainReport]{Items: reports, Next: page.Next})
}

type domainBody struct {
	Name, Tenant string
	Proxied      *bool
}

func (g *Group) addDomain(c *api.Call, body domainBody) error {
	name, err := conf.DomainName(body.Name)
	c.SetSubject(store.KindDomain, name)
	d := store.Domain{Name: name, Tenant: body.Tenant, Proxied: body.Proxied != nil && *body.Proxied}
	switch {
	case !auth.ValidTenant(d.Tenant):
		return api.BadMember("#/tenant", "This is not a valid tenant id.")
	case err != nil:
		return api.BadMember("#/name", err.Error())
	}
	was, err := api.Load[store.Domain](c, store.KindDomain, name)
	if stale := checkSeen(c, store.KindDomain, name); stale != nil {
		return stale
	}
	match, status := int64(store.NoRevision), http.StatusCreated
	var replaced string
	switch {
	case api.HasStatus(err, http.StatusNotFound):
		if err := g.Tracker.Admit(d); err != nil {
			return api.BadMember("#/name", err.Error())
		}
	case err != nil:
		return err
	case c.MustNotExist():
		return api.Exists(fmt.Sprintf("%s belongs to the tenant %s already.", strings.TrimSpace(body.Name), was.Tenant))
	case was.Tenant == d.Tenant && (body.Proxied == nil || was.Proxied == d.Proxied):
		return g.RespondWithDomain(c, http.StatusOK, was)
	case was.Tenant != d.Tenant && g.Tracker.Status(was) != store.DomainGivenUp:
		return api.Conflict(fmt.Sprintf("%s belongs to the tenant %s. Remove it there first.", name, was.Tenant))
	case was.Tenant != d.Tenant:
		match, status = was.Revision, http.StatusOK
		replaced = fmt.Sprintf("%s belonged to the tenant %s, and had been given up.", name, was.Tenant)
	case c.R.Header.Get("If-Match") != "": // an edit, which keeps the rest
		match, status = was.Revision, http.StatusOK
		d.Proven = was.Proven
	default:
		match, status = was.Revision, http.StatusOK
		replaced = fmt.Sprintf("%s existed already: proxied was %t, and is now %t.", name, was.Proxied, d.Proxied)
	}
	c.Steps = append(c.Steps, func(tx *store.Tx) (err error) { // an operator needs no proof
		if claim := tx.Get(store.KindDomainClaim, store.DomainClaimID(name, d.Tenant)); claim.Body != nil {
			_, err = tx.Put(claim.Revision, claim.Kind, claim.ID, nil)
		}
		return err
	})
	stored := store.Domain{Tenant: d.Tenant, Proxied: d.Proxied, Proven: d.Proven}
	o, err := c.Put(store.KindDomain, name, match, status, stored)
	if api.HasStatus(err, http.StatusPreconditionFailed) {
		return api.Conflict(name + " was added or changed by another call at the same time.")
	} else if err != nil {
		return err
	}
	if d, err = store.Parse[store.Domain](o); err != nil {
		return err
	}
	if replaced != "" {
		c.Warn(replaced)
	}
	return g.RespondWithDomain(c, status, d)
}

// checkSeen returns an error if If-Match names a revision that the object no longer has. Callers load the object
// before, and change only the revision that they have loaded.
func checkSeen(c *api.Call, kind, id string) error {
	seen, err := c.IfMatch()
	if err != nil || seen < 1 {
		return err
	}
	return c.CheckRevision(kind, id, seen)
}

// withDomain returns a handler that calls h with the domain in the path. If the query names a tenant, the domain must
// belong to it. With orOwn, the name may also be one of the gateway's own, from acme.domains.
func (g *Group) withDomain(orOwn bool, h func(*api.Call, store.Domain) error) api.Handler {
	return func(c *api.Call) error {
		name := domainInPath(c)
		c.SetSubject(store.KindDomain, name)
		d, err := api.Load[store.Domain](c, store.KindDomain, name)
		if err != nil && orOwn && g.Tracker.Owns(name) {
			d = store.Domain{Name: name}
		} else if err != nil {
			return err
		}
		if tenant := c.Query("tenant"); tenant != "" && tenant != d.Tenant {
			return api.NotFound("domain of the tenant "+tenant+" called", name)
		}
		return h(c, d)
	}
}

// domainInPath returns the name in the path as it is stored.
func domainInPath(c *api.Call) string {
	name, err := conf.DomainName(c.Path("name"))
	if err != nil {
		return strings.ToLower(c.Path("name"))
	}
	return name
}

// RespondWithDomain responds with the current report about a domain.
func (g *Group) RespondWithDomain(c *api.Call, status int, d store.Domain) error {
	return c.Respond(status, g.Tracker.Reports(c.R.Context(), []store.Domain{d})[0])
}

func (g *Group) getDomain(c *api.Call, d store.Domain) error {
	return g.RespondWithDomain(c, http.StatusOK, d)
}

// Remove removes the domain in the path, or else the claim to it.
func (g *Group) Remove(c *api.Call) error {
	return g.withClaim(g.removeClaim, g.withDomain(false, g.removeDomain))(c)
}

func (g *Group) removeDomain(c *api.Call, d store.Domain) error {
	if err := checkSeen(c, store.KindDomain, d.Name); err != nil {
		return err
	}
	return c.Remove(store.KindDomain, d.Name, d.Revision)
}

func (g *Group) checkDomain(c *api.Call, d store.Domain) error {
	if err := g.Tracker.Recheck(c.R.Context(), d.Name); err != nil {
		return api.Unavailable(api.AsSentence(err))
	}
	return g.RespondWithDomain(c, http.StatusOK, d)
}

func (g *Group) domainQueue(c *api.Call) error {
	var faults api.Faults
	more := faults.WholeNumber(c.R.URL.Query(), "add", 0, 0, 1_000_000)
	if len(faults) > 0 {
		return api.Invalid(faults...)
	}
	return c.OK(g.Tracker.Queue(more))
}
