package conf

import (
	"net/netip"
	"reflect"
	"slices"
	"strings"
)

// Role says what a setting of a [Route] does to requests. Roles combine as bits. The conditions, the name and tuning
// such as timeouts have none.
type Role uint8

// The roles. All but Destination protect.
const (
	Access      Role = 1 << iota // rejects some callers
	Identity                     // depends on who the caller is, or says how that is found out
	Transport                    // demands a secure connection
	Traffic                      // limits, inspects, changes or responds to the requests of admitted callers
	Destination                  // chooses the service

	AllRoles = Access | Identity | Transport | Traffic | Destination
)

var roleNames = map[string]Role{
	"none": 0, "access": Access, "identity": Identity, "transport": Transport, "traffic": Traffic,
	"destination": Destination,
}

// Has reports whether r has one of the roles.
func (r Role) Has(roles Role) bool { return r&roles != 0 }

// routeSetting is the declaration of one field of [Route].
type routeSetting struct {
	key          string // "": no file can set it
	index        int
	role         Role
	inPolicy     bool
	emptyOptsOut bool // {} means the same as no value
}

var (
	routeType     = reflect.TypeFor[Route]()
	routeSettings = declaredSettings(routeType)
)

func declaredSettings(t reflect.Type) (all []routeSetting) {
	for f := range t.Fields() {
		all = append(all, routeSetting{
			key:          f.Tag.Get("yaml"),
			index:        f.Index[0],
			role:         parseRole(f.Tag.Get("role")),
			inPolicy:     slices.Contains(strings.Split(f.Tag.Get("in"), ","), "policy"),
			emptyOptsOut: f.Tag.Get("optout") == "{}",
		})
	}
	return all
}

// parseRole fails closed: a tag that is missing or misspelt means all roles.
func parseRole(tag string) (role Role) {
	for name := range strings.SplitSeq(tag, ",") {
		one, known := roleNames[name]
		if !known {
			return AllRoles
		}
		role |= one
	}
	return role
}

// RouteKeys returns the keys of the settings that have one of the roles.
func RouteKeys(roles Role) (keys []string) {
	for _, s := range routeSettings {
		if s.role.Has(roles) {
			keys = append(keys, s.key)
		}
	}
	return keys
}

// PolicyKeys are the keys of the settings that a RoutePolicy may have.
var PolicyKeys = policyKeys()

func policyKeys() (keys []string) {
	for _, s := range routeSettings {
		if s.inPolicy {
			keys = append(keys, s.key)
		}
	}
	return keys
}

// uses reports whether r has a setting with one of the roles.
func (r *Route) uses(roles Role) bool {
	fields := reflect.ValueOf(r).Elem()
	return slices.ContainsFunc(routeSettings, func(s routeSetting) bool {
		return s.role.Has(roles) && !empty(fields.Field(s.index))
	})
}

// LostIn returns the roles of what r does and other does not: what is lost when other serves a request of r. It is the
// only comparison of the strictness of routes. A setting is lost whenever it differs, unless [orderedSettings] knows
// that the value in other is at least as strict.
func (r *Route) LostIn(other *Route) Role { return r.lostIn(other, false) }

// AddsNothingTo reports whether other has all protections that r sets. Unlike for [Route.LostIn], it may do more to
// requests than r, and give them another path.
func (r *Route) AddsNothingTo(other *Route) bool {
	return r.withoutNewPath().lostIn(other.withoutNewPath(), true)&^Destination == 0
}

// DoesAllOf reports whether nothing is lost when r serves a request of other, and other only chooses its new path.
func (r *Route) DoesAllOf(other *Route) bool {
	return other.withoutNewPath().LostIn(r.withoutNewPath()) == 0
}

func (r *Route) withoutNewPath() *Route {
	route := *r
	route.Strip = ""
	if r.Request == nil {
		return &route
	}
	route.Request = new(*r.Request)
	route.Request.Path = nil
	if *route.Request == (RequestChanges{}) {
		route.Request = nil
	}
	return &route
}

// lostIn is LostIn. With onlySet, the settings that r leaves empty do not count.
func (r *Route) lostIn(other *Route, onlySet bool) (lost Role) {
	own := reflect.ValueOf(r).Elem()
	for _, s := range routeSettings {
		if s.role == 0 || (onlySet && s.isUnset(own.Field(s.index))) {
			continue
		}
		lost |= s.lost(r, other)
	}
	return lost
}

func (s routeSetting) isUnset(value reflect.Value) bool {
	return empty(value) || (s.emptyOptsOut && !hasContent(value))
}

// lost is [Route.LostIn] for one setting.
func (s routeSetting) lost(r, other *Route) Role {
	mine := reflect.ValueOf(r).Elem().Field(s.index)
	theirs := reflect.ValueOf(other).Elem().Field(s.index)
	if reflect.DeepEqual(mine.Addr().Interface(), theirs.Addr().Interface()) {
		return 0
	}
	if compare := orderedSettings[s.key]; compare != nil {
		return compare(r, other, s.role)
	}
	if s.emptyOptsOut && s.isUnset(mine) && s.isUnset(theirs) {
		return 0
	}
	return s.role
}

// orderedSettings has the settings of which one value can be stricter than another. Each function gets two routes that
// differ in the setting, and returns what is lost of its role.
var orderedSettings = map[string]func(r, other *Route, role Role) Role{
	"auth":       lostAuth,
	"ip":         lostAddressLists,
	"authorizer": lostIf(func(r, _ *Route) bool { return r.Authorizer != "" }),
	"allow":      lostIf(func(r, _ *Route) bool { return r.Allow != "" }),
	"https_only": lostIf(func(r, _ *Route) bool { return r.HTTPSOnly }),
	"limit":      lostIf(func(r, _ *Route) bool { return r.EnforcedLimit() != nil }),
	"require":    lostIf(func(r, other *Route) bool { return !subset(r.Require, other.Require) }),
	"max_body":   lostIf(admitsLargerBody),
	"cost":       lostIf(chargesLess),
	"visitors":   lostIf(givesVisitorsATenant),
}

func lostIf(weaker func(r, other *Route) bool) func(r, other *Route, role Role) Role {
	return func(r, other *Route, role Role) Role {
		if weaker(r, other) {
			return role
		}
		return 0
	}
}

func lostAuth(r, other *Route, role Role) Role {
	switch {
	case r.Auth == "none" || other.Auth == "required":
		return 0
	case r.Auth == "required":
		return role
	}
	return Identity // optional admits everybody, but knows those with a credential
}

func lostAddressLists(r, other *Route, role Role) Role {
	if len(r.IP.Deny) == 0 && len(other.IP.Allow) == 0 {
		return 0
	}
	exempted := func(p Prefix) bool { return !coveredBy(r.IP.Allow, p.Prefix) }
	exemptsMore := len(r.IP.Deny) > 0 && slices.ContainsFunc(other.IP.Allow, exempted)
	if !subset(r.IP.Deny, other.IP.Deny) || exemptsMore {
		return role
	}
	return Traffic // other admits nobody whom r denies, but allow lists also override those of the firewall
}

// coveredBy reports whether one of the networks contains all of p.
func coveredBy(networks []Prefix, p netip.Prefix) bool {
	return slices.ContainsFunc(networks, func(n Prefix) bool { return n.Bits() <= p.Bits() && n.Contains(p.Addr()) })
}

func givesVisitorsATenant(_, other *Route) bool {
	return other.Visitors == VisitorsAsTenant && other.Auth != "required"
}

func admitsLargerBody(r, other *Route) bool {
	if r.MaxBody == 0 { // any size
		return false
	}
	return other.MaxBody == 0 || other.MaxBody > r.MaxBody
}

// chargesLess also reports true for costs that cannot be compared, because they differ in more than the fixed part.
func chargesLess(r, other *Route) bool {
	raised := r.Cost
	raised.Each = max(r.Cost.Each, other.Cost.Each)
	return !reflect.DeepEqual(raised, other.Cost)
}

// subset reports whether all has every item of some.
func subset[T comparable](some, all []T) bool {
	return !slices.ContainsFunc(some, func(item T) bool { return !slices.Contains(all, item) })
}

// hasAudienceOf reports whether r is for all tenants and tiers that other is for.
func (r *Route) hasAudienceOf(other *Route) bool {
	return within(other.Tenants, r.Tenants) && within(other.Tiers, r.Tiers)
}
