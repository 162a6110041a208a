package caller

import (
	"net/netip"
	"time"

	"sluice/proxy/weblogin"
	"sluice/tenant/auth"
)

// Proof is the part of an identification that an open stream keeps, so that its credential can be checked again.
type Proof struct {
	identity *auth.Identity
	tenant   string
	address  netip.Addr
	key      string          // the API key as it was sent; "": none
	session  *weblogin.State // nil: none
	route    *Route
	expires  time.Time
}

// never is the end of credentials that do not expire.
var never = time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)

// Proof returns the proof of an accepted request. It is valid as long as the request.
func (x *Identification) Proof() Proof {
	tenant, _ := x.Routed()
	p := Proof{identity: x.Identity, tenant: tenant, address: x.Address, route: x.route, expires: never}
	if x.HasSession() {
		p.session = x.Login
	}
	if x.Key != nil {
		p.key = x.Credential.Text
	}
	if id := x.Identity; id != nil && !id.Expires.IsZero() {
		p.expires = id.Expires
		if x.Key == nil {
			p.expires = id.Expires.Add(x.rules.leeway)
		}
	}
	return p
}

// OutliveToken makes the proof count after its token has expired. Keys and sessions still end it.
func (p *Proof) OutliveToken() {
	if p.key == "" {
		p.expires = never
	}
}

// FirstReview returns when a proof must be reviewed if no rule changes. A session may have ended already.
func (p *Proof) FirstReview() time.Time {
	if p.session != nil {
		return time.Time{}
	}
	return p.expires
}

// Lapse is why a proof does not count any more.
type Lapse uint8

// Results of a review.
const (
	Valid Lapse = iota
	KeyInvalid
	SessionEnded
	SigningKeyWithdrawn
	TokenExpired
	TenantSuspended
)

// Review checks a proof against these rules, and returns when to check it again. Settings of routes do not count,
// because a reload ends no stream. Any goroutine may call it.
func (r *Rules) Review(p *Proof, now time.Time) (_ Lapse, until time.Time) {
	until = p.expires
	if p.key != "" {
		k, err := r.Keys.Check(r.keyPrefix, p.key, p.address, now)
		if err != nil || !k.AllowsRoute(p.route.name, p.route.path) || !k.Identity.HasAll(p.route.require) {
			return KeyInvalid, until
		}
		if now.Before(k.PreviousUntil) && k.PreviousUntil.Before(until) {
			until = k.PreviousUntil // the stream may use the key from before the rotation
		}
	}
	if p.session != nil {
		var id *auth.Identity
		id, until = p.session.Review(now)
		if id == nil || !id.HasAll(p.route.require) {
			return SessionEnded, until
		}
	}
	switch {
	case p.identity.Withdrawn():
		return SigningKeyWithdrawn, until
	case p.key == "" && !r.keepExpired && !now.Before(p.expires):
		return TokenExpired, until
	case p.tenant != "" && r.Suspension(p.tenant) != nil:
		return TenantSuspended, until
	}
	return Valid, until
}
