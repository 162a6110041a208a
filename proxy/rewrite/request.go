package rewrite

import (
	"cmp"
	"errors"
	"iter"
	"strings"

	"sluice/internal/fieldname"
	"sluice/proxy/body"
	"sluice/proxy/caller"
	"sluice/proxy/inbound"
	"sluice/proxy/reject"
	"sluice/proxy/router"
	"sluice/proxy/transform"
	"sluice/proxy/upstream"
	"sluice/proxy/wire/coding"
	"sluice/telemetry"
)

// Source is the client's request from which the service's is built.
type Source struct {
	Head   *inbound.Head
	Caller *caller.Caller
	Record *telemetry.Record
	Router *router.Router
	Match  *router.Match
}

// Request is the request to a service. It is used again after Reset, and must not be copied.
type Request struct {
	Source
	Out upstream.Request // after Build

	route   *Route
	sent    transform.Target   // the route's changes of path, query and host
	matched fieldname.Patterns // a copy of Match.Fields, because the body may be read after a stream has dropped those

	// Storage, so that a request needs no allocation.
	setFields    []upstream.Field // empty; used as Out.Set
	placeholders transform.Values
	scratch      []byte // empty; nil until placeholders are needed
}

// scratchBytes is room for the usual text of a template.
const scratchBytes = 512

// UseRoute sets the route of the request.
func (r *Request) UseRoute(rt *Route) { r.route = rt }

// Route returns the route of the request.
func (r *Request) Route() *Route { return r.route }

// Reserves implements [body.ReservedFields], after Build. Beside the fields that the gateway writes, a trailer may not
// have those that could have chosen another route.
func (r *Request) Reserves(name string) bool {
	choosesRoute := r.matched.Has(name) || router.IsOverride(name)
	return choosesRoute || r.route.drop.Has(name) || r.route.reserved.Has(name)
}

// Reset makes r ready for the next request.
func (r *Request) Reset() {
	r.forgetFields()
	r.Out.Release()
	if r.placeholders.HTTP != nil {
		r.placeholders = transform.Values{}
	}
	r.Source, r.route = Source{}, nil
	r.sent = transform.Target{}
	r.matched = r.matched[:0]
}

// Detach drops the fields of a request that has been sent, and the storage for them.
func (r *Request) Detach() {
	r.Out.Header, r.Out.Layout = nil, nil
	r.Out.Set, r.setFields = nil, nil
	r.placeholders = transform.Values{}
}

// forgetFields empties Out.Set, and keeps its storage.
func (r *Request) forgetFields() {
	if r.Out.Set != nil {
		clear(r.Out.Set)
		r.setFields, r.Out.Set = r.Out.Set[:0], nil
	}
}

// Values returns the values of placeholders at this moment. They are valid until the next call.
func (r *Request) Values() *transform.Values {
	if r.scratch == nil {
		r.scratch = make([]byte, 0, scratchBytes)
	}
	h := r.Head
	tenant, tier := r.Caller.Forwarded()
	r.placeholders = transform.Values{
		HTTP: h.HTTP, Path: h.Path, Scheme: h.Origin.Scheme, Host: h.Origin.Host, Client: h.Origin.Client,
		RequestID: r.Record.RequestID, Tenant: tenant, Tier: tier, Identity: r.Caller.Identity,
		Preflight: h.Preflight, KeepsEncodedSlash: h.KeepsEncodedSlash, Scratch: r.scratch,
	}
	return &r.placeholders
}

// Transform applies the route's changes of path, query, host and body.
func (r *Request) Transform(b *body.Request) *reject.Rejection {
	if r.route.request == nil {
		return nil
	}
	err := r.route.request.Apply(r.Values(), &r.sent, b)
	if err == nil {
		return nil
	}
	if failed, ok := errors.AsType[*transform.Error](err); ok {
		return RejectionOf(failed)
	}
	return reject.UnreadBody(err)
}

// RejectionOf returns the rejection for a request or a response that cannot be transformed.
func RejectionOf(err *transform.Error) *reject.Rejection {
	rej := &reject.Rejection{Code: reject.BadRequest, Detail: err.Detail, Cause: err.Cause}
	switch err.Kind {
	case transform.Ambiguous:
		return reject.Ambiguous
	case transform.TooLarge:
		return reject.BodyOver("request.body.max", int64(err.Limit))
	case transform.UnknownCoding:
		rej.Code = reject.MediaType
	case transform.BadResponse:
		rej.Code = reject.Withheld
	}
	return rej
}

// Path returns the path that the service gets, without the prefix of its URL.
func (r *Request) Path() string {
	switch {
	case r.sent.Path != "":
		return r.sent.Path
	case r.route.strip != "":
		return router.Strip(r.Head.Path, r.route.strip)
	}
	return r.Head.Path
}

// Query returns the query that the service gets.
func (r *Request) Query() string {
	if r.sent.HasQuery {
		return r.sent.Query
	}
	return r.Head.HTTP.URL.RawQuery
}

// Method returns the method that the service gets. A preflight stays one.
func (r *Request) Method() string {
	if r.Head.Preflight {
		return r.Head.HTTP.Method
	}
	return r.route.request.ServiceMethod(r.Head.HTTP.Method)
}

// Changes returns the path and the method that the route has set, for the request trace. Each may be empty.
func (r *Request) Changes() (path, method string) {
	c := r.route.request
	if c == nil {
		return "", ""
	}
	if r.Out.Method == c.Method {
		method = c.Method
	}
	return r.sent.Path, method
}

// HostFor returns the Host for a service with this host in its settings, or "".
func (r *Request) HostFor(serviceHost string) string {
	return cmp.Or(r.sent.Host, serviceHost, r.Head.Origin.Host)
}

// Options are the inputs of Build that come from other features.
type Options struct {
	Path        string // of the client's request, before strip: as it was written, or normalised
	ServiceHost string // "": the client's
	Via         bool   // the service wants the field Via

	AsksCertificate bool                        // the listener asks clients for certificates
	Authorized      iter.Seq2[string, []string] // fields from the route's authorizer; may be nil
	ReadsResponse   bool                        // the gateway must be able to decode the response
	PrefersGzip     bool                        // it decodes the response, but the route may choose the coding
}

// Build sets Out, but for its body.
func (r *Request) Build(o Options) *reject.Rejection {
	head := r.Head
	rt := r.route
	out := &r.Out
	if r.hasLooped() {
		return reject.New(reject.Loop)
	}
	out.Method = r.Method()
	out.Target = r.target(o.Path)
	// A client that asks for the prefix without a trailing slash gets the upstream's own path.
	out.Bare = rt.strip != "" && r.sent.Path == "" && strings.Count(head.Path, "/") == strings.Count(rt.strip, "/")
	out.Host = r.HostFor(o.ServiceHost)
	out.Header, out.Layout = head.HTTP.Header, head.Layout
	out.Drop = rt.drop
	r.matched = append(r.matched[:0], r.Match.Fields()...)
	out.Upgrade = head.Upgrade()
	out.Set = r.setFields[:0]
	r.setForwarded(o.Via)
	r.setIdentity()
	if o.AsksCertificate || head.Origin.Trusted {
		r.setCertificate()
	}
	if o.Authorized != nil {
		r.setAuthorized(o.Authorized)
	}
	if o.PrefersGzip {
		r.acceptDecodable()
	}
	for _, f := range rt.setHeaders {
		r.Set(f.Name, f.Value) // in place of the gateway's own value
	}
	if o.ReadsResponse {
		r.acceptDecodable()
	}
	if rt.request != nil && rt.request.Headers != nil {
		rt.request.Headers.Apply((*fields)(r), r.Values())
	}
	if rt.response != nil {
		rt.response.PrepareRequest(head.HTTP.Header, (*fields)(r))
	}
	return nil
}

// acceptDecodable narrows the client's Accept-Encoding to gzip or no compression.
func (r *Request) acceptDecodable() {
	if accepted := r.Head.Field("Accept-Encoding"); accepted != nil {
		r.Set("Accept-Encoding", coding.AcceptDecodable(accepted))
	}
}

// target returns the request-target for the upstream: the client's path without the route's prefix, and the query.
func (r *Request) target(clientPath string) string {
	path, whole := r.sent.Path, r.sent.Path
	if path == "" {
		path, whole = router.Strip(clientPath, r.route.strip), clientPath
	}
	if r.sent.HasQuery {
		return inbound.WithQuery(path, r.sent.Query)
	}
	u, uri := r.Head.HTTP.URL, r.Head.HTTP.RequestURI
	if u.RawQuery == "" && !u.ForceQuery {
		return path
	}
	// If the path is unchanged, the target is a part of the request line and needs no new string.
	isInLine := len(uri) == len(whole)+1+len(u.RawQuery) && uri[:len(whole)] == whole
	if isInLine && strings.HasSuffix(whole, path) {
		return uri[len(whole)-len(path):]
	}
	return path + "?" + u.RawQuery
}
