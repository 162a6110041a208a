package cors

import (
	"net/http"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/proxy/wire/h1"
)

// Policy is a compiled CORS policy (Fetch standard, §3.2 "CORS protocol").
type Policy struct {
	any         bool
	exact       map[string]bool
	wildcards   []string // such as "https://*.example.com"
	methods     string
	headers     string // "" allows all that the browser asks for
	expose      string
	credentials bool
	maxAge      int64 // seconds
	filter      bool  // of an HTTPRoute
	noHeaders   bool  // it allows none, although headers is ""
}

// Compile returns nil if there is no policy. Then the service's own CORS headers stay.
func Compile(c *conf.CORS) *Policy {
	if c == nil {
		return nil
	}
	p := &Policy{
		exact:       make(map[string]bool),
		methods:     strings.Join(c.Methods, ", "),
		headers:     strings.Join(c.Headers, ", "),
		expose:      strings.Join(c.Expose, ", "),
		credentials: c.Credentials,
		filter:      c.Filter,
		noHeaders:   c.Filter && len(c.Headers) == 0,
		maxAge:      int64(c.MaxAge.Std().Seconds()),
	}
	// For browsers * does not cover Authorization (Fetch standard, §4.8), so the response lists the requested names.
	if slices.Contains(c.Headers, "*") {
		p.headers = ""
	}
	for _, o := range c.Origins {
		o = strings.ToLower(o)
		switch {
		case o == "*":
			p.any = true
		case strings.Contains(o, "://*"):
			p.wildcards = append(p.wildcards, o)
		default:
			p.exact[o] = true
		}
	}
	return p
}

// Allows reports whether scripts of origin may read responses.
func (p *Policy) Allows(origin string) bool {
	origin = strings.ToLower(origin)
	return p.any || p.exact[origin] || slices.ContainsFunc(p.wildcards, func(pattern string) bool {
		scheme, suffix, _ := strings.Cut(pattern, "*")
		return len(origin) >= len(pattern) && strings.HasPrefix(origin, scheme) && strings.HasSuffix(origin, suffix)
	})
}

// Lists reports whether the policy lists origin by name. p may be nil.
func (p *Policy) Lists(origin string) bool { return p != nil && p.exact[strings.ToLower(origin)] }

// SharesCookiesWith reports whether pages of origin may send a credential in a cookie. A wildcard without credentials
// is for pages that bring their own tokens. p may be nil.
func (p *Policy) SharesCookiesWith(origin string) bool {
	coversWithCredentials := p != nil && p.credentials && !p.any && p.Allows(origin)
	return coversWithCredentials || p.Lists(origin)
}

// SetHeaders sets the CORS headers of an ordinary response. They replace the upstream's, so that only one policy
// decides who may read it. Fields that the upstream exposes stay exposed.
func (p *Policy) SetHeaders(h, asked http.Header) {
	exposed := h["Access-Control-Expose-Headers"]
	h.Del("Access-Control-Allow-Origin")
	h.Del("Access-Control-Allow-Credentials")
	h.Del("Access-Control-Expose-Headers")
	if !p.any || p.credentials {
		h.Add("Vary", "Origin") // caches must keep the responses of different origins apart
	}
	if !p.allowOrigin(h, asked) {
		return
	}
	if list := p.exposeWith(exposed); list != "" {
		h.Set("Access-Control-Expose-Headers", list)
	}
}

// exposeWith returns the names that the policy exposes, followed by the others in the upstream's lines.
func (p *Policy) exposeWith(lines []string) string {
	if len(lines) == 0 {
		return p.expose
	}
	var names []string
	if p.expose != "" {
		names = append(names, p.expose)
	}
	for _, line := range lines {
		for name := range strings.SplitSeq(line, ",") {
			name = strings.TrimSpace(name)
			if name != "" && !h1.HasToken([]string{p.expose}, name) {
				names = append(names, name)
			}
		}
	}
	return strings.Join(names, ", ")
}

// allowOrigin sets the headers that ordinary responses and responses to preflights share. It reports whether the origin
// is allowed.
func (p *Policy) allowOrigin(h, asked http.Header) bool {
	origins := asked["Origin"]
	if len(origins) != 1 || !p.Allows(origins[0]) {
		return false
	}
	if p.any && !p.credentials { // only an HTTPRoute can ask for both
		h.Set("Access-Control-Allow-Origin", "*")
		return true
	}
	h.Set("Access-Control-Allow-Origin", origins[0])
	if p.credentials {
		h.Set("Access-Control-Allow-Credentials", "true")
	}
	return true
}
