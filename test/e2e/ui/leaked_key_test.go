package ui

import (
	"fmt"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/browser"
)

// recordURLs makes the page note each URL that it fetches or puts into the history.
const recordURLs = `window.urls = [];
	for (const [owner, name] of [[window, "fetch"], [history, "pushState"], [history, "replaceState"]]) {
		const real = owner[name].bind(owner);
		owner[name] = (...args) => (urls.push(String(args[2] ?? args[0].url ?? args[0])), real(...args));
	}; 0`

func TestUIFindsALeakedKeyAndKeepsItOutOfURLs(t *testing.T) {
	t.Parallel()
	u := startUIWith(t, strings.Replace(uiConfig, "api_keys: {}", "api_keys: {prefix: shop}", 1))
	create := func(body object) (id, text string) {
		var made struct{ ID, Key string }
		body["tenant"] = "acme"
		admin := testkit.NewClient(t, u.AdminURL)
		admin.Post("/api/v1/keys", testkit.JSON(body), testkit.Bearer(u.token)).Want(201).JSON(&made)
		return made.ID, made.Key
	}
	const imported, lookalike = "Kong7f3a91c2d4e8", "shop_live_4eC39HqLyjWDarjtT1zd"
	id, own := create(object{"name": "own-key"})
	create(object{"name": "imported-key", "key": imported})
	create(object{"name": "lookalike-key", "key": lookalike})
	create(object{"name": "bystander"})
	public, secret := own[:len("shop_live_")+12], own[len("shop_live_")+12:]

	p := u.open(t, "/ui/")
	browser.Eval[any](p, recordURLs)
	for name, text := range map[string]string{"own-key": own, "imported-key": imported, "lookalike-key": lookalike} {
		visit(p, "/ui/keys")
		p.Fill("Key, ID or name", "bystand")
		p.Sees("bystander")
		p.Fill("Key, ID or name", ` "Bearer `+text+`" `)
		p.Gone("bystander")
		p.Sees(name)

		visit(p, "/ui/tiers")
		p.Fill("Search", text)
		p.Click(name + " API key")
		p.Sees("Revoke", name)
	}

	visit(p, "/ui/keys")
	p.Fill("Key, ID or name", imported+"x")
	p.Sees("No matching keys")
	p.Click("Clear filters")
	p.Sees("bystander")
	p.Click("New key")
	p.Fill("Tenant", own)
	testkit.Await(t, "the tenants are searched for the id", func() bool {
		return browser.Eval[bool](p, fmt.Sprintf(`urls.some(u => u.includes("/usage?q=%s&limit=5"))`, id))
	})
	p.Click("Cancel")

	// A slow typist: the filter is applied in the middle of the key, and must still know the rest as a secret.
	visit(p, "/ui/requests")
	p.Fill("Contains", public+secret[:8])
	p.At("/ui/requests?q=" + id)
	p.Press(secret[8:])
	if got := browser.Eval[string](p, "document.activeElement.value"); got != own {
		t.Errorf("the field has %q while %q is typed", got, own)
	}
	for text, want := range map[string]string{
		"X-API-Key: " + own: id, "old_live_" + id + secret: id, "org_live_CustomerSupport": "org_live_CustomerSupport",
	} {
		visit(p, "/ui/tiers")
		visit(p, "/ui/tenants")
		p.Fill("ID or name", text)
		p.At("/ui/tenants?q=" + want)
	}

	seen := browser.Eval[string](p, `urls.join("\n")`) + "\n" + u.Output()
	for line := range strings.Lines(seen) {
		for _, part := range []string{secret[:8], secret[8:], imported, "4eC39HqL"} {
			if strings.Contains(line, part) {
				t.Errorf("a secret is in %s", line)
			}
		}
	}
}

func TestUIKeepsTheFilterOfKeysUntilSignOut(t *testing.T) {
	t.Parallel()
	u := startUIWith(t, uiConfig)
	p := u.open(t, "/ui/keys")
	filterIs := func(want string) {
		t.Helper()
		p.Has("Key, ID or name")
		if got := browser.Eval[string](p, `document.querySelector("main input").value`); got != want {
			t.Errorf("the filter has %q, want %q", got, want)
		}
	}
	p.Fill("Key, ID or name", "leaked")
	p.Sees("No matching keys")
	visit(p, "/ui/tiers")
	p.Gone("No matching keys")
	browser.Eval[any](p, "history.back(); 0")
	filterIs("leaked")

	p.Click("Sign out")
	p.Fill("Token", u.token)
	p.Click("Sign in")
	filterIs("")
}
