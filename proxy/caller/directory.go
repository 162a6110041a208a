package caller

import (
	"bytes"
	"cmp"
	"errors"
	"log/slog"
	"slices"

	"sluice/internal/shardmap"
	"sluice/proxy/reject"
	"sluice/tenant/auth"
	"sluice/tenant/store"
)

// Directory has the operators' policies about callers. Its maps are immutable, so a copy can be changed.
type Directory struct {
	Keys      auth.Keyring
	Standings shardmap.Map[*Standing] // by tenant
	Clients   Clients
	Claims    *auth.TenantClaims // the tiers in the tenants' newest tokens

	Tiers       map[string]bool // that exist
	DefaultTier string
	SetTiers    map[string]int // how many Standings have each tier
}

// Standing has the decisions of operators about a tenant that apply whatever its credential claims.
type Standing struct {
	tier      string            // "": the token decides
	suspended *reject.Rejection // nil: it is not
}

// StandingOf returns the standing in a tenant's settings, or nil if they have none.
func StandingOf(t *store.Tenant) *Standing {
	if t.Tier == "" && t.Suspended == "" {
		return nil
	}
	s := &Standing{tier: t.Tier}
	if t.Suspended != "" {
		s.suspended = &reject.Rejection{Code: reject.Suspended, Detail: "The tenant is suspended: " + t.Suspended}
	}
	return s
}

// Tier returns the tier that an operator has set, or "". s may be nil.
func (s *Standing) Tier() string {
	if s == nil {
		return ""
	}
	return s.tier
}

// Suspension returns the rejection for the requests of a suspended tenant, or nil.
func (d *Directory) Suspension(tenant string) *reject.Rejection {
	if s, _ := d.Standings.Get(tenant); s != nil {
		return s.suspended
	}
	return nil
}

// Resolve returns the caller with an identity, which may be nil. The tier is an operator's, or else that of the
// tenant's newest token, or else the default tier.
func (d *Directory) Resolve(id *auth.Identity) Caller {
	c := Caller{Identity: id}
	d.setTenant(&c)
	return c
}

// setTenant sets tenant and tier by the identity, and returns the tenant's standing, or nil.
func (d *Directory) setTenant(c *Caller) *Standing {
	c.Tenant, c.Tier = "", ""
	if c.Identity == nil || c.Identity.Tenant == "" {
		return nil
	}
	c.Tenant = c.Identity.Tenant
	c.Tier, c.TierSource = d.Claims.TierOf(c.Identity), auth.TierFromToken
	standing, _ := d.Standings.Get(c.Tenant)
	byOperator := standing.Tier() != ""
	if byOperator {
		c.Tier, c.TierSource = standing.tier, auth.TierFromOperator
	}
	if !d.Tiers[c.Tier] {
		c.Tier = d.DefaultTier
		if !byOperator {
			c.TierSource = auth.TierFromDefault
		}
	}
	return standing
}

// UnusedTiers returns tiers that do not apply to a caller, for the explanation of a request: that of an operator
// or of the tenant's newest token if it is not configured, or else that of the request's own token.
func (d *Directory) UnusedTiers(c *Caller) (unknown, overruled string) {
	if c.Tenant == "" {
		return "", ""
	}
	if s, _ := d.Standings.Get(c.Tenant); s.Tier() != "" && s.tier != c.Tier {
		return s.tier, ""
	}
	own := c.Identity.Tier
	if c.TierSource == auth.TierFromDefault {
		return cmp.Or(d.Claims.Of(c.Tenant).Tier.Value, own), ""
	}
	if own != c.Tier {
		return "", own
	}
	return "", ""
}

// withClientsTenant gives a machine token without a tenant the tenant that has its client. id may be nil.
func (d *Directory) withClientsTenant(id *auth.Identity) *auth.Identity {
	if id == nil || id.Tenant != "" || id.Client == "" {
		return id
	}
	if tenants, _ := d.Clients.Get(id.Client); len(tenants) == 1 {
		return id.OfClientsTenant(tenants[0])
	}
	return id
}

// Clients has the tenants of each client of an identity provider. A client that two operators have given to different
// tenants at the same moment has several, and its tokens then have none.
type Clients = shardmap.Map[[]string]

// MoveClients changes clients for a new version of a tenant. was is the version before, or nil.
func MoveClients(clients *shardmap.Editor[[]string], was, now *store.Object, log *slog.Logger) {
	for _, client := range clientsOf(was) {
		tenants, _ := clients.Get(client)
		others := slices.DeleteFunc(slices.Clone(tenants), func(id string) bool { return id == now.ID })
		if len(others) == 0 {
			clients.Delete(client)
		} else {
			clients.Set(client, others)
		}
	}
	for _, client := range clientsOf(now) {
		tenants, _ := clients.Get(client)
		if slices.Contains(tenants, now.ID) {
			continue
		}
		if len(tenants) > 0 {
			log.Error("a client has several tenants, so its tokens have none", "object", now.ID, "client", client)
		}
		clients.Set(client, append(slices.Clip(tenants), now.ID))
	}
}

func clientsOf(tenant *store.Object) []string {
	if tenant == nil || !bytes.Contains(tenant.Body, []byte(`"clients"`)) { // this saves the parsing of most tenants
		return nil
	}
	t, _ := store.Parse[store.Tenant](*tenant) // the compiler of tenants reports a fault
	return t.Clients
}

// CompileKey compiles an API key. superAdmin is the permission that exempts from limits, or "".
func CompileKey(k *store.Key, superAdmin string, providers auth.Providers) (*auth.Key, error) {
	if len(k.Hash) != len(auth.KeyHash{}) || !auth.ValidTenant(k.Tenant) {
		return nil, errors.New("the key has no hash or no tenant")
	}
	out := &auth.Key{
		ID: k.ID, Hash: auth.KeyHash(k.Hash), Created: k.CreatedAt, Expires: k.Expires,
		Routes: k.Routes, Networks: k.Addresses,
		Identity: auth.Identity{
			Tenant: k.Tenant, TenantSource: auth.TenantFromKey, Subject: auth.KeySubjectPrefix + k.ID, Method: auth.MethodKey,
			Permissions: k.Permissions, Expires: k.Expires,
		},
	}
	if holder := k.Holder(); holder != nil {
		out.Maker = auth.KeyMaker{
			Issuer: holder.Issuer, Subject: providers.GlobalSubject(holder.Issuer, k.Tenant, holder.Subject),
			Subjects: k.Subjects(providers.GlobalSubject), Key: k.MakerKey(),
		}
	}
	out.Identity.SuperAdmin = superAdmin != "" && out.Identity.Has(superAdmin)
	if p := k.Rotated; p != nil && len(p.Hash) == len(auth.KeyHash{}) {
		out.Previous, out.PreviousUntil = auth.KeyHash(p.Hash), p.Until
	}
	return out, nil
}
