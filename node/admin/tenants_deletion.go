package admin

import (
	"slices"

	"sluice/tenant/store"
	"sluice/waf/bans"
)

// This file tells the operator what outlasts the deletion of a tenant.

// warnOfSuspensions names the deleted tenants that stay suspended.
func (c *call) warnOfSuspensions(changes []store.TenantChange, changed []store.Object) {
	var suspended []string
	for _, o := range changed {
		isDeletion := func(change store.TenantChange) bool { return change.ID == o.ID && change.Body == nil }
		if o.Kind == store.KindTenant && o.Body != nil && slices.ContainsFunc(changes, isDeletion) {
			suspended = append(suspended, o.ID)
		}
	}
	if len(suspended) > 0 {
		c.warn("Tokens outlive a deletion, so the suspension of " + listed(suspended) + " holds until you resume it.")
	}
}

// warnOfExceptions names the security rules and allowances of deleted tenants. They are objects of their own, which may
// need a higher role to delete, and a new customer with the same id would get them.
func (c *call) warnOfExceptions(changes []store.TenantChange) {
	deleted := map[string]bool{}
	for _, change := range changes {
		if change.Body == nil {
			deleted[change.ID] = true
		}
	}
	if len(deleted) == 0 {
		return
	}
	var targets []string
	isDeleted := func(part bans.Target) bool { return part.Kind == bans.Tenant && deleted[part.Value] }
	for _, e := range c.s.deps.Bans.Entries(bans.Allowed) {
		if slices.ContainsFunc(e.Parts(), isDeleted) {
			targets = append(targets, asciiOnly(e.Target.String()))
		}
	}
	if len(targets) > 0 {
		c.warn("These ban exceptions stay, also for a new tenant with the same id: " + listed(targets) + ".")
	}
	switch rules, err := c.securityRulesOf(deleted); {
	case err != nil:
		c.warn("A deleted tenant's security rules stay. They cannot be listed at the moment.")
	case len(rules) > 0:
		c.warn("These security rules stay, also for a new tenant with the same id: " + listed(rules) + ".")
	}
}

// securityRulesOf returns the names of the security rules for some tenants.
func (c *call) securityRulesOf(tenants map[string]bool) (names []string, err error) {
	all, err := c.s.deps.Store.List(c.r.Context(), store.Query{Kind: store.KindSecurityRule, Limit: maxSecurityRules})
	if err != nil {
		return nil, err
	}
	for _, o := range all {
		rule, err := store.Parse[store.SecurityRule](o)
		if err != nil {
			return nil, err
		}
		if tenants[rule.Tenant] {
			names = append(names, asciiOnly(o.ID))
		}
	}
	return names, nil
}
