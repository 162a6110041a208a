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

	Refusal *Refusal // the response of the token endpoint
	// NeedsConsent ignores offline_access without prompt=consent, and UserInfoOnly leaves the e-mail address out of ID
	// tokens. OpenID Connect Core 1.0 has that in §11 and §5.4, and panva/node-oidc-provider does so.
	NeedsConsent, UserInfoOnly bool
}

// Counts say what the provider has done.
type Counts struct{ Refreshed, Reused, Revoked, Refused int }

// Provider is a running provider. It is safe for concurrent use.
type Provider struct {
	*issuertest.Issuer
	t testing.TB

	mu       sync.Mutex // guards the fields below
	settings Settings
	counts   Counts
	grants   map[string]*grant     // by code or refresh token, used ones included
	sessions map[string]ssoSession // by sid, which is the provider's cookie
	idTokens map[string]time.Time  // when they expire
	users    map[string]string     // by access token
}

// ssoSession is a browser's session at the provider.
type ssoSession struct {
	user, sid string
	authTime  time.Time
}

// grant is one log-in.
type grant struct {
	query url.Values // of the authorization request
	ssoSession
	valid string // the one code or refresh token that works
}

// Start starts a provider whose issuer has the host localhost, so that it is another site than 127.0.0.1.
func Start(t testing.TB) *Provider {
	t.Helper()
	server := httptest.NewUnstartedServer(nil)
	address := strings.Replace(server.Listener.Addr().String(), "127.0.0.1", "localhost", 1)
	p := &Provider{
		t: t, settings: Settings{TTL: time.Hour}, grants: map[string]*grant{},
		sessions: map[string]ssoSession{}, idTokens: map[string]time.Time{}, users: map[string]string{},
	}
	p.Issuer = issuertest.New(t, issuer.Options{URL: "http://" + address + "/", Audience: ClientID})
	mux := http.NewServeMux()
	mux.Handle("/.well-known/jwks.json", p.Issuer)
	mux.HandleFunc("GET /.well-known/openid-configuration", p.metadata)
	mux.HandleFunc("/authorize", p.authorize)
	mux.HandleFunc("POST /token", p.token)
	mux.HandleFunc("POST /revoke", p.revoke)
	mux.HandleFunc("GET /userinfo", p.userInfo)
	mux.HandleFunc("GET /logout", p.logout)
	mux.HandleFunc(oktaPrefix+"/authorize", p.authorize)
	mux.HandleFunc("GET "+oktaPrefix+"/logout", p.oktaLogout)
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
		"userinfo_endpoint": p.URL() + "userinfo",
	}
	maps.Copy(m, p.settings.Metadata)
	writeJSON(w, http.StatusOK, m)
}

// authenticate returns the session of the user that the form or the parameter username names. Otherwise it returns that
// of the provider's cookie, unless prompt or max_age ask for a new authentication (OpenID Connect Core 1.0 §3.1.2.1).
func (p *Provider) authenticate(r *http.Request) (s ssoSession, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if cookie, err := r.Cookie("sso"); err == nil {
		s, ok = p.sessions[cookie.Value]
	}
	if user := r.FormValue("username"); user != "" {
		if user != s.user {
			s = ssoSession{user: user, sid: rand.Text()}
		}
		s.authTime = time.Now()
		p.sessions[s.sid] = s
		return s, true
	}
	maxAge, err := time.ParseDuration(r.FormValue("max_age") + "s")
	tooOld := err == nil && time.Since(s.authTime) > maxAge
	return s, ok && !tooOld && !strings.Contains(r.FormValue("prompt"), "login")
}

func (p *Provider) logout(w http.ResponseWriter, _ *http.Request) {
	http.SetCookie(w, &http.Cookie{Name: "sso", Path: "/", MaxAge: -1})
	fmt.Fprint(w, "signed out successfully")
}

func (p *Provider) userInfo(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	user := p.users[strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")]
	p.mu.Unlock()
	if user == "" {
		writeJSON(w, http.StatusUnauthorized, nil)
		return
	}
	writeJSON(w, http.StatusOK, map[string]any{"sub": user, "email": user + "@acme.example"})
}

func (p *Provider) authorize(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	session, ok := p.authenticate(r)
	if !ok {
		w.Header().Set("Content-Type", "text/html")
		fmt.Fprintf(w, `<form method="POST" action="%s"><label>Username: <input name="username"></label>
			<label>Password: <input type="password"></label><button>Login</button></form>`,
			html.EscapeString(r.RequestURI))
		return
	}
	g := &grant{query: q, ssoSession: session, valid: rand.Text()}
	back := url.Values{"code": {g.valid}, "state": {q.Get("state")}, "iss": {p.URL()}}
	p.mu.Lock()
	p.grants[g.valid] = g
	p.mu.Unlock()
	http.SetCookie(w, &http.Cookie{Name: "sso", Path: "/", Value: session.sid})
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
	if s.Refusal != nil {
		p.counts.Refused++
		maps.Copy(w.Header(), s.Refusal.Header)
		writeJSON(w, s.Refusal.Status, s.Refusal.Body)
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
	about := map[string]any{"sid": g.sid}
	if !s.UserInfoOnly {
		about["email"] = g.user + "@acme.example"
	}
	if g.query.Has("max_age") { // only then is it required (Core §2)
		about["auth_time"] = g.authTime.Unix()
	}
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
	p.users[body["access_token"].(string)] = g.user
	p.idTokens[body["id_token"].(string)] = time.Now().Add(s.TTL)
	g.valid = rand.Text()
	lacksConsent := s.NeedsConsent && !strings.Contains(g.query.Get("prompt"), "consent")
	if !s.NoRefresh && !lacksConsent && strings.Contains(g.query.Get("scope"), "offline_access") {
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
