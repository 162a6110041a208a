package auth

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/internal/testkit/pgtest"
)

// TestSelfServiceClosesEveryOperationToOthers tries each operation of the document with callers who must not reach the
// things of acme, and then with one who may.
func TestSelfServiceClosesEveryOperationToOthers(t *testing.T) {
	t.Parallel()
	p := startPortal(t, 1, 10_000)
	owner, session := p.user("acme", "ann", mayAll...), p.session("acme", "ann", mayAll...)
	key := p.makeKey(owner, object{"name": "secret name"})
	p.addDomain("secret.example.com", owner)
	p.client.Get("/items/secret", key.sent()).Want(200)
	request := p.client.Get("/ruled", key.sent()).Want(403).Header.Get("X-Request-Id")
	p.operate("POST", "/tenants/acme/credits", object{"limit": "exports", "amount": 4711, "reason": "hidden-reason"})
	p.operate("POST", "/tenants/initech/suspend?create=true", object{"reason": "unpaid"})

	// An example of each operation, and what shows that a response is about acme. Deletions are last.
	type example struct {
		pattern, path string
		body          any
		shows         string
	}
	examples := []example{
		{"GET /openapi.json", "/openapi.json", nil, ""},
		{"GET /account", "/account", nil, "acme"},
		{"GET /limits", "/limits", nil, `"remaining": 999`},
		{"GET /balance", "/balance", nil, `"amount": 4711`},
		{"GET /usage", "/usage?by=key", nil, key.ID},
		{"GET /requests", "/requests", nil, request},
		{"GET /requests/{id}", "/requests/" + request, nil, key.ID},
		{"GET /keys", "/keys", nil, "secret name"},
		{"POST /keys", "/keys", object{"name": "another"}, ""},
		{"PATCH /keys/{id}", "/keys/" + key.ID, object{"for": "1d"}, "secret name"},
		{"POST /keys/{id}/rotate", "/keys/" + key.ID + "/rotate", object{}, "secret name"},
		{"GET /domains", "/domains", nil, "secret.example.com"},
		{"POST /domains", "/domains", object{"name": "secret.example.com"}, "is set up"},
		{"DELETE /keys/{id}", "/keys/" + key.ID, nil, ""},
		{"DELETE /domains/{name}", "/domains/secret.example.com", nil, ""},
	}
	var document struct {
		Paths map[string]map[string]struct {
			Needs string `json:"x-needs"`
		}
	}
	must.Do(json.Unmarshal(p.document, &document))
	needs := map[string]string{}
	for path, operations := range document.Paths {
		for method, o := range operations {
			pattern := strings.ToUpper(method) + " " + strings.TrimPrefix(path, "/api/v1")
			needs[pattern] = o.Needs
			if !slices.ContainsFunc(examples, func(e example) bool { return e.pattern == pattern }) {
				t.Errorf("%s has no example in this test", pattern)
			}
			if method != "get" && o.Needs == "read" {
				t.Errorf("%s changes something for callers who may only read", pattern)
			}
		}
	}

	fromSite := func(origin, site string) []testkit.Option {
		return []testkit.Option{session, testkit.Header("Origin", origin), testkit.Header("Sec-Fetch-Site", site)}
	}
	without := func(permission string) []testkit.Option {
		others := slices.DeleteFunc(slices.Clone(mayAll), func(p string) bool { return p == permission })
		return []testkit.Option{p.user("acme", "bob", others...)}
	}
	namesAcme := testkit.Header("X-Tenant-ID", "acme")
	stateOfAcme := func() string {
		return string(p.operate("GET", "/keys?tenant=acme", nil).Body) + string(p.operate("GET", "/domains", nil).Body)
	}
	for _, e := range examples {
		method, _, _ := strings.Cut(e.pattern, " ")
		before := stateOfAcme()
		for _, c := range []struct {
			who     string
			options []testkit.Option
			status  int
		}{
			{"nobody", nil, 401},
			{"a tenant header", []testkit.Option{namesAcme}, 401},
			{"a token without a tenant", []testkit.Option{p.user("", "eve", mayAll...)}, 403},
			{"that token with a tenant header", []testkit.Option{p.user("", "eve", mayAll...), namesAcme}, 403},
			{"a visitor of acme's domain", []testkit.Option{testkit.Header("Host", "secret.example.com")}, 401},
			{"a user who may not read", without("account:read"), 403},
			{"a user with too few permissions", without("account:" + needs[e.pattern]), 403},
			{"a suspended tenant", []testkit.Option{p.user("initech", "ian", mayAll...)}, 403},
			{"another site", fromSite("https://elsewhere.test", "cross-site"), 403},
			{"a site that only a wildcard of cors has", fromSite("https://eve.customers.test", "same-site"), 403},
			{"an image on another site", []testkit.Option{session, testkit.Header("Sec-Fetch-Site", "cross-site")}, 403},
		} {
			if r := p.call(method, e.path, e.body, c.options...); r.Status != c.status {
				t.Errorf("%s by %s: %d, want %d: %s", e.pattern, c.who, r.Status, c.status, r.Body)
			}
		}

		other := p.user("globex", "ann", mayAll...)
		r := p.call(method, e.path, e.body, other)
		if e.shows != "" && bytes.Contains(r.Body, []byte(e.shows)) {
			t.Errorf("%s shows another tenant what is acme's: %s", e.pattern, r.Body)
		}
		if strings.Contains(e.pattern, "{") && r.Status != 404 {
			t.Errorf("%s by another tenant: %d, want 404: %s", e.pattern, r.Status, r.Body)
		}
		path, _, _ := strings.Cut(e.path, "?")
		p.call(method, path+"?tenant=acme", e.body, other).Want(422)
		if body, ok := e.body.(object); ok {
			body = maps.Clone(body)
			body["tenant"] = "globex"
			p.call(method, e.path, body, owner).Want(422)
		}
		if after := stateOfAcme(); after != before {
			t.Errorf("%s by others has changed\n%s\nto\n%s", e.pattern, before, after)
		}

		testkit.Eventually(t, testkit.Timeout, func() error { // logs are written a moment after the response
			r := p.call(method, e.path, e.body, fromSite("https://app.platform.test", "cross-site")...)
			if r.Status >= 300 || !bytes.Contains(r.Body, []byte(e.shows)) {
				return fmt.Errorf("%s by the platform's own front end: %d %s", e.pattern, r.Status, r.Body)
			}
			return nil
		})
	}

	var audit struct {
		Items []struct {
			Operator, Role, Method, Action string
			Status                         int
		}
	}
	p.operate("GET", "/audit?limit=1000", nil).JSON(&audit)
	var changes []string
	for _, e := range slices.Backward(audit.Items) {
		if e.Operator == "ann of acme" && e.Role == "customer" && e.Method == "session" && e.Status < 300 {
			changes = append(changes, strings.Replace(e.Action, "/api/v1", "", 1))
		}
	}
	for _, e := range examples {
		if !strings.HasPrefix(e.pattern, "GET") && !slices.Contains(changes, e.pattern) {
			t.Errorf("the audit log does not have %s by ann: %v", e.pattern, changes)
		}
	}
}

func TestSelfServiceKeysNeverExceedTheirMakers(t *testing.T) {
	t.Parallel()
	p := startPortal(t, 1, 10_000)
	refused := func(method, path string, body object, by testkit.Option, pointer string) {
		t.Helper()
		if r := p.call(method, path, body, by); r.Status != 422 || !bytes.Contains(r.Body, []byte(`"`+pointer+`"`)) {
			t.Errorf("%s %s %v: %d %s, want 422 about %s", method, path, body, r.Status, r.Body, pointer)
		}
	}

	// A person.
	ann := p.user("acme", "ann", mayAll...)
	root := p.user("acme", "root", append([]string{"items:write", "platform:admin"}, mayAll...)...)
	refused("POST", "/keys", object{"name": "k", "permissions": []string{"items:write"}}, ann, "#/permissions/0")
	refused("POST", "/keys", object{"name": "k", "permissions": []string{"platform:admin"}}, root, "#/permissions/0")
	refused("POST", "/keys", object{"name": "k", "hash": strings.Repeat("0", 64)}, ann, "#/hash")
	refused("POST", "/keys", object{"name": "k", "routes": []string{"/specia"}}, ann, "#/routes/0")
	refused("POST", "/keys", object{"name": "k", "routes": []string{"/special"}}, ann, "#/routes/0")
	anns := p.makeKey(ann, object{"name": "ann's"})
	refused("PATCH", "/keys/"+anns.ID, object{"permissions": []string{"items:write"}}, root, "#/permissions/0")
	roots := p.makeKey(root, object{"name": "root's", "permissions": []string{"items:write"}})
	p.call("POST", "/keys/"+roots.ID+"/rotate", object{}, ann).Want(403)

	// A limit by subject counts a person and their keys together.
	p.client.Get("/search", ann).Want(200)
	p.client.Get("/search", anns.sent()).Want(200)
	p.client.Get("/search", anns.sent()).Want(429)
	p.client.Get("/search", roots.sent()).Want(200)

	// A key with every restriction.
	maker := p.awaitKey(keyIn(p.operate("POST", "/keys?create=true", object{
		"tenant": "acme", "name": "provisioning", "notes": "hidden-note", "permissions": mayAll, "for": "10d",
		"routes": []string{"self-service", "items"}, "addresses": []string{"127.0.0.0/24"},
		"limit": object{"requests": 3, "per": "day"},
	})))
	p.call("POST", "/keys/"+maker.ID+"/rotate", object{}, ann).Want(403)
	child := p.makeKey(maker.sent(), object{"name": "child", "permissions": mayAll})
	inherits := slices.Equal(child.Routes, maker.Routes) && slices.Equal(child.Addresses, maker.Addresses) &&
		child.Limit == maker.Limit && child.Expires.Equal(maker.Expires)
	if !inherits {
		t.Errorf("the key has %+v, and its maker %+v", child, maker)
	}
	for _, more := range []struct {
		member  string
		value   any
		pointer string
	}{
		{"permissions", []string{"items:write"}, "#/permissions/0"},
		{"routes", []string{"export"}, "#/routes/0"},
		{"routes", []string{}, "#/routes"},
		{"addresses", []string{"127.0.0.0/8"}, "#/addresses/0"},
		{"addresses", []string{"::/0"}, "#/addresses/0"},
		{"addresses", []string{}, "#/addresses"},
		{"limit", object{"requests": 4}, "#/limit/requests"},
		{"limit", object{"requests": 3, "per": "1s"}, "#/limit/per"},
		{"limit", nil, "#/limit"},
		{"for", "11d", "#/expires"},
		{"expires", nil, "#/expires"},
	} {
		body := object{"name": "k", more.member: more.value}
		refused("POST", "/keys", body, maker.sent(), more.pointer)
		refused("PATCH", "/keys/"+child.ID, body, maker.sent(), more.pointer)
		refused("PATCH", "/keys/"+maker.ID, body, root, more.pointer)
	}
	p.call("POST", "/keys", object{"name": "grandchild"}, child.sent()).Want(403)
	for _, other := range []madeKey{anns, maker} {
		p.call("POST", "/keys/"+other.ID+"/rotate", object{}, maker.sent()).Want(403)
		p.call("DELETE", "/keys/"+other.ID, nil, maker.sent()).Want(403)
	}

	// The maker's limit counts its keys, too, also after a rotation.
	p.client.Get("/items/1", maker.sent()).Want(200)
	p.client.Get("/items/1", child.sent()).Want(200)
	child = p.awaitKey(keyIn(p.call("POST", "/keys/"+child.ID+"/rotate", object{}, maker.sent()).Want(200)))
	p.client.Get("/items/1", child.sent()).Want(200)
	p.client.Get("/items/1", child.sent()).Want(429)
	p.client.Get("/items/1", maker.sent()).Want(429)

	// What the maker loses later, its keys lose.
	childGets := func(status int, after string) {
		t.Helper()
		testkit.Await(t, fmt.Sprint(status, " after ", after), func() bool {
			return p.call("GET", "/account", nil, child.sent()).Status == status
		})
	}
	for _, change := range []struct {
		member      string
		less, again any
		status      int
	}{
		{"addresses", []string{"192.0.2.0/24"}, maker.Addresses, 403},
		{"permissions", mayAll[:2], mayAll, 401},
		{"routes", []string{"self-service"}, maker.Routes, 401},
	} {
		p.operate("PATCH", "/keys/"+maker.ID, object{change.member: change.less})
		childGets(change.status, "fewer "+change.member)
		p.operate("PATCH", "/keys/"+maker.ID, object{change.member: change.again})
		childGets(200, "as many "+change.member)
	}
	p.call("GET", "/keys", nil, ann).Want(200)
	p.call("DELETE", "/keys/"+maker.ID, nil, ann).Want(204)
	childGets(401, "the revocation")

	// The number of keys holds for calls at the same time.
	var calls sync.WaitGroup
	for range 12 {
		calls.Go(func() { p.client.Post("/account/api/v1/keys", ann, testkit.JSON(object{"name": "many"})) })
	}
	calls.Wait()
	var keys struct{ Items []madeKey }
	p.call("GET", "/keys", nil, ann).JSON(&keys)
	if len(keys.Items) != 8 {
		t.Errorf("acme has %d keys, and may have 8", len(keys.Items))
	}
	p.call("POST", "/keys", object{"name": "one more"}, ann).Want(409)
}

func TestSelfServiceShowsTheTenantItsOwn(t *testing.T) {
	t.Parallel()
	const calls = 200
	p := startPortal(t, 1, calls)
	ann, rival := p.user("acme", "ann", mayAll...), p.user("hidden-corp", "hidden-user", mayAll...)
	p.operate("PATCH", "/tenants/acme?create=true", object{"limits": object{"tenant": object{"requests": 3}}})
	testkit.Await(t, "the tenant's limit", func() bool {
		return bytes.Contains(p.call("GET", "/limits", nil, ann).Body, []byte(`"limit": 3,`))
	})

	// Each kind of refusal is explained at the address that it names, although another tenant uses the same ids.
	for i, c := range []struct {
		path   string
		status int
		says   string
	}{
		{"/ruled", 403, "access rules"},
		{"/down", 502, "could not complete"},
		{"/items/1", 200, "was accepted"},
		{"/items/2", 200, "was accepted"},
		{"/items/3", 200, "was accepted"}, // the failure has been refunded
		{"/items/4", 429, "Your tier's quota"},
	} {
		id := fmt.Sprint("request-", i)
		r := p.client.Get(c.path, ann, testkit.Header("X-Request-ID", id)).Want(c.status)
		link := `"explanation_url":"` + p.nodes[0].URL + "/account/?request=" + id + `"`
		if c.status != 200 && !bytes.Contains(r.Body, []byte(link)) {
			t.Errorf("%s: the refusal has no %s: %s", c.path, link, r.Body)
		}
		p.client.Get("/special", rival, testkit.Header("X-Request-ID", id)).Want(200)
		testkit.Eventually(t, testkit.Timeout, func() error {
			if r := p.call("GET", "/requests/"+id, nil, ann); !bytes.Contains(r.Body, []byte(c.says)) {
				return fmt.Errorf("%s is explained as %s, want %q", c.path, r.Body, c.says)
			}
			return nil
		})
	}
	page := p.client.Get("/items/1", ann, testkit.Header("Accept", "text/html")).Want(429)
	if !bytes.Contains(page.Body, []byte("/account/?request="+page.Header.Get("X-Request-Id"))) {
		t.Errorf("the error page has no link to its explanation: %s", page.Body)
	}
	if r := p.client.Get("/items/1").Want(401); bytes.Contains(r.Body, []byte("explanation_url")) {
		t.Errorf("a refusal without a tenant links to a page that cannot explain it: %s", r.Body)
	}

	// The quota is spent. Self-service works, also where another route has all paths, and is not on the invoice.
	var limits struct {
		Items []struct {
			Name, Per              string
			Limit, Used, Remaining int
		}
	}
	p.call("GET", "/limits", nil, ann, testkit.Header("Host", "www.platform.test")).Want(200).JSON(&limits)
	if got, want := fmt.Sprint(limits.Items), "[{tenant month 3 3 0} {exports day 5 0 5}]"; got != want {
		t.Errorf("the limits are %s, want %s", got, want)
	}
	const query = "by=day,endpoint,key&format=csv&period=current"
	own := p.call("GET", "/usage?"+query, nil, ann).Body
	invoice := p.operate("GET", "/usage/report?tenant=acme&"+query, nil).Body
	if !bytes.Equal(own, invoice) || !bytes.Contains(own, []byte("total,,,7,3,1,")) {
		t.Errorf("the tenant's usage is\n%s\nand the operators'\n%s", own, invoice)
	}

	p.call("GET", "/usage?format=invoice", nil, ann).Want(422) // it has the billing id

	// Domains of the platform and of others cannot be taken.
	p.addDomain("rival.example.com", rival)
	taken := []string{"platform.example", "API.platform.example.", "www.platform.test", "rival.example.com"}
	for _, name := range taken {
		p.call("POST", "/domains", object{"name": name}, ann).Want(409)
	}
	p.call("POST", "/domains", object{"name": "*.example.com"}, ann).Want(422)
	for i, status := range []int{201, 201, 409} {
		p.call("POST", "/domains", object{"name": fmt.Sprintf("n%d.example.org", i)}, ann).Want(status)
	}

	// Its own rate limit counts each tenant.
	for range calls {
		p.client.Get("/account/api/v1/account", ann)
	}
	p.call("GET", "/account", nil, ann).Want(429)
	p.client.Get("/account/api/v1/account", rival).Want(200)
}

func TestACustomerLooksUpARequestWhoseKeyHadExpired(t *testing.T) {
	t.Parallel()
	p := startPortal(t, 1, 1000)
	ann := p.user("acme", "ann", mayAll...)
	key := p.makeKey(ann, object{"name": "trial"})
	p.operate("PATCH", "/keys/"+key.ID, object{"for": "1s"})
	var id string
	testkit.Await(t, "the key has expired", func() bool {
		r := p.call("GET", "/account", nil, key.sent())
		id = r.Header.Get("X-Request-Id")
		return r.Status == 401
	})
	testkit.Await(t, "the request is explained", func() bool {
		return strings.Contains(string(p.call("GET", "/requests/"+id, nil, ann).Body), "“trial” had expired")
	})
	p.call("GET", "/requests/"+id, nil, p.user("globex", "bob", mayAll...)).Want(404)
}

// TestSelfServiceWhenPartsFail loses one of two nodes, and then the database.
func TestSelfServiceWhenPartsFail(t *testing.T) {
	t.Parallel()
	database := pgtest.Start(t)
	p := startPortalOn(t, database.URL, 2, 100_000)
	ann := p.user("acme", "ann", mayAll...)
	awaitComplete := func(want bool) {
		t.Helper()
		for _, path := range []string{"/requests", "/usage"} {
			testkit.Await(t, fmt.Sprint(path, " has complete: ", want), func() bool {
				return bytes.Contains(p.call("GET", path, nil, ann).Body, fmt.Append(nil, `"complete": `, want))
			})
		}
	}
	p.nodes[1].Client(t).Get("/items/1", ann).Want(200)
	testkit.Await(t, "the report has the other node's request", func() bool {
		return bytes.Contains(p.call("GET", "/usage", nil, ann).Body, []byte(`"requests": 1`))
	})
	awaitComplete(true)
	p.nodes[1].Kill()
	awaitComplete(false)

	database.Kill()
	var calls sync.WaitGroup
	for call, want := range map[string]int{
		"GET /account": 200, "GET /limits": 200, "GET /requests": 200, "GET /keys": 200,
		"GET /usage": 503, "GET /balance": 503, "POST /keys": 503,
	} {
		calls.Go(func() { // each waits seconds for the database
			method, path, _ := strings.Cut(call, " ")
			options := []testkit.Option{ann}
			if method == "POST" {
				options = append(options, testkit.JSON(object{"name": "new"}))
			}
			if r := p.client.Do(method, "/account/api/v1"+path, options...); r.Status != want {
				t.Errorf("%s without the database: %d, want %d: %s", call, r.Status, want, r.Body)
			}
		})
	}
	calls.Wait()
}

func TestSelfServiceRepeatsAResponseOnlyToItsCaller(t *testing.T) {
	t.Parallel()
	p := startPortal(t, 1, 1000)
	ann := p.user("acme", "ann", mayAll...)
	created := p.call("POST", "/keys", object{"name": "export", "permissions": []string{"items:read"}}, ann).Want(201)
	key := p.awaitKey(keyIn(created))
	rotate := func(by testkit.Option, attempt string) *testkit.Response {
		return p.call("POST", "/keys/"+key.ID+"/rotate", object{"overlap": "1h"}, by,
			testkit.Header("If-Match", created.Header.Get("ETag")),
			testkit.Header("Idempotency-Key", attempt), testkit.Header("Prefer", "replay"))
	}
	first, again := rotate(ann, "a").Want(200), rotate(ann, "a").Want(200)
	if keyIn(again).Key != keyIn(first).Key {
		t.Errorf("the repeat has another secret:\n%s\n%s", first.Body, again.Body)
	}
	if ids := again.Header.Values("X-Request-Id"); len(ids) != 1 || ids[0] == first.Header.Get("X-Request-Id") {
		t.Errorf("the repeat has the request ids %v, and the first call %v", ids, first.Header.Values("X-Request-Id"))
	}
	rotate(ann, "unknown to this node").Want(412)
	rotate(p.user("acme", "bob", mayAll...), "a").Want(412)
	rotate(p.user("acme", "ann", "account:read", "account:keys"), "a").Want(412)
	rotate(p.user("globex", "ann", mayAll...), "a").Want(404)
	p.client.Get("/items/1", key.sent()).Want(200)
}
