package rewrite

import (
	"encoding/base64"
	"iter"
	"maps"
	"net/http"
	"strings"

	"sluice/internal/fieldname"
	"sluice/proxy/inbound"
	"sluice/proxy/transform"
	"sluice/proxy/upstream"
	"sluice/proxy/wire/header"
)

// setForwarded writes the forwarding fields: that of RFC 7239, and the older ones.
func (r *Request) setForwarded(via bool) {
	o, values := &r.Head.Origin, r.Head.Forwarded()
	r.setField("X-Forwarded-For", values.Hops)
	r.setField("X-Forwarded-Proto", o.Scheme)
	r.setField("X-Forwarded-Host", o.Host)
	r.setField("X-Real-Ip", values.Client) // for services that do not read lists
	r.setField("Forwarded", values.Standard)
	if r.route.strip != "" {
		r.setField("X-Forwarded-Prefix", r.route.strip)
	}
	if via {
		r.setField("Via", viaOf(r.Head.HTTP))
	}
	port := r.Head.Field("X-Forwarded-Port")
	if port != nil && !o.Trusted && !isUsualPort(header.Single(port), o.Host) {
		r.setField("X-Forwarded-Port", "") // services put it into the links that they send to others
	}
	r.markLoop()
}

// isUsualPort reports whether a port is one at which the host is reached anyway.
func isUsualPort(port, host string) bool {
	if port == "80" || port == "443" {
		return true
	}
	return port != "" && strings.HasSuffix(host, ":"+port)
}

// viaOf returns the Via field with this hop (RFC 9110 §7.6.3): the protocol version of the request, and a name
// that reveals nothing about the network.
func viaOf(r *http.Request) string {
	hop := "1.1 sluice"
	switch {
	case r.ProtoMajor == 2:
		hop = "2.0 sluice"
	case r.ProtoMinor == 0:
		hop = "1.0 sluice"
	}
	if before := r.Header["Via"]; before != nil {
		return strings.Join(before, ", ") + ", " + hop
	}
	return hop
}

// setIdentity tells the service who sent the request. A field that does not apply is removed, so that services can
// also rely on its absence.
func (r *Request) setIdentity() {
	r.setField("X-Request-Id", r.Record.RequestID)
	tenant, tier := r.Caller.Forwarded()
	r.setField(r.route.tenantHeader, tenant)
	if tenant != "" {
		r.setField("X-Tenant-Tier", tier)
	}
	if subject := r.Caller.Subject(); subject != "" {
		r.setField("X-Auth-Subject", subject)
	}
}

// Fields in which a proxy that ends TLS tells services about the client's certificate (RFC 9440).
const clientCert, clientCertChain = "Client-Cert", "Client-Cert-Chain"

// setCertificate tells the service about the client's certificate. The client's own values in these fields are
// dropped, but a trusted proxy may have verified a certificate itself.
func (r *Request) setCertificate() {
	if r.Head.Origin.Trusted {
		for _, name := range [...]string{clientCert, clientCertChain} {
			if value := header.Single(r.Head.Field(name)); value != "" {
				r.setField(name, value)
			}
		}
		return
	}
	if certificate := r.Head.ClientCertificate(); certificate != nil {
		r.setField(clientCert, ":"+base64.StdEncoding.EncodeToString(certificate.Raw)+":")
	}
}

// ClientCertificate returns the certificate with which the client has connected, here or to a trusted proxy, or "".
func (r *Request) ClientCertificate() string {
	if r.Head.Origin.Trusted {
		return header.Single(r.Head.Field(clientCert))
	}
	if certificate := r.Head.ClientCertificate(); certificate != nil {
		return string(certificate.Raw)
	}
	return ""
}

// setAuthorized gives the service an authorizer's fields as the gateway's own, which Connection cannot remove.
func (r *Request) setAuthorized(authorized iter.Seq2[string, []string]) {
	for name, values := range authorized {
		transform.Replace((*fields)(r), name, values)
	}
}

// DescribeCaller sets in the header h of a subrequest the fields that tell who the caller is, and applies changes. It
// must be called before Build.
func (r *Request) DescribeCaller(h http.Header, changes *transform.FieldChanges) {
	r.Out.Set = r.setFields[:0]
	defer r.forgetFields()
	r.setIdentity()
	r.setCertificate()
	values := r.Values()
	if r.Caller.Identity.Anonymous() { // a visitor of a tenant's domain has a tenant, but has not proved it
		values.Tenant, values.Tier = "", ""
		r.Set(r.route.tenantHeader, "")
		r.Set("X-Tenant-Tier", "")
	}
	changes.Apply((*fields)(r), values)
	for _, f := range r.Out.Set {
		maps.DeleteFunc(h, func(name string, _ []string) bool { return fieldname.Same(name, f.Name) })
		if f.Value != "" {
			h[f.Name] = []string{f.Value}
		}
	}
}

// maxPasses is how often a request may pass a gateway before it is taken to be in a loop.
const maxPasses = 10

// markLoop counts this pass in CDN-Loop (RFC 8586), if the request has the fields that an earlier pass has written.
// Other requests get no such field.
func (r *Request) markLoop() {
	h := r.Head
	if h.Field("Forwarded") != nil && h.Field("X-Real-Ip") != nil && h.Field("X-Request-Id") != nil {
		r.setField("Cdn-Loop", string(inbound.AppendList(nil, r.Head.Field("Cdn-Loop")))+"sluice")
	}
}

// hasLooped reports whether a request has passed gateways too often.
func (r *Request) hasLooped() bool {
	passes := 0
	for _, line := range r.Head.Field("Cdn-Loop") {
		passes += strings.Count(line, "sluice")
	}
	return passes >= maxPasses
}

// Set replaces a field of the request to the service. An empty value removes it.
func (r *Request) Set(name, value string) { (*fields)(r).Set(name, value) }

// setField is Set for a field that has not been set yet.
func (r *Request) setField(name, value string) { (*fields)(r).Add(name, value) }

// fields is the header that a service gets, as [transform.Fields]: the client's fields, and those of the gateway.
type fields Request

func (h *fields) Get(name string) (values []string) {
	isSet := false
	for _, f := range h.Out.Set {
		if f.Name != name {
			continue
		}
		isSet = true
		if f.Value != "" {
			values = append(values, f.Value)
		}
	}
	if isSet || h.route.ownFields.Has(name) {
		return values
	}
	return h.Head.HTTP.Header[name]
}

func (h *fields) Set(name, value string) {
	isSet := false
	for i := range h.Out.Set {
		f := &h.Out.Set[i]
		switch {
		case f.Name != name:
		case isSet:
			f.Value = ""
		default:
			f.Value, isSet = value, true
		}
	}
	if !isSet {
		h.Add(name, value)
	}
}

func (h *fields) Add(name, value string) {
	h.Out.Set = append(h.Out.Set, upstream.Field{Name: name, Value: value})
}
