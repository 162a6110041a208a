package caller

import (
	"hash/maphash"
	"net/netip"

	"sluice/telemetry"
	"sluice/tenant/auth"
)

// Caller is who has sent a request.
type Caller struct {
	Address    netip.Addr
	Identity   *auth.Identity // nil: anonymous
	Tenant     string         // "": none
	Tier       string         // the one that applies; "" without a tenant
	TierSource string         // one of the constants auth.TierFrom
	Key        *auth.Key      // nil: the credential is no API key

	onOpenRoute bool // the route ignores credentials

	visitedTenant, visitedTier string // of the domain at which a caller without an identity is; "": none
}

// KeyID returns the id of the caller's API key, or "".
func (c *Caller) KeyID() string {
	if c.Key == nil {
		return ""
	}
	return c.Key.ID
}

// Subject returns the subject of the caller's credential, or "".
func (c *Caller) Subject() string {
	if c.Identity == nil {
		return ""
	}
	return c.Identity.Subject
}

// IsSuperAdmin reports whether the caller has auth.super_admin_permission.
func (c *Caller) IsSuperAdmin() bool { return c.Identity != nil && c.Identity.SuperAdmin }

// Proven returns tenant and tier, unless only the domain names them. Clients choose the host, so it opens no route.
func (c *Caller) Proven() (tenant, tier string) {
	if c.Identity.Anonymous() {
		return "", ""
	}
	return c.Tenant, c.Tier
}

// Forwarded returns tenant and tier for the service. Where a route looks at credentials, the service takes them as
// proof of one. So it gets those of a domain only on a route with visitors: tenant that ignores credentials.
func (c *Caller) Forwarded() (tenant, tier string) {
	if c.onOpenRoute {
		return c.Tenant, c.Tier
	}
	return c.Proven()
}

// Routed returns the tenant and tier that decide where a request goes, and whether it is suspended: those of the
// caller, or for an anonymous one those of the domain. They must grant nothing, and cost that tenant nothing.
func (c *Caller) Routed() (tenant, tier string) {
	if c.Tenant != "" {
		return c.Tenant, c.Tier
	}
	return c.visitedTenant, c.visitedTier
}

var hashSeed = maphash.MakeSeed()

// Hash identifies the caller within this process, for fair shares: by its tenant, or else by its address.
func (c *Caller) Hash() uint64 {
	if c.Tenant != "" {
		return maphash.String(hashSeed, c.Tenant)
	}
	return c.AddressHash()
}

// PrivateHash identifies the caller within this process, for cached data that other callers must not notice: by its
// proven tenant, or else by its subject, or else by its address.
func (c *Caller) PrivateHash() uint64 {
	if tenant, _ := c.Proven(); tenant != "" {
		return maphash.String(hashSeed, tenant)
	}
	if id := c.Identity; id != nil && id.Subject != "" { // a subject is unique only for those who vouch for it
		return maphash.Comparable(hashSeed, [...]string{id.Method, id.Issuer, id.Subject})
	}
	return c.AddressHash()
}

// AddressHash identifies the caller's address within this process.
func (c *Caller) AddressHash() uint64 {
	a := c.Address
	if a.Is6() { // one customer has a whole /64
		network, _ := a.Prefix(64) // never fails for IPv6
		a = network.Addr()
	}
	return maphash.Comparable(hashSeed, a)
}

// Record writes the caller into an access record.
func (c *Caller) Record(rec *telemetry.Record) {
	rec.Auth, rec.KeyID = telemetry.AuthAnonymous, c.KeyID()
	id := c.Identity
	if id == nil {
		return
	}
	rec.Auth, rec.Subject = id.Method, id.Subject
	if c.Tenant != "" {
		rec.Tenant, rec.TenantSource = c.Tenant, id.TenantSource
		rec.Tier = c.Tier
	}
}
