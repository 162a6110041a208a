package login

import (
	"cmp"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sluice/conf"
	"sluice/telemetry"
	"sluice/tenant/auth"
	"sluice/tenant/login/oidc"
	"sluice/tenant/login/session"
)

// Service is what applications share, across configurations.
type Service struct {
	Store *session.Store
	Log   *slog.Logger

	events sync.Map // of *atomic.Uint64, by event
	failed telemetry.Recent
	pauses pauses
}

// Trouble returns why a provider could not be used lately, or nil.
func (s *Service) Trouble() error { return s.failed.Trouble() }

type event struct{ app, what string }

// Collect emits the metrics of sessions.
func (s *Service) Collect(emit telemetry.Emit) {
	counts := map[string]int{}
	for key, value := range s.events.Range {
		e, n := key.(event), value.(*atomic.Uint64)
		emit("sluice_session_events_total", float64(n.Load()), e.app, e.what)
		counts[e.app] = 0
	}
	for _, r := range s.Store.List((*session.Record).OfUser) {
		counts[r.App]++
	}
	for app, n := range counts {
		emit("sluice_sessions", float64(n), app)
	}
}

// App is the compiled log-in of one application. It is immutable, and belongs to one configuration.
type App struct {
	name     string
	conf     conf.Login
	service  *Service
	provider *oidc.Provider
	pauseKey string
	// sameIssuer has the names of all applications of the provider, this one included.
	sameIssuer []string
	// client says whose tokens a session holds. When a reload changes that, its sessions no longer count.
	client       string
	idTokens     *auth.Verifier
	accessTokens *auth.Verifier // nil: they are not read
	mayBeOpaque  bool           // an access token that is no JWT is not a fault
	idIsBearer   bool           // the ID token opens services, so the browser must not see it

	sessionCookie, browserCookie, returnCookie string
}

// Compile returns the application with that name. It starts and fetches nothing.
func (s *Service) Compile(name string, a conf.Auth, keys *auth.KeyStore, o auth.Options) (*App, error) {
	l := a.Logins[name]
	is := a.IssuerOf(&l)
	acceptsIDTokens := func(listed conf.Issuer) bool { return listed.Names(l.Issuer) && listed.Audience == l.ClientID }
	app := &App{
		name: name, conf: l, service: s, client: strings.Join([]string{l.Issuer, l.ClientID, is.Audience}, " "),
		mayBeOpaque:   is.Audience == l.ClientID,
		idIsBearer:    l.SendToken == "id" || slices.ContainsFunc(a.Issuers, acceptsIDTokens),
		sessionCookie: SessionCookie + "-" + name, browserCookie: BrowserCookie + "-" + name,
		returnCookie: BrowserCookie + "-" + name + ".to",
	}
	app.pauseKey = pauseKey(l.Issuer)
	for otherName, other := range a.Logins {
		if other.Issuer == l.Issuer {
			app.sameIssuer = append(app.sameIssuer, otherName)
		}
	}
	o.Previous = nil
	verifier := func(issuers ...conf.Issuer) (*auth.Verifier, error) {
		return auth.Compile(conf.Auth{Issuers: issuers, SuperAdminPermission: a.SuperAdminPermission}, keys, o)
	}
	ids := is
	ids.Audience = l.ClientID
	var err error
	app.idTokens, err = verifier(ids)
	if err != nil {
		return nil, err
	}
	if is.Audience != "" {
		// Access tokens of Entra ID in version 1.0 have another issuer than its ID tokens.
		others := slices.DeleteFunc(slices.Clone(a.Issuers), func(other conf.Issuer) bool {
			return other.Audience != is.Audience || other.Names(l.Issuer)
		})
		app.accessTokens, err = verifier(append(others, is)...)
		if err != nil {
			return nil, err
		}
	}
	app.provider = oidc.New(oidc.Options{
		Issuer: l.Issuer, DiscoveryURL: l.DiscoveryURL, ClientID: l.ClientID, ClientSecret: l.ClientSecret,
		Audience: is.Audience, Scopes: l.Scopes, Refresh: true, IDTokens: app.idTokens,
	})
	return app, nil
}

// KeySets returns the URLs of the keys that verify its tokens, for [auth.KeyStore.Use].
func (a *App) KeySets() []string { return a.idTokens.KeySets() }

// count counts an event, and returns how often it has happened.
func (a *App) count(what string) uint64 {
	n, _ := a.service.events.LoadOrStore(event{a.name, what}, new(atomic.Uint64))
	return n.(*atomic.Uint64).Add(1)
}

// warn counts a failure, and logs it less often as it repeats.
func (a *App) warn(what, message string, err error) {
	if n := a.count(what); n <= 10 || n%100 == 0 {
		a.service.Log.Warn(message, telemetry.KeyName, a.name, telemetry.KeyError, err)
	}
}

// Reply is the gateway's response to a browser.
type Reply struct {
	Kind    Kind
	Cookies []*http.Cookie
	// URL is where a redirect leads, or the link of a page.
	URL string
	// FragmentURL is where a redirect leads if the page's address has a fragment, which is appended in escaped form. It
	// is empty for clients that run no scripts.
	FragmentURL             string
	Retry                   time.Duration // when it may succeed; 0: not known
	Title, Detail, LinkText string        // public
	JSON                    any
	Cause                   error // for the log
}

// Kind says what a [Reply] is.
type Kind uint8

// The kinds of replies.
const (
	Redirect    Kind = iota // to URL
	Data                    // JSON
	Notice                  // a page that reports no error
	Required                // the request needs a session
	Failed                  // the log-in did not succeed
	Unavailable             // it may succeed later
	CrossSite               // another site's page has asked
	Malformed
	WrongMethod // Detail has the right ones
)

// loginURL returns the address that begins a log-in and leads to a path.
func (a *App) loginURL(to string, with url.Values) string {
	q := copyOf(with)
	if cmp.Or(to, "/") != "/" {
		q.Set("return_to", to)
	}
	return strings.TrimSuffix(a.conf.Path+"/login?"+q.Encode(), "?")
}

// copyOf returns a copy of parameters that is never nil. Each has one value.
func copyOf(v url.Values) url.Values { return maps.Collect(maps.All(v)) }

// Demand responds to a request that needs a session and has none. A person goes to the provider; others learn where to
// send one.
func (a *App) Demand(r *Request, target string) *Reply {
	if r.navigates() {
		var with url.Values
		if q := r.URL.Query(); q.Has("invitation") && q.Has("organization") { // Auth0's link to the application
			with = url.Values{"invitation": {q.Get("invitation")}, "organization": {q.Get("organization")}}
			target = r.URL.EscapedPath()
		}
		reply := a.begin(r, &Attempt{To: target, Parameters: with})
		if reply.Kind == Redirect && r.showsPage() {
			q := copyOf(with)
			q.Set("return_to", target) // it is the last in the order of Encode
			reply.FragmentURL = a.conf.Path + "/login?" + q.Encode()
		}
		return reply
	}
	reply := &Reply{
		Kind: Required, URL: a.LoginURL(r, target), LinkText: "Log in",
		Detail: "You are not logged in, or your session has ended.",
	}
	if !r.Page {
		reply.Detail = "There is no session, or it has ended. Open login_url in the browser's window."
	}
	return reply
}

// LoginURL returns the address that begins a log-in for a request to target. It leads back there if that is a page, and
// otherwise to the page that has sent the request.
func (a *App) LoginURL(r *Request, target string) string {
	if r.Method == http.MethodGet && r.Page {
		return a.loginURL(target, nil)
	}
	from, err := url.Parse(r.Referer())
	if err == nil && from.Host == r.Host {
		return a.loginURL(from.RequestURI(), nil)
	}
	if r.Overlaps { // the path says which application is meant
		return a.loginURL(target, nil)
	}
	return a.loginURL("", nil)
}

// find returns the session of a request and what it grants, or nil.
func (a *App) find(r *Request, now time.Time) (*session.Session, *Grant) {
	cookie := r.cookie(a.sessionCookie)
	if cookie == "" {
		return nil, nil
	}
	x := a.service.Store.Find(r.Context(), a.name, cookie, now)
	if x == nil {
		return nil, nil
	}
	if g := a.grant(x); g != nil {
		return x, g
	}
	return nil, nil
}

// open returns the session of a request and its content, or nil.
func (a *App) open(r *Request, now time.Time) (*session.Session, *content) {
	x, _ := a.find(r, now)
	c := new(content)
	if x == nil || !x.Read(x.Record(), c) {
		return nil, nil
	}
	return x, c
}
