package conf

import (
	"net/http"
	"net/textproto"
	"slices"
	"strings"
)

func (v *validator) routes() {
	services := sortedKeys(v.doc.Services)
	tiers := sortedKeys(v.doc.Tiers)
	authorizers := sortedKeys(v.doc.Authorizers)
	for i := range v.doc.Routes {
		rt := &v.doc.Routes[i]
		if rt.SelfService {
			continue // its settings are checked where they are written
		}
		path := indexPath("routes", i)
		v.reference(path+".service", rt.Service, "service", services)
		v.reference(path+".authorizer", rt.Authorizer, "authorizer", authorizers)
		for at, tenant := range members(path+".service_for.tenants", rt.ServiceFor.Tenants) {
			v.reference(at, rt.ServiceFor.Tenants[tenant], "service", services)
		}
		for at, tier := range members(path+".service_for.tiers", rt.ServiceFor.Tiers) {
			if _, ok := v.doc.Tiers[tier]; !ok && !v.broken("tiers") {
				v.keyErrorf(at, DidYouMean(tier, "tiers", tiers), "there is no tier %q", tier)
			}
			v.reference(at, rt.ServiceFor.Tiers[tier], "service", services)
		}
		for at, tier := range v.texts(path+".tiers", rt.Tiers) {
			v.reference(at, tier, "tier", tiers)
		}
		v.unique(path+".tiers", rt.Tiers, same)
		v.unique(path+".tenants", rt.Tenants, same)
		v.unique(path+".require", rt.Require, same)
		for at, permission := range v.texts(path+".require", rt.Require) {
			if strings.ContainsAny(permission, ", ") {
				v.warnf(at, "write a list for several: [a, b]", "%s is one permission", v.quote(at, permission))
			}
		}
		v.responder(path, rt)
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
		v.corsCredentials(path+".cors", rt.CORS)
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
		v.reference(at+".service", s.Service, "service", services)
		if first, ok := seen[s.Service]; ok && s.Service != "" {
			v.errorf(at+".service", "name each service once", "%s is %s", v.quote(at+".service", s.Service), first)
		}
		seen[s.Service] = "already in " + indexPath("split", i)
		v.headerConditions(at+".headers", s.Headers)
		if len(s.Headers) == 0 && !v.given(at+".weight") {
			v.errorf(at, "add weight: 10%, or headers", "no request goes to this service")
		}
		total += s.Weight
		if total > 1+1e-9 {
			v.errorf(at+".weight", "write smaller weights", "the weights add up to %v", total)
		}
	}
}

// unreachable warns about a file that is correct but serves nothing. In a file with errors, the errors matter
// more.
func (v *validator) unreachable() {
	if len(v.doc.Routes) == 0 && v.doc.Kubernetes == nil && v.dec.problems.Err() == nil {
		v.warnf("routes", "add one, such as {path: /*, service: NAME}",
			"there are no routes, so every request gets 404")
	}
}

// match checks the conditions of a route.
func (v *validator) match(path string, rt *Route) {
	if rt.Path != "" {
		v.syntax(path+".path", rt.Path, routePath(rt.Path))
	}
	for at, opened := range v.texts(path+".opens", rt.Opens) {
		if !strings.HasPrefix(opened, "/") {
			v.invalid(at, opened, "is not a path", "write the path of the stricter route, such as /admin/*")
		}
	}
	for at, host := range v.texts(path+".host", rt.Hosts) {
		v.syntax(at, host, hostPattern(host))
	}
	v.unique(path+".host", rt.Hosts, same)
	v.methods(path+".methods", rt.Methods)
	v.headerConditions(path+".headers", rt.Headers)
}

// headerConditions checks conditions on the header of a request.
func (v *validator) headerConditions(path string, headers map[string]string) {
	seen := map[string]string{}
	for at, name := range members(path, headers) {
		canonical := textproto.CanonicalMIMEHeaderKey(name)
		v.headerName(at, name)
		switch value := headers[name]; {
		case canonical == "Host":
			v.keyErrorf(at, "write the route's host", "the Host header is matched by host")
		case seen[canonical] != "":
			v.keyErrorf(at, "remove one of them", "the header is already named as %s", seen[canonical])
		case value == "":
			v.errorf(at, "write the value, or * for any", "there is no value")
		case !fieldValue(value):
			v.invalid(at, value, "is not a header value", "write it without control characters and outer spaces")
		}
		seen[canonical] = name
	}
}

// standardMethods are those that a route may not spell in another case.
var standardMethods = []string{
	http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch,
	http.MethodDelete, http.MethodOptions, http.MethodTrace, http.MethodConnect,
}

// methods checks a list of methods.
func (v *validator) methods(path string, methods []string) {
	for at, m := range v.texts(path, methods) {
		v.method(at, m)
	}
	v.unique(path, methods, same)
}

func (v *validator) method(at, m string) {
	v.syntax(at, m, methodName(m))
	if m == "*" {
		v.errorf(at, "remove methods: without it every method matches", "* is not a method")
	} else if !slices.Contains(standardMethods, m) {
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
	for key, used := range map[string]bool{
		"tenants": len(rt.Tenants) > 0, "tiers": len(rt.Tiers) > 0, "require": len(rt.Require) > 0,
		"service_for.tenants": len(rt.ServiceFor.Tenants) > 0, "service_for.tiers": len(rt.ServiceFor.Tiers) > 0,
		"limit.by": rt.Limit != nil && rt.Limit.By == "subject",
	} {
		if used {
			v.errorf(path+"."+key, hint, "with auth: none the caller is not known")
		}
	}
}

// tokenFrom checks the places besides the header from which a route takes credentials.
func (v *validator) tokenFrom(path string, rt *Route) {
	if len(rt.TokenFrom) > 0 && rt.Auth == "none" {
		v.errorf(path, "write auth: required or auth: optional, or remove this",
			"with auth: none credentials are not looked at")
	}
	if len(rt.TokenFrom) > 0 && v.doc.NamesCallers(rt.Authorizer) {
		v.errorf(path, "remove it", "the authorizer %s names the caller, so sluice verifies no token here", rt.Authorizer)
	}
	for at, place := range v.texts(path, rt.TokenFrom) {
		kind, name, named := strings.Cut(place, ":")
		switch {
		case kind == "subprotocol" && named:
			v.errorf(at, "write subprotocol",
				"the token stands behind the subprotocol bearer, which cannot be called otherwise")
		case kind != "subprotocol" && kind != "query" && kind != "cookie":
			v.invalid(at, place, "is not a place for a token",
				"write subprotocol, query, cookie, query:NAME or cookie:NAME")
		case named && !token(name):
			v.errorf(at, "write letters, digits, dashes and underscores, such as "+kind+":token",
				"%s has no valid name", v.quote(at, place))
		}
	}
	v.unique(path, rt.TokenFrom, same)
}

func (v *validator) strip(path string, rt *Route) {
	at := path + ".strip"
	if rt.Strip == "" || rt.Path == "" || v.broken(at) || v.broken(path+".path") {
		return
	}
	prefix := strings.TrimSuffix(rt.Path, "*")
	switch {
	case rt.Strip == "/" || strings.HasSuffix(rt.Strip, "/"):
		v.invalid(at, rt.Strip, "ends with a slash", "write it without the trailing slash, or remove it")
	case strings.ContainsAny(rt.Strip, "{}*"):
		v.invalid(at, rt.Strip, "is a pattern", "write the plain beginning of the path")
	case rt.Strip != rt.Path && !strings.HasPrefix(prefix, rt.Strip+"/"):
		v.errorf(at, "write whole segments from the beginning of path",
			"%s is not a prefix of %s", v.quote(at, rt.Strip), v.quote(path+".path", rt.Path))
	}
}

// identifies reports whether certificates of a listener's clients are credentials.
func identifies(l Listener) bool {
	return l.TLS != nil && l.TLS.Client != nil && (l.TLS.Client.Tenant != "" || l.TLS.Client.Subject != "")
}

// noVerifier warns once when routes require a credential but no credential can be valid.
func (v *validator) noVerifier() {
	a := &v.doc.Auth
	if len(a.Issuers) > 0 || a.APIKeys != nil || v.broken("auth") || v.broken("auth.issuers") ||
		slices.ContainsFunc(v.doc.Listeners, identifies) {
		return
	}
	if v.ofPolicy && len(a.Logins) > 0 { // a log-in may name the policy's rules
		return
	}
	first, count := "", 0
	for i, rt := range v.doc.Routes {
		if rt.Auth != "required" || rt.Maintained != nil || a.LoginOf(&rt) != "" || v.doc.NamesCallers(rt.Authorizer) {
			continue
		}
		if at := indexPath("routes", i); first == "" {
			first = v.eitherGiven(at+".auth", at)
		}
		count++
	}
	if count > 0 {
		v.warnf(first, "add auth.issuers, or write auth: none",
			"no credential can be valid, so everybody gets 401 from %s", counted(count, "route"))
	}
}

// unusedIssuers warns when tokens could be verified, but no route asks for one.
func (v *validator) unusedIssuers() {
	d := v.doc
	if len(d.Auth.Issuers) == 0 || d.Kubernetes != nil {
		return
	}
	readsCredential := func(rt Route) bool { return rt.Auth != "none" }
	hasService := func(rt Route) bool { return rt.Service != "" }
	if slices.ContainsFunc(d.Routes, hasService) && !slices.ContainsFunc(d.Routes, readsCredential) {
		v.advisef("auth.issuers", "remove auth: none from the routes that need a token, or write auth: optional there",
			"no route reads a credential, so valid tokens name no tenant and share the anonymous rate limit")
	}
}
