package traefik

import (
	"cmp"
	"net"
	"net/url"
	"regexp"
	"strings"
	"time"

	"sluice/cmd/importer/draft"
	"sluice/conf"
	"sluice/internal/fieldname"
)

// forwardAuthTimeout is how long Traefik waits for an authorizer.
const forwardAuthTimeout = conf.Duration(30 * time.Second)

// forwardAuth carries over the service that decides about requests, or closes the route.
func forwardAuth(c *chain, v draft.Value) {
	if why := c.useAuthorizer(v); why != "" {
		c.close(v, why)
	}
}

// isPlainURL reports whether a URL is one of HTTP or HTTPS, with a host and without credentials.
func isPlainURL(u *url.URL) bool {
	isHTTP := u.Scheme == "http" || u.Scheme == "https"
	return isHTTP && u.Host != "" && u.User == nil
}

// useAuthorizer gives the route the authorizer of a forwardAuth. why says why it cannot.
func (c *chain) useAuthorizer(v draft.Value) (why string) {
	u, err := url.Parse(v.Get("address").Text())
	switch {
	case err != nil || !isPlainURL(u):
		return "its address is not a plain URL"
	case len(c.changes) > 0:
		return "it decides about a path that an earlier middleware has changed, but an authorizer gets the client's"
	}
	a := conf.Authorizer{
		Path:        u.RequestURI(),
		Timeout:     forwardAuthTimeout,
		KeepMethod:  v.Get("preserveRequestMethod").Bool(false),
		SendHeaders: v.Get("authRequestHeaders").Texts(),
		Cookies:     v.Get("addAuthCookiesToResponse").Texts(),
		SignIn:      draft.Plain(v.Get("authSigninURL").Text()),
	}
	for _, name := range v.Get("authResponseHeaders").Texts() {
		draft.CopyHeader(&a, name)
	}
	if expression := v.Get("authResponseHeadersRegex").Text(); expression != "" {
		found := headerPrefix.FindStringSubmatch(expression)
		if found == nil {
			return "copy_headers has names and their beginnings, but no regular expressions"
		}
		draft.CopyHeader(&a, found[1]+"*")
	}
	if v.Get("forwardBody").Bool(false) {
		a.Body = conf.Size(v.Get("maxBodySize").Int())
		if a.Body <= 0 || a.Body > 64<<20 {
			a.Body = 1 << 20
			c.lose(v.Get("forwardBody"), "bodies above 1 MiB get 413; see body of the authorizer")
		}
	}
	route := &c.element.Value
	for name, value := range route.SetHeaders { // of earlier middlewares
		draft.Put(&a.SetHeaders, name, value)
		if fieldname.Patterns(a.CopyHeaders).Has(name) {
			delete(route.SetHeaders, name) // it would replace the authorizer's
		}
	}
	s := conf.Service{Upstreams: []conf.Upstream{{URL: u.Scheme + "://" + u.Host}}}
	if t := v.Get("tls"); t.Exists() && u.Scheme == "https" {
		s.TLS = &conf.UpstreamTLS{
			CA:                 t.Get("ca").Text(),
			Cert:               t.Get("cert").Text(),
			Key:                t.Get("key").Text(),
			InsecureSkipVerify: t.Get("insecureSkipVerify").Bool(false),
		}
		if strings.Contains(s.TLS.CA+s.TLS.Cert+s.TLS.Key, "-----BEGIN") {
			return "its certificates must be in files"
		}
	}
	name := u.Hostname()
	if net.ParseIP(name) != nil {
		name = ""
	}
	a.Service = c.draft.Service(cmp.Or(name, "authorizer"), s)
	return c.draft.UseAuthorizer(route, a)
}

// headerPrefix matches an expression for all names with one beginning.
var headerPrefix = regexp.MustCompile(`^(?:\(\?i\))?\^([\w-]+)(?:\.[*+]\$?)?$`)
