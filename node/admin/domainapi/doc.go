// Package domainapi serves the domains of tenants, and the claims to domains that customers have not proven yet.
//
// A domain belongs to one tenant. Another tenant can get it only after it has been removed or given up.
package domainapi
