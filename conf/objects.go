package conf

import (
	"crypto/tls"
	"maps"
	"regexp"
	"slices"
)

// Objects are the listeners, routes and services that objects of the Gateway API add to a file's. The types in this
// file have what that API specifies and a file cannot say.
type Objects struct {
	Listeners []Listener // only with Address, TLS and Gateway
	Routes    []Route    // those of one source follow each other; of two that match equally, the first applies
	Services  map[string]Service
}

// ObjectChanges are changes of [Objects] that leave the listeners alone.
type ObjectChanges struct {
	Sources []string // whose routes are removed: see [GatewayRule.Source]
	Routes  []Route  // that these have now

	// Services are new or changed. The sources of all routes to a changed or removed one are among Sources.
	Services        map[string]Service
	RemovedServices []string
}

// With returns a document that has the objects, too. Their listeners get the settings of the file's first one. The
// document does not change when o does.
func (d *Document) With(o *Objects) *Document {
	if o == nil {
		return d
	}
	all := *d
	count := len(d.Routes) + len(o.Routes)
	all.Routes = make([]Route, 0, count+count/8) // so that the first changes need not move them
	all.Routes = append(all.Routes, d.Routes...)
	all.Routes = append(all.Routes, o.Routes...)
	all.Services = make(map[string]Service, len(d.Services)+len(o.Services))
	maps.Copy(all.Services, o.Services)
	maps.Copy(all.Services, d.Services)
	all.Listeners = slices.Clone(d.Listeners)
	like := Defaults[Listener]()
	if len(d.Listeners) > 0 {
		like = d.Listeners[0]
	}
	for _, l := range o.Listeners {
		if !slices.ContainsFunc(d.Listeners, func(own Listener) bool { return own.Address == l.Address }) {
			like.Address = l.Address
			like.TLS = l.TLS
			like.Gateway = l.Gateway
			like.Redirect = ""
			all.Listeners = append(all.Listeners, like)
		}
	}
	return &all
}

// CheckConditions returns what is wrong with the hosts, the path or the methods of a route that is not from a file.
func (r *Route) CheckConditions() error {
	var first error
	check := func(syntax func(string) *valueError, texts ...string) {
		for _, text := range texts {
			if err := syntax(text); err != nil && first == nil {
				first = wrongText(text, err.Message, err.Hint)
			}
		}
	}
	check(hostPattern, r.Hosts...)
	check(routePath, r.Path)
	check(methodName, r.Methods...)
	return first
}

// GatewayPort is one port of a Gateway. It serves only the routes that are attached to its listeners.
type GatewayPort struct {
	Namespace string            // of the Gateway or ListenerSet that opens the port
	Port      int               // to which clients connect; the Service maps it to the listener's address
	Scopes    map[string]string // the name of each of the Gateway's listeners on this port, by its host; "" is any host
	TLS       *tls.Config       // nil: plain HTTP
}

// GatewayRule is what a route has if it comes from a rule of an HTTPRoute or a GRPCRoute.
type GatewayRule struct {
	Source    string // kind, namespace and name of the object
	Namespace string
	Created   string   // when the object was, in RFC 3339 and UTC
	Scopes    []string // the listeners to which it is attached: see [GatewayPort]

	PathRegexp *regexp.Regexp // for the whole path, in addition to the route's pattern; nil: none
	Headers    []Matcher
	Query      []Matcher
	OnlyCalls  bool // it matches only calls of gRPC, gRPC-Web and Connect
	CallsFirst bool // for these, it comes before a route that matches equally

	Backends   []Backend // if there are several, one of them serves each request in place of the route
	Location   *Location // in place of the text of the route's redirect
	Unusable   string    // why requests get 500; "": they do not
	GRPC       bool
	TryTimeout Duration // for each try at the service; 0: only the route's timeout
	Retries    bool     // the rule asks for the route's retries, so no budget limits them
}

// Matcher is a condition on a header or on a parameter of the query.
type Matcher struct {
	Name   string // of a header: canonical
	Value  string
	Regexp *regexp.Regexp // for the whole value, in place of Value
}

// Backend is a rule's route for one of its backends.
type Backend struct {
	Weight int // at least 1
	Route  Route
}

// Location says which parts of a request's URL a redirect replaces.
type Location struct {
	Scheme, Host string
	Port         int
	Path         *Rewrite
}

// BackendTLS is what a BackendTLSPolicy and a Gateway add to the TLS settings of a service. It is comparable, because
// an endpoint keeps its connections only while these settings stay the same.
type BackendTLS struct {
	CAs   string // PEM; "": the system's
	Names string // DNS names and URIs, one on each line, of which the server must have one; "": the server name
	Cert  string // PEM; "": sluice presents none
	Key   Secret
}
