package auth

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/issuer"
	"sluice/internal/issuer/issuertest"
)

// Discovery document, key set and tokens as Microsoft documents them for applications of several organizations.
func TestOneIssuer_StandsForAllOrganizationsOfEntraID(t *testing.T) {
	const personal = "9188040d-6c67-4c5b-b112-36a304b66dad" // the organization of personal accounts
	everybodys, personals := issuertest.New(t, issuer.Options{URL: "http://x/"}), issuertest.Start(t, issuer.Options{Keys: issuertest.FreshKeys(t)})
	var url string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/common/v2.0/.well-known/openid-configuration", "/own/v2.0/.well-known/openid-configuration":
			json.NewEncoder(w).Encode(map[string]any{"issuer": url + "/{tenantid}/v2.0", "jwks_uri": url + "/common/discovery/v2.0/keys"})
		case "/common/discovery/v2.0/keys":
			var all []map[string]any
			for of, i := range map[string]*issuertest.Issuer{"{tenantid}": everybodys, personal: personals} {
				var set struct{ Keys []map[string]any }
				if err := json.Unmarshal(i.JWKS(), &set); err != nil {
					t.Error(err)
				}
				for _, key := range set.Keys {
					key["issuer"] = url + "/" + of + "/v2.0"
					all = append(all, key)
				}
			}
			json.NewEncoder(w).Encode(map[string]any{"keys": all})
		default:
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(server.Close)
	url = server.URL
	ks := NewKeyStore(KeyStoreOptions{})
	v := compile(t, conf.Auth{SuperAdminPermission: "admin", Issuers: []conf.Issuer{
		{Issuer: url + "/{tenantid}/v2.0", Audience: "app", TenantClaim: "tid", PermissionsClaim: conf.OneOrMore{"roles"}},
		{Issuer: url + "/own/v2.0", Audience: "app", TenantClaim: "tid", PermissionsClaim: conf.OneOrMore{"roles"}},
	}}, ks, nil)
	run(t, ks)
	ks.Use(v.KeySets()...)
	await(t, ks)

	token := func(by *issuertest.Issuer, iss, tid any) string {
		return issuertest.Token(t, by, issuer.Claims{Extra: map[string]any{"iss": iss, "tid": tid, "aud": "app", "roles": []string{"admin"}}})
	}
	for _, c := range []struct {
		by    *issuertest.Issuer
		tid   string
		admin bool
	}{
		{everybodys, "6babcaad", false}, {everybodys, "72f988bf", false}, {personals, personal, false},
		{everybodys, "own", true}, // the issuer of this name takes precedence
	} {
		id, err := v.Verify(token(c.by, url+"/"+c.tid+"/v2.0", c.tid), time.Now())
		if err != nil {
			t.Errorf("%s: %v", c.tid, err)
		} else if id.Tenant != c.tid || id.Issuer != url+"/"+c.tid+"/v2.0" || id.SuperAdmin != c.admin {
			t.Errorf("%s: %+v", c.tid, id)
		}
	}
	for name, c := range map[string]struct{ token, reason string }{
		"the key of personal accounts":   {token(personals, url+"/6babcaad/v2.0", "6babcaad"), ReasonUnknownKey},
		"another organization in tid":    {token(everybodys, url+"/6babcaad/v2.0", "72f988bf"), ReasonUnknownIssuer},
		"no tid":                         {token(everybodys, url+"/6babcaad/v2.0", nil), ReasonUnknownIssuer},
		"an issuer of another version":   {token(everybodys, url+"/6babcaad/", "6babcaad"), ReasonUnknownIssuer},
		"the placeholder in the token":   {token(everybodys, url+"/{tenantid}/v2.0", "6babcaad"), ReasonUnknownIssuer},
		"the placeholder in both claims": {token(everybodys, url+"/{tenantid}/v2.0", "{tenantid}"), ReasonUnknownIssuer},
	} {
		t.Run(name, func(t *testing.T) { refused(t, v, c.token, time.Now(), c.reason) })
	}
}
