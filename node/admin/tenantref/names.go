package tenantref

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"sluice/node/admin/api"
	"sluice/node/admin/logapi"
	"sluice/tenant/auth"
	"sluice/tenant/login/session"
	"sluice/tenant/store"
)

// selection says whether a string in a request is taken as the id or the name of a tenant. A tenant can choose its own
// name in its tokens, and that name may equal another tenant's id. So the modes differ by the harm of a mistake: a call
// that creates an API key or assigns a domain accepts a name only with the parameter by_name.
type selection uint8

const (
	byID         selection = iota // the text is an id, which may be new
	byIDIfValid                   // the same, but a text that cannot be an id is a name
	byIDThenName                  // a known id, or else a name, or else a new id
	byName                        // the caller says that it is a name
)

// Values of the header Prefer (RFC 7240).
const (
	// PreferNames lets a read-only call treat an unknown tenant id as a tenant name.
	PreferNames = "tenant-names"
	// PreferStrict makes a change fail with [CreateHint] when its new id is a name or resembles a known tenant.
	PreferStrict = "handling=strict"
)

// CreateHint ends the error for a new id that the caller must confirm.
const CreateHint = "If this is the id of a new tenant, add --create (in the API: ?create=true)."

// unresolved says why a text selects no tenant.
type unresolved struct {
	detail    string
	ambiguous bool // it may mean several
}

// tenantID returns the id of the tenant that text selects.
func (r *Resolver) tenantID(c *api.Call, text string, by selection) (string, *unresolved) {
	id, unknown := r.selectTenant(c, text, by)
	isKnownID := unknown == nil && id != "" && id == text && c.NewTenant != id
	if isKnownID && c.Mutates() && !api.IsTrue(c.Query("create")) {
		r.warnOfNamesakes(c, id)
	}
	return id, unknown
}

// warnOfNamesakes warns that a change misses the tenants whose name is this id. An id wins over a name, so the change
// may reach a tenant that was once created by mistake.
func (r *Resolver) warnOfNamesakes(c *api.Call, id string) {
	named := tenantsNamed(r.Directory.Known(Search{Text: id}), id)
	named = slices.DeleteFunc(named, func(other string) bool { return other == id })
	if len(named) > 0 {
		c.Warn(fmt.Sprintf("This is for the tenant with the id %s. That is also the name of %s, for which nothing changes: "+
			"write its id, or add --by-name (in the API: ?by_name=true).", id, someOf(named)))
	}
}

func (r *Resolver) selectTenant(c *api.Call, text string, by selection) (string, *unresolved) {
	switch {
	case text == "" || api.IsTrue(c.Query("create")):
		return text, nil
	case by == byName:
		return r.tenantWithName(c, text)
	case !auth.ValidTenant(text):
		return r.tenantWithoutID(c, text, by)
	case r.Directory.KnownHere(text):
		return text, nil
	}
	stored, named, err := r.findInDatabase(c, text) // without the database, the memory of this node decides
	if stored {
		return text, nil
	}
	known := r.Directory.Known(lookalikesOf(text))
	if slices.ContainsFunc(known, func(t KnownTenant) bool { return t.ID == text }) {
		return text, nil
	}
	if len(named) == 0 {
		named = tenantsNamed(known, text)
	}
	warning := Lookalike(known, text)
	if len(named) > 0 {
		warning = isAName(text, named)
	}
	// A change says that its tenant is new. That alone is not worth a second wait for a database that has failed.
	saysUnknown := warning != "" || (c.Mutates() && err == nil)
	if saysUnknown && r.knownElsewhere(c, text) {
		return text, nil
	}
	if len(named) > 0 && by == byIDThenName {
		return chooseNamed(c, text, named)
	}
	return text, takeAsNew(c, text, warning)
}

// takeAsNew records in c that id belongs to no known tenant. warning is the result of [Lookalike]. It is sent as a
// warning or, with [PreferStrict], makes a change fail.
func takeAsNew(c *api.Call, id, warning string) *unresolved {
	c.NewTenant = id
	if warning == "" {
		return nil
	}
	saysNew := c.Pattern == putTenantCall && c.MustNotExist()
	if c.Prefers(PreferStrict) && !saysNew && c.Operation().CreatesTenants() {
		return &unresolved{detail: warning + " " + CreateHint, ambiguous: true}
	}
	c.Warn(warning)
	return nil
}

// tenantWithoutID is [Resolver.tenantID] for a text that cannot be an id.
func (r *Resolver) tenantWithoutID(c *api.Call, text string, by selection) (string, *unresolved) {
	named := r.withName(c, text)
	switch {
	case len(named) > 0 && by == byID:
		return "", &unresolved{detail: NameGivesNoAccess(text, named)}
	case len(named) > 0:
		return chooseNamed(c, text, named)
	}
	nearest := r.nearest(text)
	if len(nearest) == 0 {
		return text, nil // the handler rejects it, or finds nothing
	}
	if !c.Mutates() {
		c.Warn(api.ASCIIOnly(noSuchTenant(text, nearest)))
		return text, nil
	}
	return "", &unresolved{detail: noSuchTenant(text, nearest)}
}

// NameGivesNoAccess returns the error detail for a call that assigns an API key, an OAuth client or a domain to a
// tenant by its name instead of its id.
func NameGivesNoAccess(name string, ids []string) string {
	return fmt.Sprintf("%q is a name, and keys, clients and domains are given to an id. "+
		"Write the id, %s, or add --by-name (in the API: ?by_name=true).", name, someOf(ids))
}

// tenantWithName is [Resolver.tenantID] for a text that the caller calls a name.
func (r *Resolver) tenantWithName(c *api.Call, name string) (string, *unresolved) {
	named := r.withName(c, name)
	if len(named) == 0 {
		return "", &unresolved{detail: fmt.Sprintf("No tenant has the name %.128q.", name)}
	}
	return chooseNamed(c, name, named)
}

// chooseNamed returns the only one of the tenants with a name, and tells the caller its id.
func chooseNamed(c *api.Call, name string, ids []string) (string, *unresolved) {
	if len(ids) > 1 {
		detail := fmt.Sprintf("%d tenants have the name %q; give the id: %s.", len(ids), name, someOf(ids))
		return "", &unresolved{detail: detail, ambiguous: true}
	}
	c.TenantName = name
	c.Warn(fmt.Sprintf("%+q is taken as the name of the tenant %s.", name, ids[0]))
	return ids[0], nil
}

// withName returns the ids of the tenants with a name. An operator's name wins over a token's.
func (r *Resolver) withName(c *api.Call, name string) []string {
	if named, _ := r.namedInDatabase(c, name); len(named) > 0 { // without the database, the memory of this node decides
		return named
	}
	return tenantsNamed(r.Directory.Known(Search{Text: name}), name)
}

// findInDatabase reports whether text is the tenant of some object. Otherwise it returns the tenants to which operators
// have given that name. The database has a change before the memory of the nodes does.
func (r *Resolver) findInDatabase(c *api.Call, text string) (stored bool, named []string, err error) {
	if !r.Store.Configured() {
		return false, nil, nil
	}
	ctx, cancel := context.WithTimeout(c.R.Context(), api.LookupTimeout)
	defer cancel()
	if _, err := r.Store.Get(ctx, store.KindTenant, text); !errors.Is(err, store.ErrAbsent) {
		return err == nil, nil, err
	}
	for _, kind := range []string{store.KindKey, store.KindDomain} {
		owned, err := r.Store.List(ctx, store.Query{Kind: kind, Tenant: text, Limit: 1})
		if err != nil {
			return false, nil, err
		}
		if len(owned) > 0 && ownerOf(owned[0]) == text {
			return true, nil, nil
		}
	}
	named, err = r.namedInDatabase(c, text)
	return false, named, err
}

// namedInDatabase returns the tenants to which operators have given a name.
func (r *Resolver) namedInDatabase(c *api.Call, text string) (named []string, _ error) {
	if !r.Store.Configured() {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(c.R.Context(), api.LookupTimeout)
	defer cancel()
	words := append(api.PlainWords(strings.ToLower(text)), `"name":`)
	found, err := r.Store.Search(ctx, store.Query{Kind: store.KindTenant, Words: words}, func() []string {
		return tenantsNamed(r.Directory.Known(Search{Text: text}), text)
	})
	for id, o := range found {
		if t, err := store.Parse[store.Tenant](o); err == nil && strings.EqualFold(t.Name, text) {
			named = append(named, id)
		}
	}
	return named, err
}

// ownerOf returns the tenant of a key or a domain.
func ownerOf(o store.Object) string {
	d, _ := store.Parse[store.Domain](o) // what cannot be read belongs to nobody
	return d.Tenant
}

// tenantsNamed returns the ids of the tenants that have this name, in any case.
func tenantsNamed(known []KnownTenant, name string) (ids []string) {
	for _, t := range known {
		if strings.EqualFold(t.Name, name) || strings.EqualFold(t.TokenName, name) {
			ids = append(ids, t.ID)
		}
	}
	return ids
}

// knownElsewhere reports whether a tenant has a session, or has sent requests to another node or before a restart.
func (r *Resolver) knownElsewhere(c *api.Call, id string) bool {
	if !auth.ValidTenant(id) {
		return false
	}
	if len(r.Sessions.List(func(s *session.Record) bool { return s.Tenant == id })) > 0 {
		return true
	}
	ctx, cancel := context.WithTimeout(c.R.Context(), 2*api.LookupTimeout)
	defer cancel()
	if r.Directory.KnownInCluster(ctx, id) {
		return true
	}
	return r.HasUsage != nil && r.HasUsage(ctx, id)
}

// inAccessLogs reports whether a short search finds a request of the tenant.
func (r *Resolver) inAccessLogs(c *api.Call, id string) bool {
	ctx, cancel := context.WithTimeout(c.R.Context(), api.LookupTimeout)
	defer cancel()
	q := logapi.Query{Log: "access", Conditions: url.Values{"tenant": {id}, "limit": {"1"}}}
	page, _ := logapi.SearchNodes(ctx, r.LogNodes(), q, 1, "") // a partial result is good enough
	return page != nil && len(page.Items) > 0
}
