package quota

import (
	"strings"
	"time"

	"sluice/limiter"
	"sluice/proxy/caller"
	"sluice/proxy/inbound"
	"sluice/telemetry"
	"sluice/tenant/plan"
)

// request has the facts about a request that all steps read.
type request struct {
	limits  *Limits
	plan    Plan // zero until the quotas are listed
	limiter *limiter.Limiter
	head    *inbound.Head
	caller  *caller.Caller
	record  *telemetry.Record // gets the results
	start   time.Time
	now     limiter.Instant

	route      *Route // nil: none is selected yet
	otherRoute *Route // that of another reading of the request; nil: none

	paidBursts []limiter.Key // see Admission.PayBursts
	overShared bool          // see Admission.IsOverSharedLimit

	terms    Terms
	endpoint string // in usage; "": the record's operation
}

// hasQuotas reports whether quotas apply to the request. A preflight costs nothing.
func (r *request) hasQuotas() bool {
	return r.route != nil && !r.head.Preflight && !r.caller.IsSuperAdmin()
}

// resultIfOver returns what becomes of the request if it is over a limit.
func (r *request) resultIfOver() string {
	for _, b := range r.limits.Bypasses {
		forTenant := b.Tenant == "" || b.Tenant == r.caller.Tenant
		forRoute := b.Route == "" || (r.route != nil && b.Route == r.route.name)
		if forTenant && forRoute && r.start.Before(b.Until) {
			return telemetry.LimitBypass
		}
	}
	if r.limits.allLifted {
		return telemetry.LimitShadow
	}
	return telemetry.LimitRefuse
}

func (r *request) recordResult(limit string, metrics *telemetry.LimitMetrics, result, zone string) {
	r.record.Limit = limit
	r.record.LimitResult, r.record.Zone = result, zone
	metrics.Decided(result, zone)
}

// makerOf returns the id of the key that has made the caller's key if l has its limit, or else "".
func (r *request) makerOf(l *line) string {
	if l.role != ofMaker {
		return ""
	}
	return r.caller.Key.Maker.Key
}

// countsInTier reports whether the limits of a tier apply to the request.
func (r *request) countsInTier() bool { return r.plan.tier != nil && r.caller.Tenant != "" }

func (r *request) tenantKey(rule *limiter.Rule) limiter.Key {
	return r.limiter.KeyString(rule, r.plan.tenant)
}

func (r *request) addressKey(rule *limiter.Rule) limiter.Key {
	return r.limiter.KeyAddr(rule, r.caller.Address)
}

// anonymousKey returns the key under which limits.anonymous counts the client. Each namespace has its own count,
// because each sets the cost of its rules.
func (r *request) anonymousKey(rule *limiter.Rule) limiter.Key {
	if r.route.namespace == "" {
		return r.addressKey(rule)
	}
	client := r.client()
	return r.limiter.KeyString(rule, r.route.namespace, string(client[:]))
}

// client returns the part of the caller's address that limits count.
func (r *request) client() [16]byte {
	address := r.caller.Address.As16()
	if r.caller.Address.Unmap().Is6() {
		clear(address[8:]) // a /64 is one client
	}
	return address
}

// routeKey returns the key under which a route's limit counts the caller. A caller without the tenant, subject or value
// is counted by address, and never passes uncounted. Two tenants at one address then have a count each.
func (r *request) routeKey(rule *limiter.Rule, by string) limiter.Key {
	switch {
	case by == plan.ByRoute:
		return r.limiter.KeyString(rule, "")
	case by == "subject" && r.caller.Key != nil && r.caller.Key.Maker.Subject != "":
		return r.limiter.KeyString(rule, r.caller.Key.Maker.Issuer, r.caller.Key.Maker.Subject)
	case by == "subject" && r.caller.Identity != nil && r.caller.Identity.Subject != "":
		return r.limiter.KeyString(rule, r.caller.Identity.Issuer, r.caller.Identity.GlobalSubject())
	case by == "tenant" && r.plan.tenant != "":
		if count := r.selfServiceCount(); count != "" {
			return r.limiter.KeyString(rule, r.plan.tenant, count)
		}
		return r.tenantKey(rule)
	case by == "subject" && r.plan.tenant != "" && !r.caller.Identity.Anonymous(), // a visitor chooses the domain
		strings.Contains(by, ":") && r.plan.tenant != "":
		client := r.client()
		return r.limiter.KeyValue(rule, r.plan.tenant, "", string(client[:])) // the key of a value has only two parts
	}
	return r.addressKey(rule)
}

// selfServiceCount names a further count of the tenant in the rate limit of self-service, or returns "". Whoever can
// revoke a key has another count than that key, which could otherwise prevent its own revocation.
func (r *request) selfServiceCount() string {
	switch {
	case !r.route.selfService || !r.caller.Identity.HasAll(r.limits.selfService.Keys.Require):
		return ""
	case r.caller.Key == nil:
		return "people who manage keys"
	case r.caller.Key.Maker.Key == "":
		return "keys that manage keys"
	}
	return ""
}
