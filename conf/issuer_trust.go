package conf

import (
	"slices"
	"strings"
)

// An identity provider without tenants may name any tenant, and make super admins. That suits the platform's own
// provider, which is taken to be the first. Every further one must list its tenants, or say tenants: all.

// providerEntry is an entry of auth.issuers, or a login whose provider has none.
type providerEntry struct {
	path, issuer string
	forAll       bool // it lists no tenants
	saysAll      bool // with tenants: all
}

// providerEntries returns the issuers in their order, and then the logins by name. It leaves out Entra ID's issuer for
// all organizations if the tenant is the organization, because each then speaks only for itself.
func (d *Document) providerEntries() (entries []providerEntry) {
	add := func(path string, is *Issuer) {
		if strings.Contains(is.Issuer, "{tenantid}") && is.TenantClaim == "tid" {
			return
		}
		entries = append(entries, providerEntry{path, is.Issuer, len(is.Tenants) == 0, d.decided[path+".tenants"]})
	}
	for i := range d.Auth.Issuers {
		add(indexPath("auth.issuers", i), &d.Auth.Issuers[i])
	}
	for path, name := range members("auth.logins", d.Auth.Logins) {
		l := d.Auth.Logins[name]
		if !d.Auth.lists(l.Issuer) {
			add(path, new(d.Auth.IssuerOf(&l)))
		}
	}
	return entries
}

// lists reports whether auth.issuers has an entry for tokens with this iss claim.
func (a *Auth) lists(iss string) bool {
	return slices.ContainsFunc(a.Issuers, func(is Issuer) bool { return is.Names(iss) })
}

// UnboundedIssuers returns a warning for each identity provider, other than the first, that does not say for which
// tenants it speaks.
func (d *Document) UnboundedIssuers() Problems {
	entries := d.providerEntries()
	if len(entries) == 0 {
		return nil
	}
	return d.unbounded(entries, map[string]bool{entries[0].issuer: true}, SeverityWarning)
}

// AddedIssuers returns an error for each identity provider that d newly trusts for all tenants, beside another one and
// without saying so. The order of the file does not decide, because a new entry may stand anywhere.
func (d *Document) AddedIssuers(before *Document) Problems {
	was, is := before.providerEntries(), d.providerEntries()
	present := map[string]bool{}
	for _, e := range is {
		present[e.issuer] = true
	}
	if len(present) < 2 {
		return nil
	}
	trusted := map[string]bool{}
	for _, e := range was {
		if e.forAll {
			trusted[e.issuer] = true
		}
	}
	ownIsReplaced := len(was) > 0 && was[0].forAll && !present[was[0].issuer]
	if len(was) == 0 || (ownIsReplaced && !hasIssuer(was, is[0].issuer)) {
		trusted[is[0].issuer] = true
	}
	return d.unbounded(is, trusted, SeverityError)
}

func hasIssuer(entries []providerEntry, issuer string) bool {
	return slices.ContainsFunc(entries, func(e providerEntry) bool { return e.issuer == issuer })
}

// unbounded returns a problem for each entry without tenants whose issuer is neither in trusted, nor has tenants: all
// in any entry. It adds the latter to trusted.
func (d *Document) unbounded(entries []providerEntry, trusted map[string]bool, severity Severity) (problems Problems) {
	for _, e := range entries {
		if e.saysAll {
			trusted[e.issuer] = true
		}
	}
	for _, e := range entries {
		if e.forAll && !trusted[e.issuer] {
			problems = append(problems, Problem{
				Position: d.Pos(e.path), Path: e.path, Severity: severity,
				Message: "a further issuer without tenants can act as any tenant, and make super admins",
				Hint:    "for a customer's provider, add `tenants: [ID]`; for one of your own, add `tenants: all`",
			})
		}
	}
	return problems
}
