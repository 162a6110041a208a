package nginx

import (
	"strconv"
	"strings"

	crossplane "github.com/nginxinc/nginx-go-crossplane"

	"sluice/conf"
	"sluice/importer/draft"
)

// access carries over who may use a location, and those that the request has passed.
func (m *migration) access(r *request, e *draft.Route) {
	e.Value.IP = r.route.IP
	for _, s := range r.scopes() {
		rules := m.accessRules(s, e)
		// With satisfy any, one of the checks is enough.
		enough := s.value(m, "satisfy") == "any" && len(rules) > 0
		everybody := enough && admitsEverybody(rules)
		closed := false
		for _, d := range guards(s) {
			m.useAll(d)
			if d == r.authRequest {
				closed = true
			} else if !isOff(d) && (len(d.Args) == 0 || m.resolve(r, d.Args[0]) != "off") &&
				!(everybody && credential(d.Directive)) {
				draft.Close(e, source(d), guardReason(d))
				closed = true
			}
		}
		if enough && closed {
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
		switch found, wrong := draft.AccessRules(d.Directive == "allow", networks); {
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
		for _, d := range s.block {
			if guard(d) && (!inner[d.Directive] || d.Directive == "include") {
				found = append(found, d)
			}
		}
		for _, d := range found[begin:] {
			inner[d.Directive] = true
		}
	}
	return found
}

// limits carries over limits of requests, at once and in a time. nginx counts a request in the first location that has
// some.
func (m *migration) limits(r *request, e *draft.Route) {
	var all crossplane.Directives
	for _, name := range []string{"limit_req", "limit_conn"} {
		for _, s := range r.scopes() {
			if found := s.all(name); len(found) > 0 {
				if all = append(all, found...); s.value(m, name+"_dry_run") == "on" {
					all = all[:len(all)-len(found)]
					m.use(found...)
				}
				break
			}
		}
	}
	for _, d := range all {
		name := option(d.Args, "zone")
		if d.Directive == "limit_conn" && len(d.Args) == 2 {
			name = d.Args[0]
		}
		zone := m.zones[name]
		if zone == nil || len(zone.Args) == 0 {
			m.lose(e, d, "there is no zone of this name")
			continue
		}
		by, exact := m.counted(zone.Args[0])
		ok := by != ""
		if d.Directive == "limit_conn" && len(d.Args) == 2 && ok {
			most, err := strconv.ParseInt(d.Args[1], 10, 32)
			var l *conf.RouteLimit
			if l, ok = draft.Concurrent(e.Value.Limit, most, by); ok && err == nil {
				e.Value.Limit = l
			}
		} else if ok {
			rate, err := conf.ParseRate(strings.ReplaceAll(option(zone.Args, "rate"), "r/", "/"))
			size, _ := strconv.ParseInt(option(d.Args, "burst"), 10, 32) // 0: none
			l, fits := draft.Burst(e.Value.Limit, rate, size+1, by)
			if ok = fits && err == nil; ok {
				e.Value.Limit = l
			}
		}
		if !ok {
			m.lose(e, d, "a route has one limit, by address, tenant, subject or for all callers; this is "+
				"another one")
			continue
		}
		if !exact {
			e.Warn(source(d), "all callers have this limit, also those that "+zone.Args[0]+" exempts")
		}
		m.use(d, zone)
		e.Counter = strings.TrimPrefix(e.Counter+" and "+name, " and ")
	}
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
