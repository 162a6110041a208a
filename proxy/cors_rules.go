package proxy

import (
	"net/http"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/wire/h1"
)

// cors is a compiled CORS policy (Fetch standard, §3.2 "CORS protocol").
type cors struct {
	any         bool
	exact       map[string]bool
	wildcards   []string // such as "https://*.example.com"
	methods     string
	headers     string // "" allows what the browser asks for
	expose      string
	credentials bool
	maxAge      int64 // seconds
	filter      bool  // of an HTTPRoute
	noHeaders   bool  // it allows none, although headers is ""
}

// compileCORS returns nil if there is no policy. Then the service's own CORS headers stay.
func compileCORS(c *conf.CORS) *cors {
	if c == nil {
		return nil
	}
	p := &cors{
		exact:       make(map[string]bool),
		methods:     strings.Join(c.Methods, ", "),
		headers:     strings.Join(c.Headers, ", "),
		expose:      strings.Join(c.Expose, ", "),
		credentials: c.Credentials,
		filter:      c.Filter,
		noHeaders:   c.Filter && len(c.Headers) == 0,
		maxAge:      int64(c.MaxAge.Std().Seconds()),
	}
	// For browsers * does not cover Authorization (Fetch standard, §4.8), so the response names what they ask for.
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

// allows reports whether scripts of origin may read responses.
func (c *cors) allows(origin string) bool {
	origin = strings.ToLower(origin)
	return c.any || c.exact[origin] || slices.ContainsFunc(c.wildcards, func(pattern string) bool {
		scheme, suffix, _ := strings.Cut(pattern, "*")
		return len(origin) >= len(pattern) && strings.HasPrefix(origin, scheme) && strings.HasSuffix(origin, suffix)
	})
}

// names reports whether the policy lists origin by name. c may be nil.
func (c *cors) names(origin string) bool { return c != nil && c.exact[strings.ToLower(origin)] }

// sharesCookiesWith reports whether pages of origin may send a credential in a cookie. A wildcard without credentials is
// for pages that bring their own tokens. c may be nil.
func (c *cors) sharesCookiesWith(origin string) bool {
	coversWithCredentials := c != nil && c.credentials && !c.any && c.allows(origin)
	return coversWithCredentials || c.names(origin)
}

// setHeaders sets the CORS headers of an ordinary response. They replace the upstream's, so that only one policy
// decides who may read it. What the upstream exposes stays exposed to these origins.
func (c *cors) setHeaders(h, asked http.Header) {
	exposed := h["Access-Control-Expose-Headers"]
	h.Del("Access-Control-Allow-Origin")
	h.Del("Access-Control-Allow-Credentials")
	h.Del("Access-Control-Expose-Headers")
	if !c.any || c.credentials {
		h.Add("Vary", "Origin") // caches must keep the responses of different origins apart
	}
	if !c.common(h, asked) {
		return
	}
	if list := c.exposeWith(exposed); list != "" {
		h.Set("Access-Control-Expose-Headers", list)
	}
}

// exposeWith returns the names that the policy exposes, followed by the others in the upstream's lines.
func (c *cors) exposeWith(lines []string) string {
	if len(lines) == 0 {
		return c.expose
	}
	var names []string
	if c.expose != "" {
		names = append(names, c.expose)
	}
	for _, line := range lines {
		for name := range strings.SplitSeq(line, ",") {
			name = strings.TrimSpace(name)
			if name != "" && !h1.HasToken([]string{c.expose}, name) {
				names = append(names, name)
			}
		}
	}
	return strings.Join(names, ", ")
}

// common sets the headers that ordinary responses and responses to preflights share. It reports whether the origin is
// allowed.
func (c *cors) common(h, asked http.Header) bool {
	origins := asked["Origin"]
	if len(origins) != 1 || !c.allows(origins[0]) {
		return false
	}
	if c.any && !c.credentials { // only an HTTPRoute can ask for both
		h.Set("Access-Control-Allow-Origin", "*")
		return true
	}
	h.Set("Access-Control-Allow-Origin", origins[0])
	if c.credentials {
		h.Set("Access-Control-Allow-Credentials", "true")
	}
	return true
}
