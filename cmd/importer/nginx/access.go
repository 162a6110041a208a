package nginx

import (
	"slices"
	"strconv"
	"strings"

	crossplane "github.com/nginxinc/nginx-go-crossplane"

	"sluice/cmd/importer/draft"
	"sluice/conf"
)

// access carries over who may use a location, and those that the request has passed.
func (m *migration) access(r *request, e *draft.Route) {
	e.Value.IP = r.route.IP
	for _, s := range r.scopes() {
		rules := m.accessRules(s, e)
		// With satisfy any, one of the checks is enough.
		satisfyAny := s.value(m, "satisfy") == "any" && len(rules) > 0
		credentialsOptional := satisfyAny && admitsEverybody(rules)
		closed := false
		for _, d := range guards(s) {
			m.useAll(d)
			switch {
			case d == r.authRequest:
				closed = true
			case len(d.Args) > 0 && m.resolve(r, d.Args[0]) == "off": // also by a variable
			case credentialsOptional && credential(d.Directive):
			default:
				draft.Close(e, source(d), guardReason(d))
				closed = true
			}
		}
		if satisfyAny && closed {
			m.lose(e, s.one("satisfy"), "the credential is required from every address")
			continue
		}
		draft.Restrict(&e.Value, rules)
	}
}

func admitsEverybody(rules []draft.AccessRule) bool {
	return len(rules) >= len(draft.Everybody) && rules[0].Allow && rules[0].Network.Bits() == 0
}

// accessRules returns what allow and deny say.
func (m *migration) accessRules(s *scope, e *draft.Route) (rules []draft.AccessRule) {
	for _, d := range s.all("allow", "deny") {
		m.use(d)
		networks := []string{strings.Join(d.Args, " ")}
		if networks[0] == "all" {
			networks = []string{"0.0.0.0/0", "::/0"}
		}
		found, wrong := draft.AccessRules(d.Directive == "allow", networks)
		switch {
		case wrong == nil || wrong[0] == "unix:":
			rules = append(rules, found...)
		case d.Directive == "deny":
			draft.Close(e, source(d), "this is not a network")
		default:
			m.lose(e, d, "this is not a network")
		}
	}
	return rules
}

// guards returns the directives that hold in s, may refuse callers, and have no counterpart in sluice.
func guards(s *scope) (found crossplane.Directives) {
	inner := map[string]bool{}
	for ; s != nil; s = s.around {
		begin := len(found)
		for _, d := range s.ownGuards() {
			if !inner[d.Directive] || d.Directive == "include" {
				found = append(found, d)
			}
		}
		for _, d := range found[begin:] {
			inner[d.Directive] = true
		}
	}
	return found
}

// limits carries over the rate limits and the concurrency limits of a request.
func (m *migration) limits(r *request, e *draft.Route) {
	for _, d := range slices.Concat(m.enforced(r, "limit_req"), m.enforced(r, "limit_conn")) {
		concurrency := d.Directive == "limit_conn" && len(d.Args) == 2
		name := option(d.Args, "zone")
		if concurrency {
			name = d.Args[0]
		}
		zone := m.zones[name]
		if zone == nil || len(zone.Args) == 0 {
			m.lose(e, d, "there is no zone of this name")
			continue
		}
		by, exact := m.counted(zone.Args[0])
		ok := false
		switch {
		case by == "":
		case concurrency:
			ok = addConcurrencyLimit(&e.Value, d, by)
		default:
			ok = addRateLimit(&e.Value, d, zone, by)
		}
		if !ok {
			m.lose(e, d, "a route has one limit, by address, tenant, subject or for all callers; this is another one")
			continue
		}
		if !exact {
			e.Warn(source(d), "all callers have this limit, also those that "+zone.Args[0]+" exempts")
		}
		m.use(d, zone)
		e.Counter = strings.TrimPrefix(e.Counter+" and "+name, " and ")
	}
}

// enforced returns the limit_req or limit_conn directives that apply to a request. nginx counts a request in the first
// location that has some.
func (m *migration) enforced(r *request, name string) crossplane.Directives {
	for _, s := range r.scopes() {
		found := s.all(name)
		if len(found) == 0 {
			continue
		}
		if s.value(m, name+"_dry_run") == "on" {
			m.omit(found...)
			return nil
		}
		return found
	}
	return nil
}

// addConcurrencyLimit adds a limit_conn to a route. It reports whether the route's limit has room for it.
func addConcurrencyLimit(r *conf.Route, d *crossplane.Directive, by string) bool {
	most, err := strconv.ParseInt(d.Args[1], 10, 32)
	limit, ok := draft.Concurrent(r.Limit, most, by)
	if ok && err == nil {
		r.Limit = limit
	}
	return ok
}

// addRateLimit adds a limit_req to a route. It reports whether the route's limit has room for it.
func addRateLimit(r *conf.Route, d, zone *crossplane.Directive, by string) bool {
	rate, err := conf.ParseRate(strings.ReplaceAll(option(zone.Args, "rate"), "r/", "/"))
	if err != nil {
		return false
	}
	burst, _ := strconv.ParseInt(option(d.Args, "burst"), 10, 32) // 0: none
	limit, ok := draft.Burst(r.Limit, rate, burst+1, by)
	if ok {
		r.Limit = limit
	}
	return ok
}

// counted returns by what a zone with this key counts callers, or "". exact is false when the key is empty for some.
func (m *migration) counted(key string) (by string, exact bool) {
	d := m.variables[strings.Trim(key, "${}")]
	if d != nil && (d.Directive == "map" || d.Directive == "geo") {
		for _, choice := range d.Block {
			if len(choice.Args) == 1 && strings.Contains(choice.Args[0], "remote_addr") {
				return "address", false
			}
		}
		return "", false
	}
	for _, name := range []string{"server_name", "host", "http_host", "server_port"} {
		key = replaceVariable(key, name, "")
	}
	switch strings.Trim(key, ":-_ ") {
	case "":
		return "route", true
	case "$binary_remote_addr", "$remote_addr", "$http_x_forwarded_for", "$http_cf_connecting_ip", "$http_x_real_ip",
		"$realip_remote_addr", "$proxy_add_x_forwarded_for":
		return "address", true
	}
	return "", false
}
