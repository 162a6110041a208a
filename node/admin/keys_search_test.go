package admin

import (
	"encoding/json"
	"strings"
	"testing"

	"sluice/internal/must"
	"sluice/node/admin/api"
	"sluice/node/admin/keyapi"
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
		for _, form := range []string{"KEY", " KEY\n", `"KEY",`, "Bearer KEY", "'Authorization: bearer KEY'"} {
			finds("", strings.Replace(form, "KEY", secret, 1), false, id)
		}
		finds("", secret, true, id)
		finds("", id, true, id)
		finds("", secret+"x", false, "")
		finds("?tenant=acme", secret, false, id)
		finds("?tenant=other", secret, false, "")
	}
	finds("", "'7f3a91c2;", false, create(`"name":"odd","key":"'7f3a91c2;"`).ID)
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
