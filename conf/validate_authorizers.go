package conf

import (
	"net/url"
	"slices"
	"strings"
)

func (v *validator) authorizers() {
	names, services := sortedKeys(v.doc.Authorizers), sortedKeys(v.doc.Services)
	used, verified := map[string]bool{}, map[string]bool{}
	for _, rt := range v.doc.Routes {
		used[rt.Authorizer] = true
		verified[rt.Authorizer] = verified[rt.Authorizer] || rt.Auth != "none" || v.doc.NamesCallers(rt.Authorizer)
	}
	for _, name := range names {
		a, path := v.doc.Authorizers[name], keyPath("authorizers", name)
		if v.broken(path) {
			continue
		}
		v.reference(path+".service", a.Service, "service", services)
		v.authorizerRequest(path, &a)
		v.namePatterns(path+".cookies", a.Cookies)
		v.copiedHeaders(path+".copy_headers", a.CopyHeaders, v.doc.NamesCallers(name))
		v.naming(path, &a, v.doc.NamesCallers(name))
		if a.SignIn != "" && a.SignIn != SignInAtLocation {
			v.redirectTarget(path+".sign_in", a.SignIn, new(Route))
		}
		switch {
		case !used[name] && v.dec.problems.Err() == nil:
			v.warnf(path, "write authorizer: "+name+" in the routes that it shall protect", "no route asks it")
		case a.Cache == nil:
		case a.Cache.By == "caller" && a.Body > 0:
			v.errorf(path+".cache.by", "write request, or remove body",
				"the decision about one body would hold for every other")
		case used[name] && !verified[name]:
			v.warnf(path+".cache", "remove it, or let sluice verify a token or key on the routes",
				"decisions are cached for verified callers, but all routes of this authorizer have auth: none")
		}
	}
}

// naming checks the settings that belong to an authorizer which names callers.
func (v *validator) naming(path string, a *Authorizer, names bool) {
	hint := "add " + v.doc.Auth.TenantHeader.Name + " to copy_headers, or remove this"
	switch {
	case !names && len(a.Credential) > 0:
		v.errorf(path+".credential", hint, "the authorizer does not name the caller")
	case !names && a.SuperAdmin:
		v.errorf(path+".super_admin", hint, "the authorizer does not name the caller")
	case names && a.Cache != nil && len(a.Credential) == 0:
		v.errorf(path+".cache", "add credential: cookie:NAME or header:NAME",
			"sluice does not know where the credential is, so all sessions could become the first user")
	case names && a.Body > 0:
		v.errorf(path+".body", "remove it", "an authorizer that names the caller is asked before the body is read")
	}
	for at, place := range v.texts(path+".credential", a.Credential) {
		if kind, name, _ := strings.Cut(place, ":"); (kind != "header" && kind != "cookie") || !token(name) {
			v.invalid(at, place, "is not a place for a credential", "write header:NAME or cookie:NAME")
		}
	}
}

// authorizerRequest checks what an authorizer gets.
func (v *validator) authorizerRequest(path string, a *Authorizer) {
	at := path + ".path"
	u, err := url.ParseRequestURI(a.Path)
	switch {
	case !strings.HasPrefix(a.Path, "/") || err != nil || !printable(a.Path, "#{}"):
		v.invalid(at, a.Path, "is not a path", "write /path; scheme, host and port are in the service's upstreams")
	case a.Protocol == ExtAuthz && (u.RawQuery != "" || u.ForceQuery):
		v.errorf(at, "remove the query", "with ext_authz, the client's path and query follow this path")
	case a.Protocol == OPA && a.Path == "/":
		v.errorf(at, "write the rule's path, such as /v1/data/envoy/authz/allow", "the path names no rule")
	}
	if a.KeepMethod && a.Protocol == OPA {
		v.errorf(path+".keep_method", "remove it", "OPA is asked with POST, and has the method in its input")
	}
	v.namePatterns(path+".send_headers", a.SendHeaders)
	v.setHeaders(path+".set_headers", a.SetHeaders, requestFraming)
	for at, name := range members(path+".set_headers", a.SetHeaders) {
		v.template(at, a.SetHeaders[name], new(Route), nil)
	}
}

// namePatterns checks names of headers or cookies that may end with *.
func (v *validator) namePatterns(path string, names []string) {
	for at, name := range v.texts(path, names) {
		if !token(name) || strings.Contains(strings.TrimSuffix(name, "*"), "*") {
			v.invalid(at, name, "is not a name", "write one name, or its beginning and *")
		}
	}
	v.unique(path, names, strings.ToLower)
}

// copiedHeaders checks that an authorizer sets no header that sluice writes itself, unless that names the caller.
func (v *validator) copiedHeaders(path string, names []string, namesCallers bool) {
	v.namePatterns(path, names)
	own := slices.Concat(requestFraming, GatewayFields, []string{v.doc.Auth.TenantHeader.Name})
	ofCaller := append([]string{v.doc.Auth.TenantHeader.Name}, identityFields...)
	for at, name := range v.texts(path, names) {
		switch {
		case namesCallers && slices.ContainsFunc(ofCaller, func(own string) bool { return strings.EqualFold(own, name) }):
		case name == "*":
			v.errorf(at, "name the headers, or their beginning, such as X-Auth-Request-*",
				"the service would get no header of the client")
		case slices.ContainsFunc(own, func(own string) bool { return folded(own) == folded(name) }):
			v.errorf(at, "remove it, or let the authorizer use another name", "sluice writes %s itself",
				v.quote(at, name))
		}
	}
}
