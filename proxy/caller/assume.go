package caller

import (
	"sluice/conf"
	"sluice/telemetry"
	"sluice/tenant/auth"
)

// CountIn makes a copy of the rules count in other metrics.
func (r *Rules) CountIn(metrics *telemetry.Metrics) { r.metrics = metrics }

// UseOnlyFile makes a copy of the rules know the tiers of the configuration, and nothing of the database.
func (r *Rules) UseOnlyFile(tiers map[string]bool, defaultTier string) {
	r.Directory = Directory{Tiers: tiers, DefaultTier: defaultTier}
	r.domains = nil
}

// Assume makes the request one of a caller whom an operator describes. Its own credentials are then not verified, no
// session is resumed, and no log-in begins. Only a dry run may call it.
func (x *Identification) Assume(c *conf.TestCaller) { x.assumed = c }

// HasUnverifiedCredential reports whether an assumed stranger has a credential, at which a route would look.
func (x *Identification) HasUnverifiedCredential() bool {
	return !x.assumed.HasCredential() && x.HadCredential() && x.rules.wantsIdentity(x.match.Candidates())
}

// HasUnknownClaims reports whether an assumed caller has a credential whose claims the operator has not described.
func (x *Identification) HasUnknownClaims() bool {
	return x.assumed.HasCredential() && x.assumed.Claims == nil
}

// verifyWith verifies a token, or the claims of an assumed caller.
func (x *Identification) verifyWith(v *auth.Verifier, token string) (*auth.Identity, error) {
	if x.assumed != nil {
		return v.Assume(x.assumed, x.head.Start)
	}
	return v.Verify(token, x.head.Start)
}
