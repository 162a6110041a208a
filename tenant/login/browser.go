package login

import (
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"
)

// Request is a browser's request, as the gateway has found it behind trusted proxies.
type Request struct {
	*http.Request
	Scheme, Host string
	Client       netip.Addr
	Tenant       string // whose domain the host is; "": nobody's
	// Page says that the client would rather have HTML than JSON.
	Page bool
	// Foreign says that a page has sent the request which may not act for the person.
	Foreign bool
	// Overlaps says that another application has the same endpoints at the host.
	Overlaps bool

	form url.Values // of the body, once it is read
}

// Prefixes of the names of cookies.
const (
	SessionCookie = "sluice-session"
	BrowserCookie = "sluice-login"
	// SecurePrefix makes browsers accept a cookie only over TLS, and never from a sibling domain.
	SecurePrefix = "__Host-"
)

// IsOwnCookie reports whether a cookie is one of the gateway's, for any application or for operators.
func IsOwnCookie(name string) bool {
	name = strings.TrimPrefix(name, SecurePrefix)
	return strings.HasPrefix(name, SessionCookie) || strings.HasPrefix(name, BrowserCookie)
}

// Cookie returns a cookie that scripts cannot read. An empty value removes it.
func Cookie(name, value string, secure bool, sameSite http.SameSite, age time.Duration) *http.Cookie {
	c := &http.Cookie{
		Name: name, Value: value, Path: "/", Secure: secure, HttpOnly: true, SameSite: sameSite,
		MaxAge: int((age + time.Second - 1) / time.Second),
	}
	if value == "" {
		c.MaxAge = -1
	}
	if secure {
		c.Name = SecurePrefix + name
	}
	return c
}

// secure reports whether the browser uses TLS. That may end at a proxy which the configuration does not name. But
// browsers send Sec-Fetch-Site only over TLS and to their own machine.
func (r *Request) secure() bool {
	if r.Scheme == "https" || r.upgradesFromSecurePage() {
		return true
	}
	if r.Header["Sec-Fetch-Site"] == nil {
		return false
	}
	host := (&url.URL{Host: r.Host}).Hostname()
	if address, err := netip.ParseAddr(host); err == nil {
		return !address.IsLoopback()
	}
	return host != "localhost" && !strings.HasSuffix(host, ".localhost")
}

func (r *Request) upgradesFromSecurePage() bool {
	return r.Header["Upgrade"] != nil && r.Header.Get("Origin") == "https://"+r.Host
}

// absolute returns the URL of a path on the request's host. It does not change a URL or an empty text.
func (r *Request) absolute(path string) string {
	switch {
	case !strings.HasPrefix(path, "/"):
		return path
	case r.secure():
		return "https://" + r.Host + path
	}
	return "http://" + r.Host + path
}

// cookie returns the value of one of the gateway's cookies, or "". Over TLS it needs the prefix. The cookies of others
// may be malformed.
func (r *Request) cookie(name string) (value string) {
	for _, line := range r.Header["Cookie"] {
		for pair := range strings.SplitSeq(line, ";") {
			pair, prefixed := strings.CutPrefix(strings.TrimLeft(pair, " "), SecurePrefix)
			found, text, _ := strings.Cut(pair, "=")
			if found != name {
				continue
			}
			if prefixed {
				return text
			}
			value = text
		}
	}
	if value != "" && r.secure() {
		return ""
	}
	return value
}

// newCookie is lax, because the provider's redirect and links from elsewhere must bring the cookie.
func (r *Request) newCookie(name, value string, age time.Duration) *http.Cookie {
	return Cookie(name, value, r.secure(), http.SameSiteLaxMode, age)
}

// prefetches reports whether the browser asks for a page that nobody has opened yet.
func (r *Request) prefetches() bool {
	return strings.Contains(r.Header.Get("Sec-Purpose")+r.Header.Get("Purpose")+r.Header.Get("X-Moz"), "prefetch")
}

// navigates reports whether a person is opening a page, and so can follow a redirect to the provider. Scripts, icons,
// frames and forms cannot, or would lose what they send.
func (r *Request) navigates() bool {
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		return false
	}
	if !r.Page || r.prefetches() {
		return false
	}
	fromScript := r.Header["Upgrade"] != nil || r.Header.Get("X-Requested-With") == "XMLHttpRequest"
	if fromScript || r.embeds() {
		return false
	}
	// A service worker passes a navigation on with the destination empty, and in some browsers the mode same-origin.
	mode := r.Header.Get("Sec-Fetch-Mode")
	return mode == "" || mode == "navigate" || mode == "same-origin"
}

// showsPage reports whether a navigation goes straight into the window of a browser, which runs scripts. Monitors and
// command lines name no language, and a service worker might store a page as that of the application.
func (r *Request) showsPage() bool {
	isBrowser := r.Header["Accept-Language"] != nil || r.Header["Upgrade-Insecure-Requests"] != nil
	return isBrowser && r.Method == http.MethodGet && r.Header.Get("Sec-Fetch-Dest") != "empty"
}

// embeds reports whether the response is to be part of a page, such as an image or a frame.
func (r *Request) embeds() bool {
	switch r.Header.Get("Sec-Fetch-Dest") {
	case "", "document", "empty":
		return strings.HasPrefix(r.Header.Get("Accept"), "image/")
	default:
		return true
	}
}

// localPath returns a path with its query if it stays on the host whatever a browser makes of it, and otherwise "/".
// Browsers read a backslash as a slash, and drop tabs and line ends.
func localPath(target string) string {
	path := pathOf(target)
	rooted := strings.HasPrefix(path, "/") && !strings.HasPrefix(path, "//")
	hasControl := strings.ContainsFunc(target, func(c rune) bool { return c < ' ' || c == 0x7f })
	if !rooted || strings.Contains(path, `\`) || hasControl {
		return "/"
	}
	return target
}

// pathOf returns a target without its query and fragment.
func pathOf(target string) string {
	if end := strings.IndexAny(target, "?#"); end >= 0 {
		return target[:end]
	}
	return target
}
