package admin

import (
	"context"
	"encoding/json"
	"strings"
	"testing"

	"sluice/internal/must"
	"sluice/node/admin/api"
	"sluice/node/admin/keyapi"
	"sluice/tenant/store"
)

func aKeyIsFoundByItsSecret(t *testing.T, s *fixture) {
	create := func(members string) (k keyapi.Key) {
		body := expect(t, send(t, s, "POST", "/api/v1/keys", asAdmin, `{"tenant":"acme",`+members+`}`), 201)
		must.Do(json.Unmarshal([]byte(body), &k))
		return k
	}
	finds := func(query, text string, exact bool, want string) {
		t.Helper()
		search := string(must.JSON(map[string]any{"q": text, "exact": exact}))
		body := expect(t, send(t, s, "POST", "/api/v1/keys:search"+query, asViewer, search), 200)
		var page api.List[keyapi.Key]
		must.Do(json.Unmarshal([]byte(body), &page))
		got := ""
		for _, k := range page.Items {
			got += k.ID + k.Text + string(k.Hash)
		}
		if got != want {
			t.Errorf("%s%s finds %q, want %q", search, query, got, want)
		}
	}
	own := create(`"name":"Nightly export"`)
	for secret, id := range map[string]string{
		own.Text:           own.ID,
		"Kong/7f3a+91c2==": create(`"name":"kong","key":"Kong/7f3a+91c2=="`).ID,
		"hello":            create(`"name":"tyk","hash":"murmur32:248bfa47"`).ID,
	} {
		for _, form := range []string{
			"KEY", " KEY\n", `"KEY",`, "Bearer KEY", "'Authorization: bearer KEY'",
			"API_TOKEN=KEY", `export TOKEN="KEY"`, "token = 'KEY';", "apikey:KEY", `"apikey":"KEY",`,
		} {
			finds("", strings.Replace(form, "KEY", secret, 1), true, id)
			finds("", strings.Replace(form, "KEY", secret, 1), false, id)
		}
		finds("", id, true, id)
		finds("?tenant=acme", secret, true, id)
		finds("?tenant=other", secret, true, "")
		finds("?tenant=acme", secret, false, id)
		finds("?tenant=other", secret, false, "")
	}
	finds("", "'7f3a91c2;", false, create(`"name":"odd","key":"'7f3a91c2;"`).ID)
	public := "slc_live_" + own.ID
	for _, exact := range []bool{false, true} {
		finds("", own.Text[:len(own.Text)-3], exact, own.ID)
		finds("", public, exact, own.ID)
		finds("", public[:len(public)-1], exact, "")
		finds("", "Kong/7f3a+91c2==x", exact, "")
		finds("", "hellox", exact, "")
	}
	finds("", "NIGHTLY ex", false, own.ID)
	finds("", "NIGHTLY im", false, "")
	finds("", "Nightly", true, "")

	for _, wrong := range []string{`{"q":["KEY"]}`, `{"q":"KEY` + strings.Repeat("x", 5000) + `"}`, `{"q":"KEY`} {
		w := send(t, s, "POST", "/api/v1/keys:search", asViewer, strings.Replace(wrong, "KEY", "Kong/7f3a", 1))
		if w.Code/100 != 4 || strings.Contains(w.Body.String(), "Kong/7f3a") {
			t.Errorf("got %d %s, want an error without the secret", w.Code, w.Body)
		}
	}
	if got := expect(t, ask(t, s, "GET", "/api/v1/audit", asViewer), 200); strings.Contains(got, "keys:search") {
		t.Errorf("a search is in the audit log: %s", got)
	}
}

// A database that hangs must not delay the UI's search. Here it differs from the memory, which shows who has answered.
func TestAnExactSearchForKeysDoesNotAskTheDatabase(t *testing.T) {
	s, _ := newServer(t, new(bool))
	create := func(secret string) {
		expect(t, send(t, s, "POST", "/api/v1/keys", asAdmin, `{"tenant":"acme","name":"n","key":"`+secret+`"}`), 201)
	}
	create("also-in-memory")
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	must.Do(s.deps.Store.Follow(ctx, func([]store.Object, bool) { stop() }))
	create("only-in-database")
	for secret, want := range map[string]bool{"also-in-memory": true, "only-in-database": false} {
		body := expect(t, send(t, s, "POST", "/api/v1/keys:search", asViewer, `{"exact":true,"q":"`+secret+`"}`), 200)
		if strings.Contains(body, "acme") != want || strings.Contains(body, `"state"`) {
			t.Errorf("%s: got %s, want found = %t and no state", secret, body, want)
		}
	}
}
