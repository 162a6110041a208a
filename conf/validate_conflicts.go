package conf

import (
	"fmt"
	"net/textproto"
	"slices"
	"strings"
)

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
		bothLimited := taken && rt.Limit != nil && v.doc.Routes[j].Limit != nil
		switch {
		case !taken:
			first[rt.Name] = i
		case named(i) && named(j):
			v.errorf(at+".name", "give each route its own name",
				"%s is already the name of %s", v.quote(at+".name", rt.Name), indexPath("routes", j))
		case named(i) || named(j) || bothLimited:
			v.warnf(at+".name", "give each of them a name",
				"logs and metrics cannot tell this route, and its limit, from %s: both are called %s",
				v.routeAt(j, at), v.quote(at+".name", rt.Name))
		case rt.Limit != nil:
			first[rt.Name] = i
		}
	}
}

// sameRequests reports routes that match the same requests. It also reports routes that differ only in tenant
// or tier but not in auth: whether a credential is required must be known before the tenant is. That check goes by the
// spelling, because released configurations may have /@ and /%40 with different auth.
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
		duplicate, otherAuth := -1, -1
		var requests []request
		path := fmt.Sprintf("%#v", SplitPath(rt.Path))
		headers := headerShape(rt.Headers)
		for _, host := range OrAny(rt.Hosts) {
			for _, method := range OrAny(rt.Methods) {
				requests = append(requests, request{strings.ToLower(host), path, headers, method})
			}
		}
		for _, r := range requests {
			spelt := request{r.host, PathShape(rt.Path), headers, r.method}
			if r.host == "*" {
				spelt.host = ""
			}
			r.host = CanonicalHost(r.host)
			if j, ok := wants[spelt]; !ok {
				wants[spelt] = i
			} else if v.doc.Routes[j].Auth != rt.Auth && otherAuth < 0 {
				otherAuth = j
			}
			for _, tenant := range OrAny(rt.Tenants) {
				for _, tier := range OrAny(rt.Tiers) {
					a := audience{r, tenant, tier}
					if j, ok := taken[a]; !ok {
						taken[a] = i
					} else if j != i && (duplicate < 0 || j < duplicate) {
						duplicate = j
					}
				}
			}
		}
		switch {
		case duplicate >= 0:
			v.errorf(at+".path", "give them different hosts, paths, methods, headers, tenants or tiers",
				"matches the same requests as %s", v.routeAt(duplicate, at))
		case otherAuth >= 0 && !v.broken(at+".auth") && !v.broken(indexPath("routes", otherAuth)+".auth"):
			v.errorf(v.eitherGiven(at+".auth", at+".path"), "write the same auth in both",
				"auth is %s here but %s in %s, which only tenant or tier tells apart",
				rt.Auth, v.doc.Routes[otherAuth].Auth, v.routeAt(otherAuth, at))
		}
	}
}

// routeAt returns the path of route i with its line, for a message about the setting at from.
func (v *validator) routeAt(i int, from string) string { return v.doc.routeAt(i, from) }

func (d *Document) routeAt(i int, from string) string {
	path := indexPath("routes", i)
	return path + " in " + d.Pos(path+".path").from(d.Pos(from))
}

// OrAny returns the words of a condition, or the one word "" for a condition without any, which everything meets.
func OrAny(words []string) []string {
	if len(words) == 0 {
		return []string{""}
	}
	return words
}

func headerShape(headers map[string]string) string {
	var lines []string
	for name, value := range headers {
		lines = append(lines, textproto.CanonicalMIMEHeaderKey(name)+"\x00"+value)
	}
	slices.Sort(lines)
	return strings.Join(lines, "\x01")
}
