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

func canonical(name string) string { return textproto.CanonicalMIMEHeaderKey(strings.TrimSpace(name)) }

// Plain returns text for a value with placeholders that has none.
func Plain(text string) string { return strings.ReplaceAll(text, "{", "{{") }

// Framing reports whether a header of a request belongs to its connection, so that each side writes its own.
func Framing(name string) bool {
	name = canonical(name)
	return slices.Contains(framing, name) || strings.HasPrefix(name, "Sec-Websocket-")
}

// Identity reports whether a header tells services who calls. sluice sets these from the credential alone.
func Identity(name string) bool {
	return slices.Contains([]string{"X-Tenant-Id", "X-Tenant-Tier", "X-Auth-Subject", "X-Auth-Permissions"},
		canonical(name))
}

// gatewayValues has what sluice sends to services by itself.
var gatewayValues = map[string]string{
	"X-Forwarded-For": "{client_ip}", "X-Real-Ip": "{client_ip}", "X-Forwarded-Proto": "{scheme}",
	"X-Forwarded-Host": "{host}", "X-Request-Id": "{request_id}",
}

// SentByGateway reports whether sluice sends a header to services by itself.
func SentByGateway(name string) bool {
	name = canonical(name)
	return gatewayValues[name] != "" || name == "Forwarded" || name == "Traceparent" || Framing(name)
}

// Forgeable reports whether clients would decide about a header that services trust to come from the gateway. value may
// have placeholders.
func Forgeable(name, value string) bool {
	parts, _ := placeholder.Parse(value)
	return slices.Contains(conf.GatewayFields, canonical(name)) &&
		slices.ContainsFunc(parts, func(p placeholder.Part) bool { return p.Trust == placeholder.Free })
}

// SetRequest makes a route set a header of the requests to its service, or remove it if value is empty. value may have
// placeholders. why is what is different.
func SetRequest(r *conf.Route, name, value string) (why string) {
	switch {
	case strings.EqualFold(name, "Host"):
		Ensure(&r.Request).Host = value
		return ""
	case Identity(name) && value != "":
		return FromCredential
	case Identity(name), Framing(name), value != "" && gatewayValues[textproto.CanonicalMIMEHeaderKey(name)] == value:
		return ""
	}
	if strings.Contains(value, "{") {
		set(Ensure(&Ensure(&r.Request).Headers), name, value)
	} else {
		Put(&r.SetHeaders, name, value)
	}
	return ""
}

// FromCredential says why a header that names the caller is not set.
const FromCredential = "sluice sets this header from the credential alone; see auth.tenant_header"

// SetParameter makes a route set a parameter in the query for its service. value may have placeholders.
func SetParameter(r *conf.Route, name, value string) {
	set(Ensure(&Ensure(&r.Request).Query), name, value)
}

// Ensure returns the section that p points to, and makes it if there is none.
func Ensure[T any](p **T) *T {
	if *p == nil {
		*p = new(T)
	}
	return *p
}

// Put sets a member of a table, and makes that if there is none.
func Put[V any](table *map[string]V, name string, value V) {
	if *table == nil {
		*table = map[string]V{}
	}
	(*table)[name] = value
}

// SetResponse makes a route set a header of the answers of its service, or remove it if value is empty. value may have
// placeholders. why is what is different.
func SetResponse(r *conf.Route, name, value string) (why string) {
	changes, why := responseOf(r, name)
	if changes != nil {
		set(changes, name, value)
	}
	return why
}

// AddResponse is SetResponse for a header that is added to those of the service.
func AddResponse(r *conf.Route, name, value string) (why string) {
	changes, why := responseOf(r, name)
	if changes != nil {
		Put(&changes.Append, name, value)
	}
	return why
}

func responseOf(r *conf.Route, name string) (_ *conf.FieldChanges, why string) {
	name = canonical(name)
	switch {
	case strings.HasPrefix(name, "Access-Control-"):
		return nil, "see cors"
	case slices.Contains(framing, name), name == "X-Request-Id":
		return nil, ""
	case strings.HasPrefix(name, "X-Ratelimit-"), strings.HasPrefix(name, "Ratelimit"):
		return nil, "sluice writes this header itself"
	}
	return Ensure(&Ensure(&r.Response).Headers), ""
}

func set(changes *conf.FieldChanges, name, value string) {
	if value != "" {
		Put(&changes.Set, name, value)
	} else if !slices.Contains(changes.Remove, name) {
		changes.Remove = append(changes.Remove, name)
	}
}

// CORS returns rules for browsers that sluice accepts, or nil. e gets remarks about what is different.
func CORS(e *Route, from Source, c conf.CORS) *conf.CORS {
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
				e.Note(from, "write the origins of "+origin+" one by one, or as https://*.example.com")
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
			e.Note(from, "with every origin and credentials, any page could act for its visitor; name "+
				"your origins to allow credentials")
		}
	}
	slices.Sort(origins)
	c.Origins = slices.Compact(origins)
	c.Methods = names(c.Methods, strings.ToUpper)
	c.Headers = names(c.Headers, strings.TrimSpace)
	c.Expose = names(c.Expose, strings.TrimSpace)
	if len(c.Origins) == 0 {
		return nil
	}
	return &c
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
	d.Settings.Compress = share(d.Routes, func(r *conf.Route) **conf.Compress { return &r.Compress })
	d.Settings.CORS = share(d.Routes, func(r *conf.Route) **conf.CORS { return &r.CORS })
}

// share removes a section from the routes and returns it, if all with a service have the same.
func share[T any](routes []*Route, section func(*conf.Route) **T) (same *T) {
	for _, e := range routes {
		switch own := *section(&e.Value); {
		case e.Off || e.Value.Service == "":
		case own == nil || same != nil && !Same(own, same):
			return nil
		default:
			same = own
		}
	}
	for _, e := range routes {
		if same != nil {
			*section(&e.Value) = nil
		}
	}
	return same
}
