package rewrite

import (
	"maps"
	"net/http"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/internal/fieldname"
	"sluice/proxy/transform"
	"sluice/proxy/upstream"
)

// Route has the changes that one route makes to requests and responses.
type Route struct {
	index        int // in the router
	tenantHeader string
	strip        string
	rewrites     rewriting // of responses
	setHeaders   []upstream.Field
	setsTrace    bool                // the route sets traceparent itself
	ownFields    *upstream.NameSet   // client fields that no route forwards, because only the gateway may write them
	drop         *upstream.NameSet   // those, and others that the route writes or removes
	written      *upstream.NameSet   // those, and others that the route may write
	reserved     fieldname.Patterns  // fields that the route's services get only from authorizers
	request      *transform.Request  // nil: no changes
	response     *transform.Response // nil: no changes
}

// Writes reports whether the service may get a field from the gateway.
func (r *Route) Writes(name string) bool { return r.written.Has(name) }

// SetsTrace reports whether the route sets traceparent itself.
func (r *Route) SetsTrace() bool { return r.setsTrace }

// OperatorFields are the fields that services trust, so those of a client are dropped. Unlike [conf.GatewayFields],
// they may come from any setting of an operator, and from an authorizer.
var OperatorFields = fieldname.Patterns{
	"Script-Name", "Path-Info", // gunicorn takes the path of a request from them
	"X-Tenant-Id", // some services still read it when the tenant header has another name
}

// Compiler compiles the routes of one configuration.
type Compiler struct {
	transform    *transform.Compiler
	tenantHeader string
	own          []string
	ownSet       *upstream.NameSet
}

// NewCompiler returns a compiler. The names of the headers are canonical; keyHeader is empty without API keys.
func NewCompiler(t *transform.Compiler, tenantHeader, keyHeader string) *Compiler {
	own := append(slices.Clone(conf.GatewayFields), tenantHeader, clientCert, clientCertChain)
	// These pass unless the gateway replaces them for a request: see SetTrace and setForwarded.
	own = slices.DeleteFunc(own, func(name string) bool { return name == "Traceparent" || name == "X-Forwarded-Port" })
	if keyHeader != "" {
		own = append(own, keyHeader) // keys are only for the gateway
	}
	ownSet := upstream.NewNameSet(slices.Concat(own, OperatorFields)...)
	return &Compiler{transform: t, tenantHeader: tenantHeader, own: own, ownSet: ownSet}
}

// OwnFields returns the fields that only the gateway writes.
func (c *Compiler) OwnFields() []string { return c.own }

// Route compiles the route with an index, which is at path in the document. reserved are the fields that its services
// get only from authorizers.
func (c *Compiler) Route(path string, index int, r *conf.Route, reserved fieldname.Patterns) *Route {
	out := &Route{
		index: index, tenantHeader: c.tenantHeader, strip: strings.TrimSuffix(r.Strip, "/"),
		rewrites:  rewriting{slices.Contains(r.Rewrites, "redirects"), slices.Contains(r.Rewrites, "cookies")},
		ownFields: c.ownSet, reserved: reserved,
	}
	rt := transform.Route{
		Path:     r.Path,
		Reserves: func(name string) bool { return out.ownFields.Has(name) || reserved.Has(name) },
	}
	out.request = c.transform.Request(path+".request", r.Request, rt)
	out.response = c.transform.Response(path+".response", r.Response, rt)
	if out.response != nil && out.response.ChangesCookiePaths() {
		out.rewrites.cookies = false
	}

	dropped := slices.Sorted(maps.Keys(r.SetHeaders))
	for _, name := range dropped {
		field := upstream.Field{Name: http.CanonicalHeaderKey(name), Value: r.SetHeaders[name]}
		out.setHeaders = append(out.setHeaders, field)
	}
	var written []string
	if out.request != nil && out.request.Headers != nil {
		dropped = append(dropped, out.request.Headers.Dropped()...)
		written = out.request.Headers.Written()
	}
	out.drop = c.ownAnd(dropped)
	out.written = c.ownAnd(append(dropped, written...))
	out.setsTrace = out.written.Has("Traceparent")
	return out
}

// ownAnd returns the set of the gateway's own fields and others. Most routes have no others, and share one set.
func (c *Compiler) ownAnd(others []string) *upstream.NameSet {
	if len(others) == 0 {
		return c.ownSet
	}
	return upstream.NewNameSet(slices.Concat(c.own, OperatorFields, others)...)
}
