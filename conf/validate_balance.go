package conf

import (
	"slices"
	"strings"
)

// balance checks how a service chooses among its upstreams.
func (v *validator) balance(path string, s *Service) {
	if len(s.Upstreams) > 0 && !slices.ContainsFunc(s.Upstreams, func(u Upstream) bool { return !u.Backup }) {
		v.errorf(indexPath(path+".upstreams", 0)+".backup", "remove backup from one of them",
			"every upstream is a backup")
	}
	if len(s.HashOn) > 0 && s.Balance != "hash" && !v.broken(path+".balance") {
		v.errorf(path+".hash_on", "add balance: hash, or remove hash_on",
			"balance is %s, which uses no hash", s.Balance)
	}
	for at, key := range v.texts(path+".hash_on", s.HashOn) {
		v.hashKey(at, key)
	}
	if s.Sticky != nil {
		v.sticky(path+".sticky", s.Sticky)
	}
}

func (v *validator) hashKey(path, key string) {
	v.requestPart(path, key, "tenant", "subject", "address", "host", "path", "uri")
}

// limitKey checks the key by which a limit counts. open says that its route ignores credentials.
func (v *validator) limitKey(path, key string, open bool) {
	v.requestPart(path, key, "tenant", "subject", "address", "route")
	isOf := func(header string) bool { return folded(key) == folded("header:"+header) }
	switch a := &v.doc.Auth; {
	case a.APIKeys != nil && (isOf(a.APIKeys.Header) || (isOf("Authorization") && !open)):
		v.advisef(path, "write by: subject", "sluice removes API keys from this header, so they count by address")
	case isOf(a.TenantHeader.Name) || slices.ContainsFunc(identityFields, isOf):
		v.advisef(path, "write by: tenant or by: subject",
			"sluice replaces this header, and the limit reads only the client's; without one, it counts by address")
	}
}

// requestPart checks that key is one of the words, or names a header, a cookie or a query parameter.
func (v *validator) requestPart(path, key string, words ...string) {
	kind, name, named := strings.Cut(key, ":")
	switch {
	case !named && slices.Contains(words, kind):
	case (kind == "header" || kind == "cookie") && token(name):
	case kind == "query" && name != "" && !strings.ContainsAny(name, "&=# "):
	default:
		v.invalid(path, key, "is no part of a request",
			"write "+strings.Join(words, ", ")+", header:NAME, cookie:NAME or query:NAME")
	}
}

func (v *validator) sticky(path string, s *Sticky) {
	switch at := path + ".cookie"; {
	case slices.Contains([]string{"true", "false", "on", "off", "yes", "no", "cookie"}, strings.ToLower(s.Cookie)):
		v.invalid(at, s.Cookie, "would be the name of the cookie",
			"write sticky: {} or the name of a cookie; without sticky, there is none")
	case s.Cookie != "" && !token(s.Cookie):
		v.invalid(at, s.Cookie, "is not the name of a cookie", "write letters, digits and dashes")
	}
	if at := path + ".path"; !strings.HasPrefix(s.Path, "/") || !printable(s.Path, ";") {
		v.invalid(at, s.Path, "is not the path of a cookie", "write it as it stands in a URL, such as /shop")
	}
	if at := path + ".domain"; s.Domain != "" && !validHost(strings.TrimPrefix(s.Domain, ".")) {
		v.invalid(at, s.Domain, "is not a domain", "write a name such as example.com")
	}
}

// mirrors checks the services that get copies of a route's requests.
func (v *validator) mirrors(path string, rt *Route, services []string) {
	if len(rt.Mirror) > 0 && (rt.Redirect != nil || rt.Respond != nil) {
		v.errorf(path, "remove mirror", "only requests that go to a service are copied")
	}
	taken := rt.Services()
	for i, m := range rt.Mirror {
		at := indexPath(path, i) + ".service"
		v.reference(at, m.Service, "service", services)
		if m.Service != "" && slices.Contains(taken, m.Service) {
			v.invalid(at, m.Service, "would get requests of this route twice", "name another service")
		}
		taken = append(taken, m.Service)
	}
}
