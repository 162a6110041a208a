package auth

import (
	"maps"
	"slices"

	"sluice/conf"
)

// Providers has the tenants for which each identity provider of a configuration speaks, by the name of its issuer.
// With it, the person who made an API key gets the name that their token has. It is immutable.
type Providers map[string][]string

// allTenants stands in [Providers] for an issuer or a login that lists no tenants.
const allTenants = ""

// ProvidersOf returns the providers of the issuers and the logins.
func ProvidersOf(a *conf.Auth) Providers {
	issuers := slices.Clone(a.Issuers)
	for _, name := range slices.Sorted(maps.Keys(a.Logins)) {
		issuers = append(issuers, a.IssuerOf(new(a.Logins[name])))
	}
	p := Providers{}
	for _, is := range issuers {
		p[is.Issuer] = append(p[is.Issuer], is.Tenants...)
		if len(is.Tenants) == 0 {
			p[is.Issuer] = append(p[is.Issuer], allTenants)
		}
	}
	return p
}

// GlobalSubject is [Identity.GlobalSubject] for a person whose token is not at hand. The subjects of a provider that is
// no longer configured are qualified too, so that a ban of TENANT/SUBJECT outlasts the provider.
func (p Providers) GlobalSubject(iss, tenant, subject string) string {
	if iss == "" { // of a certificate or an API key
		return subject
	}
	tenants := p.tenantsOf(iss)
	local := slices.Contains(tenants, tenant) || !slices.Contains(tenants, allTenants)
	id := Identity{Tenant: tenant, Subject: subject, localSubject: local}
	return id.GlobalSubject()
}

// tenantsOf chooses the issuer as [Verifier.issuersOf] does.
func (p Providers) tenantsOf(iss string) []string {
	if tenants, exact := p[iss]; exact {
		return tenants
	}
	for name, tenants := range p {
		if (&conf.Issuer{Issuer: name}).Names(iss) {
			return tenants
		}
	}
	return nil
}
