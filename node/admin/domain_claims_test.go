package admin

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"sluice/internal/must"
	"sluice/node/admin/api"
	"sluice/tenant/store"
)

func TestOperatorsSeeClaimsAfterTheDomains(t *testing.T) {
	s, _ := newServer(t, new(bool))
	for _, of := range [][2]string{{"a.example.com", "acme"}, {"a.example.com", "globex"}, {"b.example.com", "acme"}} {
		c := store.NewDomainClaim(of[0], of[1], time.Now())
		must.Get(s.deps.Store.Put(t.Context(), store.Entry{}, store.NoRevision, store.KindDomainClaim, c.ID(), must.JSON(c)))
	}
	for _, name := range []string{"b.example.com", "z.example.com"} {
		expect(t, send(t, s, "POST", "/api/v1/domains?create=true", asAdmin, `{"tenant":"acme","name":"`+name+`"}`), 201)
	}
	for _, sort := range []string{"id", "updated"} {
		got := ""
		for after, more := "", true; more; more = after != "" {
			var page api.List[store.DomainReport]
			must.Do(json.Unmarshal([]byte(expect(t, ask(t, s, "GET", "/api/v1/domains?limit=1&sort="+sort+"&after="+after, asViewer), 200)), &page))
			d := page.Items[0]
			got += fmt.Sprintf("%.1s %s %t, ", d.Name, d.Tenant, !d.ClaimExpires.IsZero())
			after = page.Next
		}
		if want := "b acme false, z acme false, a acme true, a globex true, "; got != want {
			t.Errorf("by %s: %s\nwant %s", sort, got, want)
		}
	}
	expect(t, ask(t, s, "GET", "/api/v1/domains/a.example.com", asViewer), 200)
	expect(t, ask(t, s, "DELETE", "/api/v1/domains/a.example.com", asAdmin), 409)
	expect(t, ask(t, s, "DELETE", "/api/v1/domains/a.example.com?tenant=globex", asAdmin), 204)
	expect(t, ask(t, s, "GET", "/api/v1/domains/a.example.com?tenant=globex", asViewer), 404)
	expect(t, ask(t, s, "DELETE", "/api/v1/domains/a.example.com", asAdmin), 204)
}

func TestADomainIsFoundByAnyPartOfItsName(t *testing.T) {
	s, _ := newServer(t, new(bool))
	expect(t, send(t, s, "POST", "/api/v1/domains?create=true", asAdmin, `{"tenant":"acme","name":"api.bücher.example"}`), 201)
	for q, want := range map[string]bool{
		"bücher": true, "BÜCH": true, "ücher.ex": true, " api.bücher.example. ": true, "xn--bcher": true, "bäcker": false,
	} {
		list := expect(t, ask(t, s, "GET", "/api/v1/domains?q="+url.QueryEscape(q), asViewer), 200)
		if found := strings.Contains(list, "xn--bcher-kva"); found != want {
			t.Errorf("%q finds it: %t", q, found)
		}
	}
}

func TestAddingADomainAgainSaysWhatItReplaces(t *testing.T) {
	s, _ := newServer(t, new(bool))
	const path, direct = "/api/v1/domains?create=true", `{"tenant":"acme","name":"a.example.com","proxied":false}`
	var added store.DomainReport
	created := expect(t, send(t, s, "POST", path, asAdmin, strings.Replace(direct, "false", "true", 1)), 201)
	must.Do(json.Unmarshal([]byte(created), &added))
	expect(t, with(t, s, "POST", path, asAdmin, direct, "If-None-Match: *"), 412)
	w := send(t, s, "POST", path, asAdmin, direct)
	expect(t, w, 200)
	if got := w.Header().Get(api.WarningHeader); !strings.Contains(got, "proxied was true, and is now false") {
		t.Errorf("the warning is %q", got)
	}
	stale := fmt.Sprintf(`If-Match: "%d"`, added.Revision)
	expect(t, with(t, s, "POST", path, asAdmin, direct, stale), 412)
	expect(t, with(t, s, "DELETE", "/api/v1/domains/a.example.com", asAdmin, "", stale), 412)
}
