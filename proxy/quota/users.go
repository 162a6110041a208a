package quota

import (
	"log/slog"

	"sluice/limiter"
	"sluice/telemetry"
)

// addUserLimits adds the limits for each user of the tenant's tier. They come before the tenant's own: the limiter
// reserves in order, and the requests of a looping user must not hold the tenant's tokens while they wait for their
// 429.
func (t *transaction) addUserLimits() {
	for _, l := range t.request.plan.ofTier().perUser {
		t.addOfTier(l)
	}
}

func (r *request) hasSubject() bool {
	return r.caller.Identity != nil && r.caller.Identity.Subject != ""
}

// userKey returns the key under which a tier's limit for each user counts the caller. Unlike on a route, an API key
// does not count as its maker, whose browsing could otherwise stop production.
func (r *request) userKey(rule *limiter.Rule) limiter.Key {
	switch {
	case r.caller.Key != nil:
		return r.limiter.KeyString(rule, r.plan.tenant, r.caller.Key.ID)
	case r.hasSubject():
		return r.limiter.KeyString(rule, r.plan.tenant, r.caller.Identity.Issuer, r.caller.Identity.Subject)
	}
	client := r.client()
	return r.limiter.KeyValue(rule, r.plan.tenant, "", string(client[:]))
}

// enroll reports whether the caller may have a count under l, a limit for each user. Otherwise l does not apply: a
// shared count would reject the users of a large tenant, and whoever can make up subjects evades the limit anyway.
func (r *request) enroll(users *roster, l *rateLimit) bool {
	if !r.hasSubject() { // the limiter bounds the counts of addresses itself
		return true
	}
	rule := l.rule.In(r.now)
	if users.admit(r.tenantKey(rule), r.userKey(rule), r.now.MonoNS, rule.Window()) {
		return true
	}
	users.warnings.Warn(r.limits.node.Log, "a tenant has too many users to count, so a limit skips the further ones",
		slog.String(telemetry.KeyTenant, r.plan.tenant), slog.String("limit", l.Name))
	return false
}

// userText names the caller whom a limit for each user counts, at the beginning of a sentence.
func (r *request) userText() string {
	switch {
	case r.caller.Key != nil:
		return "The API key " + r.caller.Key.ID
	case r.hasSubject():
		return "This user"
	}
	return "This address"
}
