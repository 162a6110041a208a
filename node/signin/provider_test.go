package signin

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/issuer"
	"sluice/internal/issuer/issuertest"
	"sluice/node/admin/api"
	"sluice/tenant/auth"
	"sluice/tenant/login"
	"sluice/tenant/login/oidc"
)

var nonce = new(login.Attempt).Request("key", "").Nonce

// logIn logs in at a provider as a browser does. tokens, unless nil, returns the response of the token
// endpoint in place of the issuer's.
func logIn(t *testing.T, o conf.AdminOIDC, clients []string, tokens func(i *issuertest.Issuer, nonce string) map[string]string) (api.Operator, error) {
	t.Helper()
	server := httptest.NewUnstartedServer(nil)
	o.Issuer = "http://" + server.Listener.Addr().String() + "/"
	idp := issuertest.New(t, issuer.Options{URL: o.Issuer})
	a := &oidc.Request{State: "s", Nonce: nonce, Verifier: strings.Repeat("v", 43), Redirect: "http://127.0.0.1:9090/ui/signin"}
	server.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/token" || tokens == nil {
			idp.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		if err := json.NewEncoder(w).Encode(tokens(idp, a.Nonce)); err != nil {
			t.Error(err)
		}
	})
	server.Start()
	defer server.Close()

	p, ctx := start(t, &o, clients...), t.Context()
	address, err := p.Authorize(ctx, a)
	if err != nil {
		t.Fatal(err)
	}
	browser := &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	answer, err := browser.Get(address + "&login_hint=otto")
	if err != nil {
		t.Fatal(err)
	}
	answer.Body.Close()
	back, err := url.Parse(answer.Header.Get("Location"))
	if err != nil || back.Query().Get("state") != "s" || !strings.HasPrefix(back.String(), a.Redirect) {
		t.Fatalf("the provider responds %s, %v", answer.Status, answer.Header)
	}
	by, logout, err := p.Redeem(ctx, a, back.Query().Get("code"))
	if err != nil {
		return by, err
	}
	u, err := url.Parse(logout)
	if err != nil {
		t.Fatal(err)
	}
	if hint := auth.UnverifiedClaims(u.Query().Get("id_token_hint")); !strings.HasPrefix(logout, o.Issuer+"logout?") || u.Query().Get("client_id") != o.ClientID || hint["nonce"] != a.Nonce {
		t.Errorf("the operator logs out at %s", logout)
	}
	if again, err := p.Operator(ctx, u.Query().Get("id_token_hint")); err == nil {
		t.Errorf("the ID token in the URL of the log-out is a bearer token of %+v", again)
	}
	return by, nil
}

func TestTheLogInFindsTheOperatorsRole(t *testing.T) {
	t.Parallel()
	sign := func(i *issuertest.Issuer, extra map[string]any) string { // without claims that only the demo's tokens have
		for _, name := range []string{"permissions", "azp"} {
			if _, set := extra[name]; !set {
				extra[name] = nil
			}
		}
		return issuertest.Token(t, i, issuer.Claims{Subject: "f81d4fae", Extra: extra})
	}
	// keycloak returns the tokens of a new realm's public client. Only the access token has the realm
	// roles, and its audience is account.
	keycloak := func(i *issuertest.Issuer, nonce string) map[string]string {
		return map[string]string{
			"token_type": "Bearer",
			"access_token": sign(i, map[string]any{
				"typ": "Bearer", "aud": "account", "azp": "sluice-ui", "scope": "openid email profile",
				"realm_access":       map[string]any{"roles": []string{"offline_access", "sluice:operator", "uma_authorization", "default-roles-acme"}},
				"resource_access":    map[string]any{"account": map[string]any{"roles": []string{"manage-account"}}},
				"preferred_username": "ada", "email": "ada@acme.example",
			}),
			"id_token": sign(i, map[string]any{"typ": "ID", "aud": "sluice-ui", "azp": "sluice-ui", "nonce": nonce, "preferred_username": "ada", "email": "ada@acme.example"}),
		}
	}
	auth0 := func(api string) func(*issuertest.Issuer, string) map[string]string {
		return func(i *issuertest.Issuer, nonce string) map[string]string {
			return map[string]string{
				"token_type":   "Bearer",
				"access_token": sign(i, map[string]any{"aud": []string{api, i.URL() + "userinfo"}, "azp": "sluice-ui", "permissions": []string{"sluice:admin"}}),
				"id_token":     sign(i, map[string]any{"aud": "sluice-ui", "nonce": nonce, "name": "Ada", "email": "ada@acme.example"}),
			}
		}
	}
	opaque := func(i *issuertest.Issuer, nonce string) map[string]string {
		return map[string]string{
			"token_type": "Bearer", "access_token": "ya29.a0Af",
			"id_token": sign(i, map[string]any{"aud": "sluice-ui", "nonce": nonce, "groups": []string{"sluice:viewer"}, "email": "ada@acme.example"}),
		}
	}
	for _, c := range []struct {
		what    string
		o       conf.AdminOIDC
		clients []string
		tokens  func(*issuertest.Issuer, string) map[string]string
		want    api.Operator
	}{
		{"the demo's issuer", conf.AdminOIDC{}, nil, nil, api.Operator{Name: "demo|otto", Display: "otto@sluice.example", Role: api.RoleOperator}},
		{"Keycloak", conf.AdminOIDC{RolesClaim: conf.OneOrMore{"realm_access.roles"}, NameClaim: "preferred_username"}, nil, keycloak,
			api.Operator{Name: "ada", Display: "ada@acme.example", Role: api.RoleOperator}},
		{"Auth0", conf.AdminOIDC{Audience: "https://sluice.acme.example", ClientSecret: "x"}, nil, auth0("https://sluice.acme.example"),
			api.Operator{Name: "f81d4fae", Display: "ada@acme.example", Role: api.RoleAdmin}},
		{"a client's permission of the same name", conf.AdminOIDC{}, []string{"https://api.acme.example"}, auth0("https://api.acme.example"),
			api.Operator{Name: "f81d4fae", Display: "ada@acme.example", Role: api.RoleNone}},
		{"an access token that nobody can read", conf.AdminOIDC{RolesClaim: conf.OneOrMore{"groups"}, NameClaim: "email"}, nil, opaque,
			api.Operator{Name: "ada@acme.example", Display: "ada@acme.example", Role: api.RoleViewer}},
	} {
		t.Run(c.what, func(t *testing.T) {
			t.Parallel()
			c.o.ClientID, c.want.Method = "sluice-ui", api.MethodOIDC
			if by, err := logIn(t, c.o, c.clients, c.tokens); err != nil || by != c.want {
				t.Errorf("%+v %v, want %+v", by, err, c.want)
			}
		})
	}
}

func TestALogInWithWrongTokensIsRefused(t *testing.T) {
	t.Parallel()
	for what, c := range map[string]struct {
		claims issuer.Claims
		want   string
	}{
		"of another log-in":  {issuer.Claims{Audience: []string{"sluice-ui"}, Extra: map[string]any{"nonce": "other"}}, "another log-in"},
		"for another client": {issuer.Claims{Audience: []string{"other"}, Extra: map[string]any{"nonce": "n"}}, "another audience"},
		"that has expired":   {issuer.Claims{Audience: []string{"sluice-ui"}, TTL: -time.Hour, Extra: map[string]any{"nonce": "n"}}, "expired"},
		"of another issuer":  {issuer.Claims{Audience: []string{"sluice-ui"}, Extra: map[string]any{"nonce": "n", "iss": "https://evil.example/"}}, "issuer"},
		"that is not there":  {issuer.Claims{}, "no ID token"},
	} {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			by, err := logIn(t, conf.AdminOIDC{ClientID: "sluice-ui"}, nil, func(i *issuertest.Issuer, _ string) map[string]string {
				answer := map[string]string{"access_token": "x", "token_type": "Bearer"}
				if c.claims.Audience != nil {
					answer["id_token"] = issuertest.Token(t, i, c.claims)
				}
				return answer
			})
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%+v, %v; want an error with %q", by, err, c.want)
			}
		})
	}
}
