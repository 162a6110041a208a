package conf

import (
	"regexp"
	"slices"
	"strings"
	"sync"
)

var loginPath = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^(/\.?[A-Za-z0-9_~-][\w.~-]*)+$`) })

// ownParameters are the parameters of a log-in that the gateway sets.
var ownParameters = []string{
	"client_id", "redirect_uri", "response_type", "response_mode", "state", "nonce", "scope", "audience",
	"code_challenge", "code_challenge_method",
}

func (v *validator) logins() {
	a := &v.doc.Auth
	names := sortedKeys(a.Logins)
	for i, name := range names {
		l, path := a.Logins[name], keyPath("auth.logins", name)
		if !consistsOf(name, letters+digits+"_-") || len(name) > 32 {
			v.keyErrorf(path, "write up to 32 letters, digits, - and _", "%q cannot be part of a cookie's name", name)
		}
		v.login(path, &l)
		isOpen := func(is Issuer) bool { return is.Names(l.Issuer) && len(is.Tenants) == 0 }
		if len(l.Tenants) > 0 && slices.ContainsFunc(a.Issuers, isOpen) {
			v.warnf(path+".tenants", "move it to that entry", "auth.issuers trusts the same provider for all tenants")
		}
		if v.doc.decided[path+".tenants"] && len(a.IssuerOf(&l).Tenants) > 0 {
			v.errorf(path+".tenants", "remove the key, or change that entry",
				"auth.issuers trusts the same provider only for some tenants")
		}
		v.loginOrigins(name)
		hosts := v.loginHosts(name)
		if len(hosts) == 0 {
			v.warnf(path, "name a route with auth required or optional in routes", "no route accepts its sessions")
		}
		for _, before := range names[:i] {
			other := a.Logins[before]
			both := slices.IndexFunc(v.doc.Routes, func(rt Route) bool { return l.names(&rt) && other.names(&rt) })
			others := v.loginHosts(before)
			shared := slices.ContainsFunc(hosts, func(h string) bool { return slices.Contains(others, h) })
			switch {
			case len(l.Routes)+len(other.Routes) == 0:
				v.errorf(path, "say in routes which are whose", "it has all routes, and so has %s", before)
			case both >= 0:
				v.errorf(path+".routes", "give the routes names, and list those",
					"%s belongs to %s, too", indexPath("routes", both), before)
			case shared && l.Path == other.Path:
				v.errorf(path, "give one of them another path, such as /"+name+"/oauth2",
					"%s has the path %s on the same host", before, l.Path)
			}
		}
	}
}

// loginOrigins warns of wildcards that seem to let pages write with the sessions of an application.
func (v *validator) loginOrigins(name string) {
	warned := map[*CORS]bool{}
	for i := range v.doc.Routes {
		rt := &v.doc.Routes[i]
		c, path := v.doc.CORS, "cors.origins"
		if rt.CORS != nil {
			c, path = rt.CORS, indexPath("routes", i)+".cors.origins"
		}
		if c == nil || !c.Credentials || warned[c] || v.doc.Auth.LoginOf(rt) != name {
			continue
		}
		warned[c] = true
		for at, origin := range v.texts(path, c.Origins) {
			if strings.Contains(origin, "://*") {
				v.warnf(at, "list the origins by name whose pages may write",
					"these pages can read with a session of %s, but their writes and WebSockets get 403", name)
			}
		}
	}
}

// loginHosts returns the hosts of an application's routes; "" stands for any.
func (v *validator) loginHosts(name string) (hosts []string) {
	for i := range v.doc.Routes {
		if rt := &v.doc.Routes[i]; v.doc.Auth.LoginOf(rt) == name {
			hosts = append(hosts, OrAny(rt.Hosts)...)
		}
	}
	return hosts
}

func (v *validator) login(path string, l *Login) {
	v.issuerURL(path+".issuer", ofOneOrganization(l.Issuer))
	for i, name := range l.Routes {
		v.routeReference(indexPath(path+".routes", i), name)
	}
	if !loginPath().MatchString(l.Path) {
		v.invalid(path+".path", l.Path, "is not a plain path", "write it as /oauth2, without a slash at the end")
	}
	for at, name := range members(path+".parameters", l.Parameters) {
		if slices.Contains(ownParameters, name) {
			v.keyErrorf(at, "remove it; scopes and audience have keys of their own",
				"sluice sets %s itself", name)
		}
	}
	if to := l.AfterLogout; to != "" && (to[0] != '/' || strings.HasPrefix(to, "//")) {
		v.url(path+".after_logout", to, "https", "http")
	}
	v.url(path+".discovery_url", l.DiscoveryURL, "https", "http")
	if strings.Contains(l.Issuer, ".auth0.com") && v.doc.Auth.IssuerOf(l).Audience == "" && l.SendToken == "access" {
		v.warnf(path, "set audience to the identifier of your API, or send_token to id or none",
			"without an audience, Auth0 gives access tokens that services cannot read")
	}
}
