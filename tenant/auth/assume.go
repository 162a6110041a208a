package auth

import (
	"maps"
	"time"

	"sluice/conf"
)

// Assume returns the identity of a caller whom an operator describes, or an *Error if a token with its claims would be
// rejected. It proves nothing, so only a dry run may call it. It fetches, caches and counts nothing.
func (v *Verifier) Assume(c *conf.TestCaller, now time.Time) (*Identity, error) {
	if c.Claims == nil {
		id := &Identity{Method: MethodJWT, Tenant: c.Tenant, Tier: c.Tier, Permissions: c.Permissions, Age: ageOf(nil, now)}
		id.Scopes = c.Permissions
		id.Subject = "example"
		id.SuperAdmin = v.settings.superAdmin != "" && id.Has(v.settings.superAdmin)
		return id, nil
	}
	claims := maps.Clone(c.Claims) // no test may begin to fail because time passes
	claims["exp"] = float64(now.Add(time.Hour).Unix())
	delete(claims, "nbf")
	is, err := v.issuerFor(claims)
	if err != nil {
		return nil, err
	}
	if err := is.check(claims, now); err != nil {
		return nil, err
	}
	id, err := v.identityOf(claims, is, now)
	if err != nil {
		return nil, err
	}
	return id, nil
}
