package issuer

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"html/template"
	"io"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"time"
)

// person is a user who can log in at the authorization endpoint.
type person struct {
	Name        string // also the value of login_hint
	Email       string
	Permissions []string
	Tenant      string // of a customer; "": an operator
}

// people are the users: one for each role of sluice's operators, one without a role, and a customer.
var people = []person{
	{"ada", "ada@sluice.example", []string{"sluice:admin"}, ""},
	{"otto", "otto@sluice.example", []string{"sluice:operator"}, ""},
	{"vera", "vera@sluice.example", []string{"sluice:viewer"}, ""},
	{"nick", "nick@sluice.example", nil, ""},
	{"ann", "ann@acme.example", []string{"account:read", "account:keys", "items:read", "items:write"}, "acme"},
}

// authCode is the log-in for which a code was issued.
type authCode struct {
	person
	client, redirect, challenge, nonce, audience string
	until                                        time.Time
}

// codeTTL is how long a code can be exchanged; clients do so at once.
const codeTTL = time.Minute

var chooser = template.Must(template.New("login").Parse(`<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<title>Log in · demo issuer</title>
<style>
:root{color-scheme:light dark;font:16px/1.5 system-ui,sans-serif}
main{max-width:22rem;margin:12vh auto;padding:0 1rem}
h1{font-size:1.25rem}
a{display:block;margin:.5rem 0;padding:.6rem .9rem;border:1px solid #8886;border-radius:.4rem;color:inherit;text-decoration:none}
a:hover,a:focus{border-color:currentColor}
small{opacity:.7}
</style></head><body><main>
<h1>Who are you today?</h1>
<p><small>The demo's issuer stands in for your identity provider, and asks for no password.</small></p>
{{range .}}<a href="{{.To}}">{{.Name}} <small>{{range .Permissions}}{{.}} {{else}}no role{{end}}</small></a>
{{end}}</main></body></html>
`))

// serveAuthorize is the authorization endpoint (RFC 6749 §3.1) for codes with PKCE. It logs in the user
// named by login_hint, and otherwise shows a page to choose one.
func (i *Issuer) serveAuthorize(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	back, err := url.Parse(q.Get("redirect_uri"))
	if err != nil || !loopback(back) {
		rejectRequest(w, "redirect_uri is not on this machine")
		return
	}
	redirectBack := func(add url.Values) {
		add.Set("state", q.Get("state"))
		add.Set("iss", i.opts.URL) // RFC 9207
		back.RawQuery = add.Encode()
		http.Redirect(w, r, back.String(), http.StatusFound)
	}
	hasChallenge := q.Get("code_challenge_method") == "S256" && q.Get("code_challenge") != ""
	if q.Get("response_type") != "code" || !hasChallenge || q.Get("client_id") == "" {
		redirectBack(url.Values{"error": {"invalid_request"},
			"error_description": {"a client_id, response_type=code and a code_challenge with S256 are needed"}})
		return
	}
	at := slices.IndexFunc(people, func(p person) bool { return p.Name == q.Get("login_hint") })
	if at < 0 {
		type choice struct {
			person
			To string
		}
		var choices []choice
		for _, p := range people {
			if p.Tenant != "" {
				continue // the page of customers names its user itself
			}
			q.Set("login_hint", p.Name)
			choices = append(choices, choice{p, "?" + q.Encode()})
		}
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		_ = chooser.Execute(w, choices) // it fails when the browser has closed the connection
		return
	}
	code := rand.Text()
	i.mu.Lock()
	now := time.Now()
	maps.DeleteFunc(i.codes, func(_ string, g authCode) bool { return now.After(g.until) })
	i.codes[code] = authCode{
		person:    people[at],
		client:    q.Get("client_id"),
		redirect:  q.Get("redirect_uri"),
		challenge: q.Get("code_challenge"),
		nonce:     q.Get("nonce"),
		audience:  cmp.Or(q.Get("audience"), q.Get("resource")), // as Auth0 does; RFC 8707
		until:     now.Add(codeTTL),
	}
	i.mu.Unlock()
	redirectBack(url.Values{"code": {code}})
}

// serveLogout is the logout endpoint (OpenID Connect RP-Initiated Logout 1.0). There is no session to end, because the
// chooser asks everybody.
func (i *Issuer) serveLogout(w http.ResponseWriter, r *http.Request) {
	if r.URL.Query().Get("id_token_hint") == "" {
		rejectRequest(w, "id_token_hint is missing")
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	_, _ = io.WriteString(w, `<!doctype html><html lang="en"><title>Logged out · demo issuer</title><p>You have logged out of the demo's issuer.</p></html>`)
}

// loopback reports whether the URL leads to this machine.
func loopback(u *url.URL) bool {
	if u.Scheme != "http" && u.Scheme != "https" {
		return false
	}
	address, _ := netip.ParseAddr(u.Hostname())
	return u.Hostname() == "localhost" || address.IsLoopback()
}

// validFor reports whether a token request comes in time, from the client that got the code, with the same redirect URI
// and the verifier of its challenge.
func (c authCode) validFor(r *http.Request) bool {
	if time.Now().After(c.until) {
		return false
	}
	user, _, _ := r.BasicAuth()
	if cmp.Or(r.Form.Get("client_id"), user) != c.client || r.Form.Get("redirect_uri") != c.redirect {
		return false
	}
	sum := sha256.Sum256([]byte(r.Form.Get("code_verifier")))
	return subtle.ConstantTimeCompare([]byte(encode(sum[:])), []byte(c.challenge)) == 1
}

// redeem exchanges a code for tokens (RFC 6749 §4.1.3, RFC 7636 §4.6). A code works once.
func (i *Issuer) redeem(w http.ResponseWriter, r *http.Request) {
	i.mu.Lock()
	g, known := i.codes[r.Form.Get("code")]
	delete(i.codes, r.Form.Get("code"))
	i.mu.Unlock()
	if !known || !g.validFor(r) {
		writeJSON(w, http.StatusBadRequest, map[string]string{
			"error": "invalid_grant", "error_description": "the code is not one for this client and verifier",
		})
		return
	}
	about := map[string]any{"name": g.person.Name, "email": g.person.Email, "email_verified": true, "azp": g.client}
	access := Claims{Subject: "demo|" + g.person.Name, Tenant: g.person.Tenant, Permissions: g.person.Permissions,
		Extra: map[string]any{"azp": g.client}}
	if g.audience != "" {
		access.Audience = []string{g.audience, i.opts.URL + "userinfo"}
	}
	identity := Claims{Subject: access.Subject, Audience: []string{g.client}, Extra: about}
	about["permissions"] = nil
	if g.nonce != "" {
		about["nonce"] = g.nonce
	}
	i.writeTokens(w, access, &identity)
}
