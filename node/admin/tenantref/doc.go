// Package tenantref finds the tenants in the path, the query and the body of a call, and replaces names by ids before a
// handler sees them. So it also covers calls that are added later.
//
// There is no register of tenants, because an issuer can name a new one at any time. A tenant is known when it has
// settings, a key, a domain or a session, or has sent a request. A tenant may choose its own name, so a call that gives
// access accepts a name only with the parameter by_name.
package tenantref
