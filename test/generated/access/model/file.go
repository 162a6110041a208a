package model

import (
	"cmp"
	"slices"
)

// routesFor returns the routes that match a request whoever sends it, the most specific first (routing.md).
func routesFor(f File, r Request) []Route {
	var found []Route
	for _, route := range f.Routes {
		methodFits := route.Methods == nil || slices.Contains(route.Methods, r.Method)
		headerFits := !route.Beta || r.Beta || r.Preflight
		if HostMatches(route.Host, r.Host) && PathMatches(route.Path, r.Path) && methodFits && headerFits {
			found = append(found, route)
		}
	}
	slices.SortFunc(found, func(a, b Route) int { return slices.Compare(Rank(b), Rank(a)) })
	return found
}

// Rank compares higher for a more specific route.
func Rank(r Route) []int {
	conditions := []int{count(r.Beta), count(r.Methods != nil), count(r.Tenants != nil), count(r.Tiers != nil)}
	return slices.Concat([]int{hostRank(r.Host)}, pathRank(r.Path), conditions)
}

func doorOf(f File, route Route, r Request) door {
	d := door{Guard: route.Guard, login: route.Login, service: route.Service, serviceFor: route.ServiceFor}
	d.Auth = cmp.Or(d.Auth, "required")
	d.CORS = cmp.Or(d.CORS, f.CORS)
	d.domain = Domains[r.Host]
	d.storefront = route.Visitors == "tenant"
	if d.login == "" && f.ShopEverywhere {
		d.login = Shop
	}
	d.trustsUser = route.ServiceFor == nil && slices.ContainsFunc(f.Routes, func(other Route) bool {
		return other.Service == route.Service && other.Authorizer != ""
	})
	return d
}

func decideInFile(w World, r Request, c Caller) []Verdict {
	if w.File.SelfService.takes(r) {
		return decideSelfService(w.File, r, c)
	}
	var verdicts []Verdict
	routes := routesFor(w.File, r)
	for _, route := range routes {
		d := doorOf(w.File, route, r)
		byCaller := route.Tenants != nil || route.Tiers != nil
		if byCaller && r.Plain && slices.ContainsFunc(routes, func(other Route) bool { return other.HTTPSOnly }) {
			// The redirect comes before the caller is known, and so before the choice among these routes.
			verdicts = append(verdicts, reject("https_only")...)
		}
		conditional := route.Beta || byCaller
		if r.Preflight && conditional { // any route that the announced request may take
			verdicts = append(verdicts, d.decide(r, c)...)
			continue
		}
		verified, _ := d.identify(r, c)
		if d.isFor(verified) {
			return append(d.decide(r, c), verdicts...)
		}
		otherLogin := slices.ContainsFunc(routes, func(other Route) bool {
			return doorOf(w.File, other, r).login != d.login
		})
		ignoresCookie := slices.ContainsFunc(routes, func(other Route) bool {
			return other.Auth != "none" && !slices.Contains(other.TokenFrom, "cookie")
		})
		unknownToOthers := (verified.Credential == Session && otherLogin) ||
			(verified.Credential == CookieToken && ignoresCookie)
		if verified.Credential == "" || unknownToOthers {
			// The manual does not say whether a caller is asked to log in or gets the next route, if only one of
			// the two routes knows it.
			verdicts = append(verdicts, reject("tenants or tiers")...)
		}
	}
	return append(reject(noRoute), verdicts...)
}
