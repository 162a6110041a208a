package model

import (
	"cmp"
	"slices"
	"strings"
)

// Backends that are the same in every case. All have a pod that speaks clear text.
const (
	Granted      = "shop/api"    // a ReferenceGrant lets other namespaces use it
	TLSByPolicy  = "shop/secure" // its BackendTLSPolicy names a CA that is missing
	TLSByPort    = "shop/https"  // its port has appProtocol: https
	LoopbackName = "lab/inner"   // its EndpointSlice has the type FQDN
)

// attached is a rule of a route at one listener.
type attached struct {
	gateway  Object
	route    Object
	rule     Rule
	listener Listener
	hostname string // the route's own that matches the request best
}

func objectsOf(w World, kinds ...string) []Object {
	found := slices.DeleteFunc(slices.Clone(w.Objects), func(o Object) bool { return !slices.Contains(kinds, o.Kind) })
	slices.SortFunc(found, byAge)
	return found
}

func byAge(a, b Object) int {
	return cmp.Or(a.Created-b.Created, strings.Compare(a.Namespace+"/"+a.Name, b.Namespace+"/"+b.Name))
}

// listenerFor returns the listener with the most specific hostname. No other gets the request, also if it is broken.
func listenerFor(w World, r Request) (gateway Object, best Listener, found bool) {
	for _, g := range objectsOf(w, Gateway) {
		for _, l := range g.Listeners {
			fits := g.Namespace == r.Gateway && l.TLS == r.TLS && HostMatches(l.Hostname, r.Host)
			better := !found || hostRank(l.Hostname) > hostRank(best.Hostname)
			if fits && better {
				gateway = g
				best = l
				found = true
			}
		}
	}
	return gateway, best, found
}

// rulesFor returns the rules for the host of a request, of the oldest route first.
func rulesFor(w World, r Request) (rules []attached) {
	gateway, listener, found := listenerFor(w, r)
	if !found {
		return nil
	}
	for _, route := range objectsOf(w, HTTPRoute, GRPCRoute) {
		refers := slices.ContainsFunc(route.Parents, func(p Ref) bool {
			return p.Namespace == gateway.Namespace && cmp.Or(p.Section, listener.Name) == listener.Name
		})
		allowed := !listener.Private || route.Namespace == gateway.Namespace
		hostname, matches := bestHostname(route, r.Host)
		if !refers || !allowed || !matches {
			continue
		}
		for _, rule := range route.Rules {
			rules = append(rules, attached{gateway, route, rule, listener, hostname})
		}
	}
	return rules
}

func bestHostname(route Object, host string) (best string, matches bool) {
	for _, hostname := range route.Hostnames {
		if HostMatches(hostname, host) && hostRank(hostname) > hostRank(best) {
			best = hostname
		}
	}
	return best, best != "" || route.Hostnames == nil
}

// hasSay reports whether a namespace has a say in a request: it owns the Gateway, or has a route for the host there.
func hasSay(w World, namespace string, r Request) bool {
	hasRoute := slices.ContainsFunc(rulesFor(w, r), func(a attached) bool { return a.route.Namespace == namespace })
	return r.Gateway == namespace || hasRoute
}

// hostRank is higher for a rule that names the host more precisely. The Gateway API does not say whether a route's
// hostname counts as it is written, or as its listener narrows it.
func (a attached) hostRank(narrowed bool) int {
	if narrowed {
		return max(hostRank(a.hostname), hostRank(a.listener.Hostname))
	}
	return hostRank(a.hostname)
}

// rank compares higher for the rule that the Gateway API prefers.
func (a attached) rank(narrowed bool) []int {
	path := cmp.Or(a.rule.Path, "/*")
	exact := !strings.HasSuffix(path, "*")
	return []int{a.hostRank(narrowed), count(exact), len(path), count(a.rule.Method != ""), count(a.rule.Beta)}
}

func (a attached) matches(r Request) bool {
	methodFits := a.rule.Method == "" || a.rule.Method == r.Method
	headerFits := !a.rule.Beta || r.Beta
	return PathMatches(cmp.Or(a.rule.Path, "/*"), r.Path) && methodFits && headerFits
}

// chosenRules returns each rule that may get a request. An empty one stands for none.
func chosenRules(w World, r Request) (chosen []attached) {
	rules := rulesFor(w, r)
	fitting := slices.DeleteFunc(slices.Clone(rules), func(a attached) bool { return !a.matches(r) || a.yields(rules) })
	for _, narrowed := range []bool{false, true} {
		ranked := slices.Clone(fitting)
		slices.SortStableFunc(ranked, func(a, b attached) int {
			return slices.Compare(b.rank(narrowed), a.rank(narrowed))
		})
		for _, a := range append(ranked, attached{}) {
			known := slices.ContainsFunc(chosen, func(b attached) bool {
				return RefOf(a.route) == RefOf(b.route) && a.rule == b.rule
			})
			if !known {
				chosen = append(chosen, a)
			}
			if a.route.Kind != GRPCRoute { // which may leave to the next rule what is no call
				break
			}
		}
	}
	return chosen
}

// yields reports whether a rule is of a GRPCRoute whose hostname an older HTTPRoute serves. It then gets only calls of
// gRPC, and no request of a case is one.
func (a attached) yields(rules []attached) bool {
	return a.route.Kind == GRPCRoute && slices.ContainsFunc(rules, func(b attached) bool {
		return b.route.Kind == HTTPRoute && b.route.Created < a.route.Created && b.hostRank(true) <= a.hostRank(true)
	})
}

func decideAtGateway(w World, r Request, c Caller) (verdicts []Verdict) {
	if _, listener, _ := listenerFor(w, r); listener.Broken {
		return reject("broken listener")
	}
	for _, a := range chosenRules(w, r) {
		verdicts = append(verdicts, a.decide(w, r, c)...)
	}
	if strings.HasPrefix(r.Path, "/oauth2/") && hasLogin(w, rulesFor(w, r), r.Path) {
		verdicts = append(verdicts, reject("path of the log-in")...)
	}
	return verdicts
}

// hasLogin reports whether the log-in applies to one of a host's rules, and no rule that names the host more precisely
// takes a browser's request for the path.
func hasLogin(w World, rules []attached, path string) bool {
	rivals := slices.DeleteFunc(slices.Clone(rules), func(b attached) bool {
		takesPath := b.matches(Request{Method: "GET", Path: path}) || b.matches(Request{Method: "POST", Path: path})
		return !takesPath || b.yields(rules)
	})
	return w.File.ShopEverywhere && slices.ContainsFunc(rules, func(a attached) bool {
		outranked := slices.ContainsFunc(rivals, func(b attached) bool { return b.hostRank(true) > a.hostRank(true) })
		return !outranked && authOf(guardsOf(policiesOf(w, a))) != "none"
	})
}

func (a attached) decide(w World, r Request, c Caller) []Verdict {
	backend := a.rule.Backend
	switch {
	case backend == "":
		return reject(noRoute)
	case !strings.HasPrefix(backend, a.route.Namespace+"/") && backend != Granted:
		return reject("backend of another namespace")
	case backend == TLSByPolicy || backend == TLSByPort:
		return reject("backend that asks for TLS")
	case backend == LoopbackName:
		return reject("loopback of the gateway")
	}
	policies := policiesOf(w, a)
	if slices.ContainsFunc(slices.Concat(policies...), isInvalid) {
		return reject("invalid policy")
	}
	d := door{Guard: Guard{CORS: w.File.CORS}, service: backend, domain: Domains[r.Host]}
	if w.File.ShopEverywhere {
		d.login = Shop
	}
	guards := guardsOf(policies)
	if w.next != nil {
		guards = append(guards, restrictionsOf(guardsOf(policiesOf(*w.next, a)))...)
	}
	return decideByPolicies(d, guards, r, c)
}
