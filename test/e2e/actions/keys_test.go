package actions

import (
	"strings"
	"sync"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/browser"
)

const acmesDomain = "api.acme.example.com"

// keyPages has, by world, the page that is to show a new key.
var keyPages sync.Map

func expectKeyOn(w *world, p *browser.Page) {
	keyPages.Store(w, p)
	w.t.Cleanup(func() { keyPages.Delete(w) })
}

func shownKey(p *browser.Page) string {
	return browser.Eval[string](p, `document.querySelector("dialog .command code")?.textContent ?? ""`)
}

func statusOfKey(w *world, secret string) string {
	return w.status("/api/items", testkit.Header("X-API-Key", secret))
}

func statusOfShownKey(w *world) string {
	p, _ := keyPages.Load(w)
	return statusOfKey(w, shownKey(p.(*browser.Page)))
}

func statusOfNotedKey(w *world) string { return statusOfKey(w, w.notes["secret"]) }

func statusOfBothKeys(w *world) string { return statusOfNotedKey(w) + " " + statusOfShownKey(w) }

// noteKey notes the id and the secret of a new key, and waits until it is accepted.
func noteKey(w *world, r *testkit.Response) {
	var k struct{ ID, Key string }
	r.JSON(&k)
	w.notes["key"], w.notes["secret"] = k.ID, k.Key
	testkit.Await(w.t, "the key is accepted", func() bool { return statusOfNotedKey(w) == "200" })
}

func makeExportKey(w *world) {
	noteKey(w, w.call("POST", "keys", object{"tenant": "acme", "name": "export"}))
}

func makeOtherKey(w *world) { w.call("POST", "keys", object{"tenant": "acme", "name": "other"}) }

func rotateNotedKey(w *world) {
	w.call("POST", "keys/"+w.notes["key"]+"/rotate", object{"overlap": "1h"})
}

// strangersStatus sends another tenant's request to acme's domain.
func strangersStatus(w *world) string {
	return w.status("/api/items", w.as("globex"), testkit.Header("Host", acmesDomain))
}

func addAcmesDomain(w *world) {
	w.call("POST", "domains", object{"tenant": "acme", "name": acmesDomain})
	testkit.Await(w.t, "the domain is acme's", func() bool { return strangersStatus(w) == "403" })
}

func proxyAcmesDomain(w *world) {
	w.call("POST", "domains", object{"tenant": "acme", "name": acmesDomain, "proxied": true})
}

func giveDomainToGlobex(w *world) {
	w.call("DELETE", "domains/"+acmesDomain, nil)
	w.call("POST", "domains", object{"tenant": "globex", "name": acmesDomain})
	testkit.Await(w.t, "the domain is globex's", func() bool {
		return w.status("/api/items", w.as("acme"), testkit.Header("Host", acmesDomain)) == "403"
	})
}

var keyActions = []action{
	{
		name: "new key", source: "pages/keys/change.tsx", calls: []string{"POST /api/v1/keys"},
		page: "/keys",
		open: func(w *world, p *browser.Page) {
			expectKeyOn(w, p)
			p.Click("New key")
			p.Fill("Tenant", "acme")
			p.Fill("Name", "export")
		},
		submit: "Create key", done: "Copy this key now", probe: statusOfShownKey, effect: "200",
		meanwhile: makeOtherKey,
	},
	{
		name: "rotate key", source: "pages/keys/change.tsx", calls: []string{"POST /api/v1/keys/{id}/rotate"},
		prepare: makeExportKey, page: "/keys",
		open: func(w *world, p *browser.Page) {
			expectKeyOn(w, p)
			p.Click("export")
			p.Click("Rotate")
			p.Has("Current key expires")
		},
		submit: "Rotate", done: "Copy this key now", probe: statusOfBothKeys, effect: "200 200",
		meanwhile: rotateNotedKey,
	},
	{
		name: "revoke key", source: "pages/keys/change.tsx", calls: []string{"DELETE /api/v1/keys/{id}"},
		prepare: makeExportKey, page: "/keys",
		open: func(_ *world, p *browser.Page) {
			p.Click("export")
			p.Click("Revoke")
			p.Fill("Reason", "Leaked")
		},
		submit: "Revoke", done: "export revoked", probe: statusOfNotedKey, effect: "401",
		meanwhile: rotateNotedKey, overrides: "a leaked key must end, whatever has happened to it",
	},
	{
		name: "add domain", source: "pages/domains/domain.tsx", calls: []string{"POST /api/v1/domains"},
		page: "/domains",
		open: func(_ *world, p *browser.Page) {
			p.Click("Add domain")
			p.Fill("Tenant", "acme")
			p.Fill("Domain", acmesDomain)
		},
		submit: "Add", done: "Check now", probe: strangersStatus, effect: "403",
		exists: "belongs to the tenant acme already",
		meanwhile: func(w *world) {
			addAcmesDomain(w)
			proxyAcmesDomain(w)
		},
	},
	{
		name: "change domain", source: "pages/domains/domain.tsx", calls: []string{"POST /api/v1/domains"},
		prepare: addAcmesDomain, page: "/domains",
		open: func(_ *world, p *browser.Page) {
			p.Click(acmesDomain)
			p.Click("Change…")
			p.Choose("Traffic arrives", "through a CDN or another proxy")
		},
		submit: "Save", done: "behind a proxy", probe: strangersStatus,
		meanwhile: func(w *world) {
			w.call("DELETE", "domains/"+acmesDomain, nil)
			testkit.Await(w.t, "the domain is nobody's", func() bool { return strangersStatus(w) == "200" })
		},
	},
	{
		name: "check domain", source: "pages/domains/domain.tsx", calls: []string{"POST /api/v1/domains/{name}/check"},
		prepare: addAcmesDomain, page: "/domains",
		open:   func(_ *world, p *browser.Page) { p.Click(acmesDomain) },
		submit: "Check now", done: acmesDomain, probe: strangersStatus, stateless: "it only asks DNS and the CA",
	},
	{
		name: "remove domain", source: "pages/domains/domain.tsx", calls: []string{"DELETE /api/v1/domains/{name}"},
		prepare: addAcmesDomain, page: "/domains",
		open: func(_ *world, p *browser.Page) {
			p.Click(acmesDomain)
			p.Click("Remove…")
		},
		submit: "Remove", done: acmesDomain + " removed", probe: strangersStatus, effect: "200",
		meanwhile: giveDomainToGlobex,
	},
}

var keyOthers = map[string][]string{}

// TestANewSecretIsNotLost follows a rotation on both pages: through Esc, and through a repeat that reaches a node which
// does not know the first attempt.
func TestANewSecretIsNotLost(t *testing.T) {
	for _, a := range table {
		if !strings.HasSuffix(a.name, "rotate key") {
			continue
		}
		t.Run(a.name, func(t *testing.T) {
			t.Parallel()
			x := begin(t, a)
			x.net.ClickAndLose(a.submit)
			x.p.Sees("may have made the change")
			browser.Eval[any](x.p, `{
				const real = fetch;
				window.fetch = async (request) => {
					request.headers.delete("Prefer"); // so the node has no response to replay
					if (request.method === "POST") await window.held?.promise;
					return real(request);
				};
			}; 0`)
			x.net.ClickAndThaw(a.submit)
			x.p.Sees("Your first attempt has probably succeeded")
			x.wantOutcome("200 401")
			x.p.Click("Cancel")
			x.p.Sees("old key")
			x.p.Click(map[string]string{"Rotate": "Rotate", "Rotate key": "Rotate export"}[a.submit])
			x.p.Sees("Rotating again ends the old key at once", "create a new key instead")

			browser.Eval[any](x.p, `window.held = Promise.withResolvers(); document.querySelector("dialog form").requestSubmit(); 0`)
			x.p.Gone("Cancel")
			x.p.Press("\x1b\x1b")
			browser.Eval[any](x.p, `held.resolve(); 0`)
			x.p.Sees(a.done)
			x.p.Press("\x1b\x1b")
			x.p.Click("Done")
			x.p.Sees("You have not copied the key")
			x.wantOutcome("401 200")
		})
	}
}

func TestThePageSaysWhenAKeyIsRejected(t *testing.T) {
	t.Parallel()
	w := startWorld(t, config)
	makeExportKey(w)
	p := w.signIn()
	p.Go(w.pages + "/keys/" + w.notes["key"])
	p.Click("Rotate")
	w.call("POST", "tenants/acme/suspend", object{"reason": "Unpaid"})
	p.Click("Rotate")
	p.Sees("Requests with this key are rejected at present. Its tenant is suspended: Unpaid")
	p.Click("Copy key")
	p.Click("Done")

	w.call("PATCH", "keys/"+w.notes["key"], object{"for": "1s"})
	p.Sees("The key has expired")
	p.Gone("Rotate")

	p.Click("API keys")
	p.Sees("Key, ID or name", "expired")
	browser.Eval[any](p, `void (URL.createObjectURL = (file) => { window.saved = file; return "javascript:"; },
		HTMLAnchorElement.prototype.click = () => {})`)
	p.Click("CSV")
	testkit.Await(t, "the file is saved", func() bool { return browser.Eval[bool](p, `!!window.saved`) })
	file := strings.ReplaceAll(browser.Eval[string](p, `saved.text()`), `"`, "")
	if !strings.Contains(file, "Key,Tenant,Last used,Expires,Status,ID,") || !strings.Contains(file, ",expired,"+w.notes["key"]) {
		t.Errorf("keys.csv lacks the key's status or id:\n%s", file)
	}
}
