// Package tenantapi serves the settings of tenants, tiers, raises of limits, and bypasses. The rules about limits are
// in package tenant/plan.
//
// A call that raises a limit never lowers it. Deleting a tenant also deletes its API keys and domains, but a suspension
// stays. Bypasses work without the database.
package tenantapi
