package auth

import (
	"strings"
	"sync/atomic"

	"sluice/internal/shardmap"
)

// Domain is a host name or wildcard that belongs to a tenant.
type Domain struct {
	Name string
	// Visitor is the identity of requests to the domain that have no credential, on routes with visitors: tenant.
	Visitor *Identity
}

// Domains has the domains of tenants. The zero value has none. Any number of goroutines may read it while one changes
// it.
type Domains struct {
	byName atomic.Pointer[shardmap.Map[Domain]] // nil: there are none
}

// Change sets the tenants of some domains, and removes others.
func (d *Domains) Change(tenants map[string]string, gone []string) {
	var next shardmap.Map[Domain]
	if now := d.byName.Load(); now != nil {
		next = *now
	}
	set := make(map[string]Domain, len(tenants))
	visitors := make(map[string]*Identity)
	for name, tenant := range tenants {
		if visitors[tenant] == nil {
			visitors[tenant] = &Identity{Tenant: tenant, TenantSource: TenantFromDomain, Method: MethodAnonymous}
		}
		set[name] = Domain{name, visitors[tenant]}
	}
	next = next.With(set, gone...)
	if next.Len() == 0 {
		d.byName.Store(nil)
	} else {
		d.byName.Store(&next)
	}
}

// Empty reports whether there is no domain. d may be nil.
func (d *Domains) Empty() bool { return d == nil || d.byName.Load() == nil }

// Find returns the domain of a host, which may have a port: the one of that name, or else the wildcard of one label.
func (d *Domains) Find(host string) (Domain, bool) {
	byName := d.byName.Load()
	if byName == nil {
		return Domain{}, false
	}
	host, _, _ = strings.Cut(host, ":")
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	found, ok := byName.Get(host)
	if dot := strings.IndexByte(host, '.'); !ok && dot > 0 {
		return byName.Get("*" + host[dot:])
	}
	return found, ok
}

// errOtherDomain refuses a caller at the domain of another tenant.
var errOtherDomain = forbidden(ReasonTenantMismatch, "The credential belongs to another tenant than this domain")

// Check returns an error if id, which may be nil, is of another tenant than the domain.
func (d Domain) Check(id *Identity) error {
	if id != nil && id.Tenant != "" && id.Tenant != d.Visitor.Tenant {
		return errOtherDomain
	}
	return nil
}
