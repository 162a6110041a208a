package response

import (
	"net/http"
	"slices"

	"sluice/conf"
)

// Headers is a compiled set of changes to every response. The value
// slices are shared by all requests; nobody may change them.
type Headers struct {
	set    []headerField
	tls    []headerField // set on TLS only
	remove []string
}

type headerField struct {
	name  string // canonical
	value []string
}

// presets are the named sets of security headers, after the OWASP Secure
// Headers Project's advice for APIs.
var presets = map[string]Headers{
	"api": {
		set: []headerField{
			{"X-Content-Type-Options", []string{"nosniff"}},
			{"X-Frame-Options", []string{"DENY"}},
			{"Content-Security-Policy", []string{"frame-ancestors 'none'"}},
			{"Referrer-Policy", []string{"no-referrer"}},
			{"Permissions-Policy", []string{"camera=(), geolocation=(), microphone=(), payment=(), usb=()"}},
		},
		tls:    []headerField{{"Strict-Transport-Security", []string{"max-age=31536000; includeSubDomains"}}},
		remove: []string{"Server"},
	},
}

// CompileHeaders compiles the section headers of the configuration.
func CompileHeaders(c conf.Headers) Headers {
	preset := presets[c.Preset]
	p := Headers{set: slices.Clone(preset.set), tls: slices.Clone(preset.tls), remove: slices.Clone(preset.remove)}
	for name, value := range c.Set {
		name = http.CanonicalHeaderKey(name)
		same := func(f headerField) bool { return f.name == name }
		p.set = slices.DeleteFunc(p.set, same)
		p.tls = slices.DeleteFunc(p.tls, same)
		if value == "" {
			p.remove = append(p.remove, name)
		} else {
			p.set = append(p.set, headerField{name, []string{value}})
		}
	}
	return p
}

// Apply changes h, the header of a response. Fields that the upstream set itself stay, because the service knows
// its own pages better than a preset.
func (r *Headers) Apply(h http.Header, overTLS bool) {
	for _, name := range r.remove {
		delete(h, name)
	}
	for _, f := range r.set {
		if _, own := h[f.name]; !own {
			h[f.name] = f.value
		}
	}
	if overTLS {
		for _, f := range r.tls {
			if _, own := h[f.name]; !own {
				h[f.name] = f.value
			}
		}
	}
}

// headerValues stores the one-element value slices of headers that change with each request, so that setting them
// allocates only the text. It can be used again once the response header has been sent.
type headerValues struct {
	slots [8][1]string
	used  int
}

// set sets name, which must be canonical, to value.
func (v *headerValues) set(h http.Header, name, value string) {
	if v.used == len(v.slots) {
		h[name] = []string{value}
		return
	}
	slot := &v.slots[v.used]
	v.used++
	slot[0] = value
	h[name] = slot[:1:1]
}

// AddCookie adds a Set-Cookie line to h. It copies the others, whose storage may be the upstream's.
func AddCookie(h http.Header, line string) {
	h["Set-Cookie"] = append(slices.Clip(h["Set-Cookie"]), line)
}
