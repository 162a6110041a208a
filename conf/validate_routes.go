package conf

import (
	"net/http"
	"net/textproto"
	"slices"
	"strings"
)

func (v *validator) routes() {
	services, tiers := sortedKeys(v.doc.Services), sortedKeys(v.doc.Tiers)
	for i := range v.doc.Routes {
		rt := &v.doc.Routes[i]
		path := indexPath("routes", i)
		v.reference(path+".service", rt.Service, "service", "services", services)
		for _, tenant := range sortedKeys(rt.ServiceFor.Tenants) {
			v.reference(keyPath(path+".service_for.tenants", tenant), rt.ServiceFor.Tenants[tenant], "service", "services", services)
		}
		for _, tier := range sortedKeys(rt.ServiceFor.Tiers) {
			at := keyPath(path+".service_for.tiers", tier)
			if _, ok := v.doc.Tiers[tier]; !ok && !v.broken("tiers") {
				v.keyErrorf(at, DidYouMean(tier, "tiers", tiers), "there is no tier %q", tier)
			}
			v.reference(at, rt.ServiceFor.Tiers[tier], "service", "services", services)
		}
		for j, tier := range rt.Tiers {
			v.reference(indexPath(path+".tiers", j), tier, "tier", "tiers", tiers)
		}
		v.unique(path+".tiers", rt.Tiers, same)
		v.unique(path+".tenants", rt.Tenants, same)
		v.unique(path+".require", rt.Require, same)
		for j, permission := range rt.Require {
			if at := indexPath(path+".require", j); strings.ContainsAny(permission, ", ") {
				v.warnf(at, "write a list for several: [a, b]", "%s is one permission", v.quote(at, permission))
			}
		}
		v.answer(path, rt)
		v.split(path, rt, services)
		v.mirrors(path+".mirror", rt, services)
		v.match(path, rt)
		v.access(path, rt)
		v.tokenFrom(path+".token_from", rt)
		v.strip(path, rt)
		v.fixedCost(path, rt)
		v.costs(path, rt, tiers)
		v.retry(path+".retry", rt.Retry)
		v.accept(path+".accept", rt.Accept)
		v.cors(path+".cors", rt.CORS)
		v.compress(path+".compress", rt.Compress)
		v.setHeaders(path+".set_headers", rt.SetHeaders, requestFraming)
		v.changes(path, rt)
	}
	v.accept("accept", v.doc.Accept)
	v.routeNames()
	v.sameRequests()
	v.noVerifier()
}

// split checks the other services of a route.
func (v *validator) split(path string, rt *Route, services []string) {
	total := Percent(0)
	seen := map[string]string{rt.Service: "the route's own service"}
	for i, s := range rt.Split {
		at := indexPath(path+".split", i)
		v.reference(at+".service", s.Service, "service", "services", services)
		if first, ok := seen[s.Service]; ok && s.Service != "" {
			v.errorf(at+".service", "name each service once", "%s is %s", v.quote(at+".service", s.Service), first)
		}
		seen[s.Service] = "already in " + indexPath("split", i)
		v.headerConditions(at+".headers", s.Headers)
		if len(s.Headers) == 0 && !v.given(at+".weight") && !v.broken(at) {
			v.errorf(at, "add weight: 10%, or headers", "no request goes to this service")
		}
		if total += s.Weight; total > 1+1e-9 {
			v.errorf(at+".weight", "write smaller weights", "the weights add up to %v", total)
		}
	}
}

// unreachable warns about a file that is correct but serves nothing. In a file with errors, the errors matter
// more.
func (v *validator) unreachable() {
	if len(v.doc.Routes) == 0 && v.doc.Kubernetes == nil && v.dec.problems.Err() == nil {
		v.warnf("routes", "add one, such as {path: /*, service: NAME}", "there are no routes, so every request is answered with 404")
	}
}

// match checks the conditions of a route.
func (v *validator) match(path string, rt *Route) {
	if rt.Path != "" && !v.broken(path+".path") {
		v.syntax(path+".path", rt.Path, pathPattern(rt.Path))
	}
	for i, host := range rt.Hosts {
		if at := indexPath(path+".host", i); host != "" && !v.broken(at) {
			v.syntax(at, host, hostPattern(host))
		}
	}
	v.unique(path+".host", rt.Hosts, same)
	v.methods(path+".methods", rt.Methods)
	v.headerConditions(path+".headers", rt.Headers)
}

// headerConditions checks conditions on the header of a request.
func (v *validator) headerConditions(path string, headers map[string]string) {
	seen := map[string]string{}
	for _, name := range sortedKeys(headers) {
		at := keyPath(path, name)
		canonical := textproto.CanonicalMIMEHeaderKey(name)
		switch value := headers[name]; {
		case !v.headerName(at, name):
		case canonical == "Host":
			v.keyErrorf(at, "write the route's host", "the Host header is matched by host")
		case seen[canonical] != "":
			v.keyErrorf(at, "remove one of them", "the header is already named as %s", seen[canonical])
		case value == "" && !v.broken(at):
			v.errorf(at, "write the value, or * for any", "there is no value")
		case !fieldValue(value):
			v.errorf(at, "write it without control characters and outer spaces", "%s is not a header value", v.quote(at, value))
		}
		seen[canonical] = name
	}
}

var standardMethods = []string{
	http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch,
	http.MethodDelete, http.MethodOptions, http.MethodTrace, http.MethodConnect,
}

// methods checks a list of methods.
func (v *validator) methods(path string, methods []string) {
	for i, m := range methods {
		v.method(indexPath(path, i), m)
	}
	v.unique(path, methods, same)
}

// method checks a method. Its case matters (RFC 9110 §9.1).
func (v *validator) method(at, m string) {
	switch upper := strings.ToUpper(m); {
	case m == "" || v.broken(at):
	case !token(m):
		v.errorf(at, "write a method, such as GET", "%s is not a method", v.quote(at, m))
	case m == "*":
		v.errorf(at, "remove methods: without it every method matches", "* is not a method")
	case upper != m && slices.Contains(standardMethods, upper):
		v.errorf(at, "write "+upper, "%s is not the method %s: case counts", v.quote(at, m), upper)
	case !slices.Contains(standardMethods, upper):
		if s := suggest(m, standardMethods); s != "" {
			v.warnf(at, "did you mean "+s+"?", "%s is not a standard method", v.quote(at, m))
		}
	}
}

// access checks that the caller is known on a route that has conditions for callers.
func (v *validator) access(path string, rt *Route) {
	if rt.Auth != "none" {
		return
	}
	const hint = "write auth: required or auth: optional, or remove this"
	for _, c := range []struct {
		key  string
		used bool
	}{
		{"tenants", len(rt.Tenants) > 0},
		{"tiers", len(rt.Tiers) > 0},
		{"require", len(rt.Require) > 0},
		{"service_for.tenants", len(rt.ServiceFor.Tenants) > 0},
		{"service_for.tiers", len(rt.ServiceFor.Tiers) > 0},
		{"limit.by", rt.Limit != nil && rt.Limit.By == "subject"},
	} {
		if c.used {
			v.errorf(path+"."+c.key, hint, "with auth: none the caller is not known")
		}
	}
}

func (v *validator) strip(path string, rt *Route) {
	at := path + ".strip"
	if rt.Strip == "" || rt.Path == "" || v.broken(at) || v.broken(path+".path") {
		return
	}
	prefix := strings.TrimSuffix(rt.Path, "*")
	switch {
	case rt.Strip == "/" || strings.HasSuffix(rt.Strip, "/"):
		v.errorf(at, "write it without the closing slash, or remove it", "%s ends with a slash", v.quote(at, rt.Strip))
	case strings.ContainsAny(rt.Strip, "{}*"):
		v.errorf(at, "write the plain beginning of the path", "%s is a pattern", v.quote(at, rt.Strip))
	case rt.Strip != rt.Path && !strings.HasPrefix(prefix, rt.Strip+"/"):
		v.errorf(at, "write whole segments from the beginning of path", "%s is not a prefix of %s", v.quote(at, rt.Strip), v.quote(path+".path", rt.Path))
	}
}

// routeNames reports names that two routes share, because logs, metrics and exclusions could not tell them
// apart. Routes that differ only in headers, tenants or tiers share their default name. That gives a warning
// only when both have limits, or when another route was explicitly given the name.
func (v *validator) routeNames() {
	first := map[string]int{}
	named := func(i int) bool {
		rt := &v.doc.Routes[i]
		return v.given(indexPath("routes", i)+".name") && rt.Name != routeName(rt)
	}
	for i, rt := range v.doc.Routes {
		at := indexPath("routes", i)
		if rt.Path == "" || v.broken(at) || v.broken(at+".path") || v.broken(at+".name") {
			continue
		}
		j, taken := first[rt.Name]
		switch {
		case !taken:
			first[rt.Name] = i
		case named(i) && named(j):
			v.errorf(at+".name", "give each route its own name",
				"%s is already the name of %s", v.quote(at+".name", rt.Name), indexPath("routes", j))
		case named(i) || named(j) || rt.Limit != nil && v.doc.Routes[j].Limit != nil:
			v.warnf(at+".name", "give each of them a name",
				"logs and metrics cannot tell this route, and its limit, from %s: both are called %s",
				v.routeAt(j, at), v.quote(at+".name", rt.Name))
		case rt.Limit != nil:
			first[rt.Name] = i
		}
	}
}

// sameRequests reports routes that match the same requests. It also reports routes that differ only in tenant
// or tier but not in auth: whether a credential is required must be known before the tenant is.
func (v *validator) sameRequests() {
	type request struct{ host, path, headers, method string }
	type audience struct {
		request
		tenant, tier string
	}
	taken := map[audience]int{}
	wants := map[request]int{}
	for i := range v.doc.Routes {
		rt := &v.doc.Routes[i]
		at := indexPath("routes", i)
		if rt.Path == "" || v.broken(at+".path") || v.broken(at+".host") || v.broken(at+".host[0]") || v.broken(at) {
			continue
		}
		rival, dissent := -1, -1
		var requests []request
		for _, host := range orAny(rt.Hosts) {
			for _, method := range orAny(rt.Methods) {
				requests = append(requests,
					request{routeHost(host), PathShape(rt.Path), headerShape(rt.Headers), method})
			}
		}
		for _, r := range requests {
			if j, ok := wants[r]; !ok {
				wants[r] = i
			} else if v.doc.Routes[j].Auth != rt.Auth && dissent < 0 {
				dissent = j
			}
			for _, tenant := range orAny(rt.Tenants) {
				for _, tier := range orAny(rt.Tiers) {
					a := audience{r, tenant, tier}
					if j, ok := taken[a]; !ok {
						taken[a] = i
					} else if j != i && (rival < 0 || j < rival) {
						rival = j
					}
				}
			}
		}
		switch {
		case rival >= 0:
			v.errorf(at+".path", "give them different hosts, paths, methods, headers, tenants or tiers",
				"matches the same requests as %s", v.routeAt(rival, at))
		case dissent >= 0 && !v.broken(at+".auth") && !v.broken(indexPath("routes", dissent)+".auth"):
			where := at + ".auth"
			if !v.given(where) {
				where = at + ".path"
			}
			v.errorf(where, "write the same auth in both",
				"auth is %s here but %s in %s, which only tenant or tier tells apart", rt.Auth, v.doc.Routes[dissent].Auth, v.routeAt(dissent, at))
		}
	}
}

// routeAt returns the path of route i with its line, for a message about the setting at from.
func (v *validator) routeAt(i int, from string) string {
	path := indexPath("routes", i)
	return path + " in " + v.pos(path+".path").from(v.pos(from))
}

func orAny(words []string) []string {
	if len(words) == 0 {
		return []string{""}
	}
	return words
}

func routeHost(host string) string {
	if host == "*" {
		return ""
	}
	return strings.ToLower(host)
}

// PathShape returns path without the names of its parameters, so that equal results match the same paths.
func PathShape(path string) string {
	segments := strings.Split(path, "/")
	for i, s := range segments {
		if strings.HasPrefix(s, "{") {
			segments[i] = "{}"
		}
	}
	return strings.Join(segments, "/")
}

func headerShape(headers map[string]string) string {
	var lines []string
	for name, value := range headers {
		lines = append(lines, textproto.CanonicalMIMEHeaderKey(name)+"\x00"+value)
	}
	slices.Sort(lines)
	return strings.Join(lines, "\x01")
}

// identifies reports whether certificates of a listener's clients are credentials.
func identifies(l Listener) bool {
	return l.TLS != nil && l.TLS.Client != nil && (l.TLS.Client.Tenant != "" || l.TLS.Client.Subject != "")
}

// noVerifier warns once when routes require a credential but no credential can be valid.
func (v *validator) noVerifier() {
	a := &v.doc.Auth
	if len(a.Issuers) > 0 || a.APIKeys != nil || v.broken("auth") || v.broken("auth.issuers") || slices.ContainsFunc(v.doc.Listeners, identifies) {
		return
	}
	first, count := "", 0
	for i, rt := range v.doc.Routes {
		if rt.Auth != "required" || rt.Maintained != nil || a.LoginOf(&rt) != "" {
			continue
		}
		if count++; first == "" {
			if first = indexPath("routes", i) + ".auth"; !v.given(first) {
				first = indexPath("routes", i)
			}
		}
	}
	if count > 0 {
		v.warnf(first, "add auth.issuers, or write auth: none", "no credential can be valid, so everybody gets 401 from %s", counted(count, "route"))
	}
}
