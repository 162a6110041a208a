package auth

import (
	"encoding/json"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sluice/conf"
	"sluice/internal/issuer"
	"sluice/internal/issuer/issuertest"
)

// The addresses are those in the providers' own discovery documents.
func TestKeys_AreWhereTheDiscoveryDocumentSays(t *testing.T) {
	for name, c := range map[string]struct {
		issuer string // in the configuration
		keys   string // jwks_uri
		listed string // the address of the keys
		wrong  string // part of the error; "": no error
	}{
		"Keycloak":         {"https://id.example/realms/api", "https://id.example/realms/api/protocol/openid-connect/certs", "", ""},
		"Okta":             {"https://acme.okta.example/oauth2/default", "https://acme.okta.example/oauth2/default/v1/keys", "", ""},
		"Entra":            {"https://login.example/9188040d/v2.0", "https://login.example/9188040d/discovery/v2.0/keys", "", ""},
		"Google":           {"https://accounts.example", "https://www.apis.example/oauth2/v3/certs", "", ""},
		"Auth0":            {"https://acme.auth0.example/", "https://acme.auth0.example/.well-known/jwks.json", "", ""},
		"no document":      {"https://own.example/", "", "https://own.example/.well-known/jwks.json", ""},
		"away from https":  {"https://id.example/", "http://id.example/keys", "", "away from https"},
		"no URL":           {"https://id.example/", "/keys", "", "jwks_uri"},
		"wrong, but usual": {"https://id.example/", "/keys", "https://id.example/.well-known/jwks.json", ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			i := issuertest.New(t, issuer.Options{URL: c.issuer})
			listed := c.listed
			if listed == "" {
				listed = c.keys
			}
			provider := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch r.URL.String() {
				case strings.TrimSuffix(c.issuer, "/") + "/.well-known/openid-configuration":
					if c.keys == "" {
						http.NotFound(w, r)
						return
					}
					json.NewEncoder(w).Encode(map[string]any{"issuer": c.issuer, "jwks_uri": c.keys})
				case listed:
					r.URL.Path = "/.well-known/jwks.json"
					i.ServeHTTP(w, r)
				default:
					http.NotFound(w, r)
				}
			})
			ks := NewKeyStore(KeyStoreOptions{Client: inProcess(provider)})
			v := compile(t, conf.Auth{Issuers: []conf.Issuer{{Issuer: i.URL(), Audience: i.Audience()}}}, ks, nil)
			run(t, ks)
			ks.Use(v.KeySets()...)
			synctest.Wait()
			st := v.Stats()[0].Keys
			if c.wrong != "" {
				if !strings.Contains(st.Error, c.wrong) {
					t.Errorf("%s: error %q, want one that says %q", name, st.Error, c.wrong)
				}
				return
			}
			if _, err := v.Verify(issuertest.Token(t, i, issuer.Claims{}), time.Now()); err != nil {
				t.Errorf("%s: %v; %s", name, err, st.Error)
			}
		})
	}
}

func TestAWithdrawnKeySet_EndsItsTokens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		i := issuertest.New(t, issuer.Options{MaxAge: time.Minute})
		var withdrawn atomic.Bool
		v, _ := inBubble(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if withdrawn.Load() {
				w.Write([]byte(`{"keys":[]}`))
				return
			}
			i.ServeHTTP(w, r)
		}), KeyStoreOptions{})
		token := issuertest.Token(t, i, issuer.Claims{})
		id, err := v.Verify(token, time.Now())
		if err != nil || id.Withdrawn() {
			t.Fatalf("before: %+v, %v", id, err)
		}
		withdrawn.Store(true)
		synctest.Sleep(2 * time.Minute)
		refused(t, v, token, time.Now(), ReasonUnknownKey)
		if !id.Withdrawn() {
			t.Error("the identity does not say that its key was withdrawn")
		}
	})
}

// Claims as in the providers' documentation.
func TestTokens_AreReadAsTheirProvidersWriteThem(t *testing.T) {
	type claims = map[string]any
	for name, c := range map[string]struct {
		shape       func(*conf.Issuer)
		claims      claims
		tenant      string
		tier        string
		permissions string
	}{
		"Cognito, access token": {
			func(c *conf.Issuer) {
				c.Audience, c.PermissionsClaim = "1h57kf5cpq17m0eml12EXAMPLE", conf.OneOrMore{"scope", "cognito:groups"}
			},
			claims{"aud": nil, "client_id": "1h57kf5cpq17m0eml12EXAMPLE", "token_use": "access", "scope": "items/read openid", "cognito:groups": []string{"admins"}},
			"", "", "items/read openid admins",
		},
		"Entra, a user": {
			func(c *conf.Issuer) { c.TenantClaim, c.PermissionsClaim = "tid", conf.OneOrMore{"scp", "roles"} },
			claims{"tid": "9188040d-6c67-4c5b-b112-36a304b66dad", "scp": "Items.Read Items.Write"},
			"9188040d-6c67-4c5b-b112-36a304b66dad", "", "Items.Read Items.Write",
		},
		"Entra, an application": {
			func(c *conf.Issuer) { c.TenantClaim, c.PermissionsClaim = "tid", conf.OneOrMore{"scp", "roles"} },
			claims{"tid": "9188040d", "roles": []string{"Items.Read.All"}},
			"9188040d", "", "Items.Read.All",
		},
		"Okta": {
			func(c *conf.Issuer) { c.PermissionsClaim = conf.OneOrMore{"scp"} },
			claims{"scp": []string{"items:read", "openid"}}, "", "", "items:read openid",
		},
		"Keycloak, organization as a list, a role with a space": {
			func(c *conf.Issuer) {
				c.TenantClaim, c.PermissionsClaim = "organization", conf.OneOrMore{"realm_access.roles"}
			},
			claims{"organization": []string{"acme"}, "realm_access": claims{"roles": []any{"offline_access", "Items Reader", "", 7, "a\nb"}}},
			"acme", "", "offline_access Items Reader",
		},
		"Keycloak, organization with attributes": {
			func(c *conf.Issuer) { c.TenantClaim, c.TierClaim = "organization", "organization.*.tier" },
			claims{"organization": claims{"acme": claims{"id": "42c3e46f", "tier": []string{"premium"}}}}, "acme", "premium", "",
		},
		"Keycloak, the organization's id": {
			func(c *conf.Issuer) { c.TenantClaim = "organization.*.id" },
			claims{"organization": claims{"acme.io": claims{"id": "42c3e46f"}}}, "42c3e46f", "", "",
		},
		"Keycloak, a user without organization": {
			func(c *conf.Issuer) { c.TenantClaim = "organization" }, claims{"organization": []string{}}, "", "", "",
		},
		"Zitadel": {
			func(c *conf.Issuer) { c.PermissionsClaim = conf.OneOrMore{"urn:zitadel:iam:org:project:roles"} },
			claims{"urn:zitadel:iam:org:project:roles": claims{"reader": claims{"2781": "acme.example"}}}, "", "", "reader",
		},
		"Clerk, session token": {
			func(c *conf.Issuer) { c.Audience, c.TenantClaim = "https://app.example", "o.id" },
			claims{"aud": nil, "azp": "https://app.example", "o": claims{"id": "org_2", "rol": "admin"}}, "org_2", "", "",
		},
		"ids of a database": {
			func(c *conf.Issuer) { c.TenantClaim, c.TierClaim = "https://acme.example/account", "plan" },
			claims{"https://acme.example/account": 9007199254740991, "plan": 2}, "9007199254740991", "2", "",
		},
		"an invalid name of a tier": {
			func(*conf.Issuer) {}, claims{"org_id": "acme", issuer.TierClaim: "Premium Plus"}, "acme", "", "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newFixture(t, KeyStoreOptions{}, c.shape)
			if c.claims["permissions"] == nil {
				c.claims["permissions"] = nil
			}
			id := w.accept(t, w.token(t, issuer.Claims{Extra: c.claims}))
			if got := strings.Join(id.Permissions, " "); id.Tenant != c.tenant || id.Tier != c.tier || got != c.permissions {
				t.Errorf("tenant %q, tier %q, permissions %q; want %q, %q, %q", id.Tenant, id.Tier, got, c.tenant, c.tier, c.permissions)
			}
		})
	}
}
