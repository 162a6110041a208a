package node

import (
	"context"

	"sluice/conf"
	"sluice/node/admin/tenantref"
)

// checkAdditions returns an error for each mistake that doc adds to the configuration in force, and that a start must
// accept: a start cannot know what is new, and tenants choose their names at any time.
func (a *app) checkAdditions(inForce, doc *conf.Document) conf.Problems {
	names := tenantref.AddedNames(context.Background(), doc, a.tenantsIn(inForce), a.tenantsIn(doc), a.tenancy)
	return append(doc.AddedIssuers(inForce), names...)
}

// tenantsIn returns the tenants that the settings of a file select.
func (a *app) tenantsIn(doc *conf.Document) []conf.TenantID {
	return append(tenantref.IDsIn(doc), a.gateway.TenantsInRules(doc)...)
}
