// Package providertest is an OpenID Connect provider for tests of browsers' log-ins. It rotates refresh tokens as Auth0
// documents it: each works once, and a second use revokes all tokens of that log-in. So does a second use of a code.
package providertest

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/issuer/issuertest"
)

// The client that the provider knows.
const (
	ClientID     = "web"
	ClientSecret = "secret"
)

// Settings are what a test may change while the provider runs.
type Settings struct {
	TTL       time.Duration  // of tokens
	Down      bool           // the token endpoint returns 503
	Opaque    bool           // access tokens are no JWT
	NoRefresh bool           // there are no refresh tokens
	Revoked   bool           // every refresh token is rejected
	Metadata  map[string]any // replaces members of the metadata
	Claims    map[string]any // replaces claims of both tokens
}

// Counts say what the provider has done.
type Counts struct{ Refreshed, Reused, Revoked int }

// Provider is a running provider. It is safe for concurrent use.
type Provider struct {
	*issuer.Issuer
	t testing.TB

	mu       sync.Mutex // guards the fields below
	settings Settings
	counts   Counts
	grants   map[string]*grant // by code or refresh token, used ones included
}

// grant is one log-in.
type grant struct {
	query     url.Values // of the authorization request
	user, sid string
	valid     string // the one code or refresh token that works
}

// Start starts a provider whose issuer has the host localhost, so that it is another site than 127.0.0.1.
func Start(t testing.TB) *Provider {
	t.Helper()
	server := httptest.NewUnstartedServer(nil)
	address := strings.Replace(server.Listener.Addr().String(), "127.0.0.1", "localhost", 1)
	p := &Provider{t: t, settings: Settings{TTL: time.Hour}, grants: map[string]*grant{}}
	p.Issuer = issuertest.New(t, issuer.Options{URL: "http://" + address + "/", Audience: ClientID})
	mux := http.NewServeMux()
	mux.Handle("/.well-known/jwks.json", p.Issuer)
	mux.HandleFunc("GET /.well-known/openid-configuration", p.metadata)
	mux.HandleFunc("/authorize", p.authorize)
	mux.HandleFunc("POST /token", p.token)
	mux.HandleFunc("POST /revoke", p.revoke)
	mux.HandleFunc("GET /logout", func(w http.ResponseWriter, _ *http.Request) {
		http.SetCookie(w, &http.Cookie{Name: "user", MaxAge: -1})
		fmt.Fprint(w, "signed out successfully")
	})
	server.Config.Handler = mux
	server.Start()
	t.Cleanup(server.Close)
	return p
}

// Change changes the settings.
func (p *Provider) Change(f func(*Settings)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f(&p.settings)
}

// Counts returns what the provider has done.
func (p *Provider) Counts() Counts {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.counts
}

func writeJSON(w http.ResponseWriter, status int, body map[string]any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // it fails when the client has gone
}

func (p *Provider) metadata(w http.ResponseWriter, _ *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	m := map[string]any{
		"issuer": p.URL(), "jwks_uri": p.JWKSURL(), "authorization_endpoint": p.URL() + "authorize",
		"token_endpoint": p.URL() + "token", "end_session_endpoint": p.URL() + "logout",
		"revocation_endpoint": p.URL() + "revoke", "scopes_supported": []string{"openid", "offline_access"},
		"authorization_response_iss_parameter_supported": true,
	}
	maps.Copy(m, p.settings.Metadata)
	writeJSON(w, http.StatusOK, m)
}

// authorize logs in the user that the form, the provider's cookie or the parameter username names.
func (p *Provider) authorize(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	user := r.FormValue("username")
	if cookie, err := r.Cookie("user"); err == nil && user == "" {
		user = cookie.Value
	}
	if user == "" {
		w.Header().Set("Content-Type", "text/html")
		fmt.Fprintf(w, `<form method="POST" action="%s"><label>Username: <input name="username"></label>
			<label>Password: <input type="password"></label><button>Login</button></form>`,
			html.EscapeString(r.RequestURI))
		return
	}
	g := &grant{query: q, user: user, sid: rand.Text(), valid: rand.Text()}
	back := url.Values{"code": {g.valid}, "state": {q.Get("state")}, "iss": {p.URL()}}
	p.mu.Lock()
	p.grants[g.valid] = g
	p.mu.Unlock()
	http.SetCookie(w, &http.Cookie{Name: "user", Value: user})
	http.Redirect(w, r, q.Get("redirect_uri")+"?"+back.Encode(), http.StatusFound)
}

func (p *Provider) token(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.settings
	if s.Down {
		writeJSON(w, http.StatusServiceUnavailable, nil)
		return
	}
	if id, secret, _ := r.BasicAuth(); id != ClientID || secret != ClientSecret {
		writeJSON(w, http.StatusUnauthorized, map[string]any{"error": "invalid_client"})
		return
	}
	refreshes := r.FormValue("grant_type") == "refresh_token"
	g := p.redeem(r, refreshes)
	if g == nil {
		writeJSON(w, http.StatusForbidden, map[string]any{"error": "invalid_grant"})
		return
	}
	sign := func(audience string, extra map[string]any) string {
		extra["azp"], extra["jti"] = ClientID, rand.Text()
		maps.Copy(extra, s.Claims)
		return issuertest.Token(p.t, p.Issuer, issuer.Claims{
			Subject: g.user, Tenant: g.query.Get("organization"), Audience: []string{audience},
			TTL: s.TTL, Extra: extra,
		})
	}
	about := map[string]any{"sid": g.sid, "email": g.user + "@acme.example"}
	if refreshes {
		p.counts.Refreshed++
	} else {
		about["nonce"] = g.query.Get("nonce")
	}
	body := map[string]any{
		"token_type": "Bearer", "expires_in": int(s.TTL.Seconds()), "id_token": sign(ClientID, about),
		"access_token": sign(cmp.Or(g.query.Get("audience"), ClientID), map[string]any{}),
	}
	if s.Opaque {
		body["access_token"] = "opaque-" + rand.Text()
	}
	g.valid = rand.Text()
	if !s.NoRefresh && strings.Contains(g.query.Get("scope"), "offline_access") {
		p.grants[g.valid] = g
		body["refresh_token"] = g.valid
	}
	writeJSON(w, http.StatusOK, body)
}

// redeem returns the grant of the code or refresh token in a token request, or nil if that is not valid. p.mu is held.
func (p *Provider) redeem(r *http.Request, refreshes bool) *grant {
	given := cmp.Or(r.FormValue("code"), r.FormValue("refresh_token"))
	g := p.grants[given]
	if g == nil {
		return nil
	}
	if g.valid != given {
		p.counts.Reused++
		g.valid = ""
		return nil
	}
	if refreshes {
		if p.settings.Revoked {
			return nil
		}
		return g
	}
	sum := sha256.Sum256([]byte(r.FormValue("code_verifier")))
	challenge := base64.RawURLEncoding.EncodeToString(sum[:])
	if r.FormValue("redirect_uri") != g.query.Get("redirect_uri") || challenge != g.query.Get("code_challenge") {
		return nil
	}
	return g
}

func (p *Provider) revoke(_ http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if g := p.grants[r.FormValue("token")]; g != nil {
		g.valid = ""
		p.counts.Revoked++
	}
}

// LogoutToken returns the form of a back-channel log-out with these claims. A nil value removes a claim.
func (p *Provider) LogoutToken(claims map[string]any) string {
	extra := map[string]any{"events": map[string]any{"http://schemas.openid.net/event/backchannel-logout": struct{}{}}}
	maps.Copy(extra, claims)
	return "logout_token=" + issuertest.Token(p.t, p.Issuer, issuer.Claims{
		Audience: []string{ClientID}, Extra: extra, Header: map[string]any{"typ": "logout+jwt"},
	})
}
