package actions

import (
	"fmt"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/issuer/providertest"
	"sluice/internal/testkit"
	"sluice/test/internal/browser"
	"sluice/test/internal/catest"
	"sluice/test/internal/issuers"
)

const (
	customersLogin = `logins: {web: {issuer: %[1]q, client_id: web, client_secret: secret, routes: [self-service]}},
  issuers: [{issuer: %[1]q, audience: web, tenant_claim: org_id, tenants: [acme]}, `
	customersConfig = `self_service:
  {path: /account, page: {name: Acme Cloud}, domains: {reserved: [platform.example], resolvers: [%q]}}`
)

var customersPermissions = []string{"account:read", "account:keys", "account:domains"}

// startCustomersWorld starts a world whose pages are those of self-service. Its users belong to acme.
func startCustomersWorld(t *testing.T) *world {
	provider := providertest.Start(t)
	provider.Change(func(s *providertest.Settings) {
		s.Claims = object{"org_id": "acme", "permissions": customersPermissions}
	})
	resolver := testkit.FreeAddr(t)
	catest.ServeRecords(t, resolver)
	text := strings.Replace(config, "issuers: [", fmt.Sprintf(customersLogin, provider.URL()), 1)
	w := startWorld(t, text+fmt.Sprintf(customersConfig, resolver))
	w.pages = w.URL + "/account"
	w.signIn = func() *browser.Page {
		p := browser.Open(t, w.URL+"/public/info")
		p.Allow(provider.URL())
		p.Go(w.pages + "/")
		p.Fill("Username:", "ann")
		browser.Follow(p, "Login")
		p.Has("New key")
		return p
	}
	return w
}

// postAsColleague calls self-service as another user of acme.
func postAsColleague(w *world, path string, body object) *testkit.Response {
	token := issuers.Token(w.t, w.issuer, issuer.Claims{Tenant: "acme", Subject: "bob", Permissions: customersPermissions})
	return w.Client(w.t).Post("/account/api/v1/"+path, testkit.Bearer(token), testkit.JSON(body))
}

func makeColleaguesKey(w *world) {
	noteKey(w, postAsColleague(w, "keys", object{"name": "export"}).Want(201))
}

var customerActions = []action{
	{
		name: "customer new key", source: "self-service/keys.tsx", calls: []string{"POST /api/v1/keys"},
		start: startCustomersWorld, page: "/",
		open: func(w *world, p *browser.Page) {
			expectKeyOn(w, p)
			p.Click("New key")
			p.Fill("Name", "export")
		},
		submit: "Create key", done: "Copy this key now", probe: statusOfShownKey, effect: "200",
		meanwhile: makeOtherKey,
	},
	{
		name: "customer rotate key", source: "self-service/keys.tsx", calls: []string{"POST /api/v1/keys/{id}/rotate"},
		start: startCustomersWorld, prepare: makeColleaguesKey, page: "/",
		open: func(w *world, p *browser.Page) {
			expectKeyOn(w, p)
			p.Click("Rotate export")
		},
		submit: "Rotate key", done: "Copy this key now", probe: statusOfBothKeys, effect: "200 200",
		meanwhile: rotateNotedKey,
	},
	{
		name: "customer revoke key", source: "self-service/keys.tsx", calls: []string{"DELETE /api/v1/keys/{id}"},
		start: startCustomersWorld, prepare: makeColleaguesKey, page: "/",
		open:   func(_ *world, p *browser.Page) { p.Click("Revoke export") },
		submit: "Revoke key", done: "export revoked", probe: statusOfNotedKey, effect: "401",
		meanwhile: rotateNotedKey, overrides: "a leaked key must end, whatever has happened to it",
	},
	{
		name: "customer add domain", source: "self-service/domains.tsx", calls: []string{"POST /api/v1/domains"},
		start: startCustomersWorld, page: "/",
		open: func(_ *world, p *browser.Page) {
			p.Click("New domain")
			p.Fill("Name", acmesDomain)
		},
		submit: "Add domain", done: "Please prove that", probe: strangersStatus, // a claim reserves nothing
		exists: "is among your domains already", meanwhile: addAcmesDomain,
	},
	{
		name: "customer remove domain", source: "self-service/domains.tsx", calls: []string{"DELETE /api/v1/domains/{name}"},
		start: startCustomersWorld, prepare: addAcmesDomain, page: "/",
		open:   func(_ *world, p *browser.Page) { p.Click("Remove " + acmesDomain) },
		submit: "Remove domain", done: "No domains yet", probe: strangersStatus, effect: "200",
		meanwhile: giveDomainToGlobex,
	},
}

var customerOthers = map[string][]string{"self-service/usage.tsx": {"downloads the usage"}}
