// Package domainapi serves the domains of tenants, and pending claims. A claim is a customer's request for a domain
// whose ownership has not yet been proven with a DNS TXT record.
//
// A domain belongs to one tenant. Another tenant can get it only after it has been removed or given up.
package domainapi
