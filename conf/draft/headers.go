package draft

import (
	"net/textproto"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/internal/placeholder"
)

// framing are fields that belong to one connection, or say where a message ends. Each side writes its own.
var framing = []string{"Connection", "Content-Length", "Keep-Alive", "Proxy-Connection", "Te", "Trailer",
	"Transfer-Encoding", "Upgrade"}

// Plain returns text for a value with placeholders that has none.
func Plain(text string) string { return strings.ReplaceAll(text, "{", "{{") }

// Framing reports whether a header of a request belongs to its connection, so that each side writes its own.
func Framing(name string) bool {
	canonical := textproto.CanonicalMIMEHeaderKey(strings.TrimSpace(name))
	return slices.Contains(framing, canonical) || strings.HasPrefix(canonical, "Sec-Websocket-")
}

// Identity reports whether a header tells services who calls. sluice sets these from the credential alone.
func Identity(name string) bool {
	return slices.Contains([]string{"X-Tenant-Id", "X-Tenant-Tier", "X-Auth-Subject", "X-Auth-Permissions"},
		textproto.CanonicalMIMEHeaderKey(strings.TrimSpace(name)))
}

// gatewayValues has what sluice sends to services by itself.
var gatewayValues = map[string]string{
	"X-Forwarded-For": "{client_ip}", "X-Real-Ip": "{client_ip}", "X-Forwarded-Proto": "{scheme}",
	"X-Forwarded-Host": "{host}", "X-Request-Id": "{request_id}",
}

// SentByGateway reports whether sluice sends a header to services by itself.
func SentByGateway(name string) bool {
	canonical := textproto.CanonicalMIMEHeaderKey(strings.TrimSpace(name))
	return gatewayValues[canonical] != "" || canonical == "Forwarded" || canonical == "Traceparent" || Framing(name)
}

// Forgeable reports whether clients would decide about a header that services trust to come from the gateway. value may
// have placeholders.
func Forgeable(name, value string) bool {
	parts, _ := placeholder.Parse(value)
	return slices.Contains(conf.GatewayFields, textproto.CanonicalMIMEHeaderKey(strings.TrimSpace(name))) &&
		slices.ContainsFunc(parts, func(p placeholder.Part) bool { return p.Trust == placeholder.Free })
}

// SetRequest makes a route set a header of the requests to its service, or remove it if value is empty. value may have
// placeholders. why is what is different.
func SetRequest(r *conf.Route, name, value string) (why string) {
	switch {
	case strings.EqualFold(name, "Host"):
		requestOf(r).Host = value
		return ""
	case Identity(name) && value != "":
		return FromCredential
	case Identity(name), Framing(name), value != "" && gatewayValues[textproto.CanonicalMIMEHeaderKey(name)] == value:
		return ""
	}
	if !strings.Contains(value, "{") {
		if r.SetHeaders == nil {
			r.SetHeaders = map[string]string{}
		}
		r.SetHeaders[name] = value
		return ""
	}
	changes := requestOf(r)
	if changes.Headers == nil {
		changes.Headers = new(conf.FieldChanges)
	}
	set(changes.Headers, name, value)
	return ""
}

// FromCredential says why a header that names the caller is not set.
const FromCredential = "sluice sets this header from the credential alone; see auth.tenant_header"

// SetParameter makes a route set a parameter in the query for its service. value may have placeholders.
func SetParameter(r *conf.Route, name, value string) {
	changes := requestOf(r)
	if changes.Query == nil {
		changes.Query = new(conf.FieldChanges)
	}
	set(changes.Query, name, value)
}

func requestOf(r *conf.Route) *conf.RequestChanges {
	if r.Request == nil {
		r.Request = new(conf.RequestChanges)
	}
	return r.Request
}

// SetResponse makes a route set a header of the answers of its service, or remove it if value is empty. value may have
// placeholders. why is what is different.
func SetResponse(r *conf.Route, name, value string) (why string) {
	changes, why := responseOf(r, name)
	if changes == nil {
		return why
	}
	set(changes, name, value)
	return ""
}

// AddResponse is SetResponse for a header that is added to those of the service.
func AddResponse(r *conf.Route, name, value string) (why string) {
	changes, why := responseOf(r, name)
	if changes == nil {
		return why
	}
	if changes.Append == nil {
		changes.Append = map[string]string{}
	}
	changes.Append[name] = value
	return ""
}

func responseOf(r *conf.Route, name string) (_ *conf.FieldChanges, why string) {
	canonical := textproto.CanonicalMIMEHeaderKey(strings.TrimSpace(name))
	switch {
	case strings.HasPrefix(canonical, "Access-Control-"):
		return nil, "see cors"
	case slices.Contains(framing, canonical), canonical == "X-Request-Id":
		return nil, ""
	case strings.HasPrefix(canonical, "X-Ratelimit-"), strings.HasPrefix(canonical, "Ratelimit"):
		return nil, "sluice writes this header itself"
	}
	if r.Response == nil {
		r.Response = new(conf.ResponseChanges)
	}
	if r.Response.Headers == nil {
		r.Response.Headers = new(conf.FieldChanges)
	}
	return r.Response.Headers, ""
}

func set(changes *conf.FieldChanges, name, value string) {
	if value == "" {
		if !slices.Contains(changes.Remove, name) {
			changes.Remove = append(changes.Remove, name)
		}
		return
	}
	if changes.Set == nil {
		changes.Set = map[string]string{}
	}
	changes.Set[name] = value
}

// CORS returns rules for browsers that sluice accepts. remarks say what is different.
func CORS(c conf.CORS) (_ *conf.CORS, remarks []string) {
	var origins []string
	for _, origin := range c.Origins {
		origin = strings.TrimSuffix(strings.TrimSpace(origin), "/")
		found := []string{origin}
		switch {
		case origin == "null" || origin == "":
			found = nil
		case strings.ContainsAny(origin, `^$()\[|+?`):
			var ok bool
			if found, ok = Origins(origin); !ok {
				remarks = append(remarks, "write the origins of "+origin+" one by one, or as https://*.example.com")
			}
		case origin != "*" && !strings.Contains(origin, "://"):
			found = []string{"https://" + origin}
		}
		origins = append(origins, found...)
	}
	if slices.Contains(origins, "*") {
		origins = []string{"*"}
		if c.Credentials {
			c.Credentials = false
			remarks = append(remarks, "with every origin and credentials, any page could act for its visitor; name "+
				"your origins to allow credentials")
		}
	}
	slices.Sort(origins)
	c.Origins = slices.Compact(origins)
	c.Methods = names(c.Methods, strings.ToUpper)
	c.Headers = names(c.Headers, strings.TrimSpace)
	c.Expose = names(c.Expose, strings.TrimSpace)
	if len(c.Origins) == 0 {
		return nil, remarks
	}
	return &c, remarks
}

// names returns each name once. None stands for all.
func names(list []string, convert func(string) string) (out []string) {
	seen := map[string]bool{}
	for _, text := range list {
		for part := range strings.SplitSeq(text, ",") {
			part = convert(strings.TrimSpace(part))
			if part == "*" {
				return nil
			}
			if key := strings.ToLower(part); part != "" && !seen[key] {
				seen[key] = true
				out = append(out, part)
			}
		}
	}
	return out
}

// shareSettings says once at the top what all routes with a service say: how answers are compressed, and the rules for
// browsers.
func (d *Draft) shareSettings() {
	var first *conf.Route
	compress, cors := true, true
	for _, e := range d.Routes {
		if e.Off || e.Value.Service == "" {
			continue
		}
		if first == nil {
			first = &conf.Route{Compress: e.Value.Compress, CORS: e.Value.CORS}
		}
		compress = compress && Same(conf.Route{Compress: e.Value.Compress}, conf.Route{Compress: first.Compress})
		cors = cors && Same(conf.Route{CORS: e.Value.CORS}, conf.Route{CORS: first.CORS})
	}
	if first == nil {
		return
	}
	for _, e := range d.Routes {
		if compress && first.Compress != nil {
			d.Settings.Compress, e.Value.Compress = first.Compress, nil
		}
		if cors && first.CORS != nil {
			d.Settings.CORS, e.Value.CORS = first.CORS, nil
		}
	}
}
