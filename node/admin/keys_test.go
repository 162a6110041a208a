package admin

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/twmb/murmur3"

	"sluice/internal/must"
	"sluice/node/admin/api"
	"sluice/node/admin/keyapi"
	"sluice/tenant/auth"
	"sluice/tenant/store"
)

func aKeysTextIsShownOnce(t *testing.T, s *fixture) {
	desk := s.deps.Store
	key := func(w *httptest.ResponseRecorder, status int) (k keyapi.Key) {
		t.Helper()
		if err := json.Unmarshal([]byte(expect(t, w, status)), &k); err != nil {
			t.Fatal(err)
		}
		return k
	}
	made := key(with(t, s, "POST", "/api/v1/keys", asAdmin, `{"name":"ci","tenant":"acme","routes":["export"],"addresses":["192.0.2.0/24"],"permissions":["a:b"],"limit":{"requests":5},"for":"30d"}`, "Idempotency-Key: once"), 201)
	if auth.ParseKey("slc", made.Text) != made.ID {
		t.Fatalf("%+v", made)
	}
	if again := expect(t, with(t, s, "POST", "/api/v1/keys", asAdmin, `{"name":"ci","tenant":"acme"}`, "Idempotency-Key: once"), 409); !strings.Contains(again, made.ID) {
		t.Error(again)
	}
	o, err := desk.Get(t.Context(), store.KindKey, made.ID)
	if err != nil || strings.Contains(string(o.Body), made.Text[len("slc_live_")+12:]) {
		t.Errorf("kept: %s %v", o.Body, err)
	}
	kept, err := store.Parse[store.Key](o)
	if hash := auth.HashKey(made.Text); err != nil || auth.KeyHash(kept.Hash) != hash {
		t.Errorf("the hash is not the text's: %v", err)
	}
	shown := key(ask(t, s, "GET", "/api/v1/keys/"+made.ID, asViewer), 200)
	if shown.Text != "" || shown.Hash != nil || shown.Name != "ci" {
		t.Errorf("%+v", shown)
	}
	next := key(send(t, s, "POST", "/api/v1/keys/"+made.ID+"/rotate", asAdmin, `{"overlap":"24h","reason":"leaked"}`), 200)
	if next.Text == made.Text || auth.ParseKey("slc", next.Text) != made.ID || next.Rotated == nil || next.Rotated.Hash != nil {
		t.Errorf("%+v", next)
	}
	now := key(send(t, s, "POST", "/api/v1/keys/"+made.ID+"/rotate", asAdmin, `{}`), 200)
	if now.Rotated != nil {
		t.Errorf("without an overlap the text before still opens: %+v", now)
	}
	if got := faults(t, send(t, s, "POST", "/api/v1/keys/"+made.ID+"/rotate", asAdmin, `{"overlap":"31d"}`)); got != "#/overlap" {
		t.Error(got)
	}
	if changed := key(send(t, s, "PATCH", "/api/v1/keys/"+made.ID, asAdmin, `{"routes":[],"name":"cd"}`), 200); changed.Routes != nil || changed.Name != "cd" || changed.Tenant != "acme" {
		t.Errorf("%+v", changed)
	}
	if changed := key(send(t, s, "PATCH", "/api/v1/keys/"+made.ID, asAdmin, `{"notes":"n","for":null}`), 200); !changed.Expires.Equal(made.Expires) {
		t.Errorf("a key until %v is valid until %v", made.Expires, changed.Expires)
	}
	if got := expect(t, ask(t, s, "GET", "/api/v1/keys?tenant=acme&q=c", asViewer), 200); !strings.Contains(got, made.ID) || strings.Contains(got, "hash") {
		t.Error(got)
	}
	if got := expect(t, ask(t, s, "GET", "/api/v1/keys?tenant=other", asViewer), 200); strings.Contains(got, made.ID) {
		t.Error(got)
	}
	expect(t, ask(t, s, "DELETE", "/api/v1/keys/"+made.ID+"?reason=over", asAdmin), 204)
	expect(t, ask(t, s, "DELETE", "/api/v1/keys/"+made.ID+"?reason=over", asAdmin), 404)
	auditLog := expect(t, ask(t, s, "GET", "/api/v1/audit?kind=key", asViewer), 200)
	for _, secret := range []string{made.Text, next.Text, now.Text, "hash"} {
		if strings.Contains(auditLog, secret) {
			t.Errorf("the audit has %q", secret)
		}
	}
}

func aKeyIsImportedOnce(t *testing.T, s *fixture) {
	const text, hash = "The quick brown fox jumps over the lazy dog", "d7a8fbb307d7809469ca9abcb0082e4f8d5651e46d3cdb762d02d0bf37c9e592"
	post := func(members string) *httptest.ResponseRecorder {
		return send(t, s, "POST", "/api/v1/keys", asAdmin, `{"name":"old","tenant":"acme",`+members+`}`)
	}
	id := auth.ImportedID(auth.HashKey(text))
	if made := expect(t, post(`"key":"`+text+`"`), 201); !strings.Contains(made, id) || strings.Contains(made, "fox") {
		t.Error(made)
	}
	if again := expect(t, post(`"hash":"`+hash+`"`), 409); !strings.Contains(again, id) {
		t.Error(again)
	}
	for members, want := range map[string]string{
		`"key":""`: "#/key", `"key":"fox\n"`: "#/key", `"hash":"fox"`: "#/hash", `"key":"fox","hash":"` + hash + `"`: "#/hash",
	} {
		if w := post(members); strings.Contains(w.Body.String(), "fox") || faults(t, w) != want {
			t.Errorf("%s: %s", members, w.Body)
		}
	}
	if got := faults(t, send(t, s, "PATCH", "/api/v1/keys/"+id, asAdmin, `{"key":"another"}`)); got != "#/key" {
		t.Error(got)
	}
	if auditLog := expect(t, ask(t, s, "GET", "/api/v1/audit?kind=key", asViewer), 200); strings.Contains(auditLog, "fox") {
		t.Errorf("the audit has the key: %s", auditLog)
	}
}

func anImportUndoesNoRevocationOrRotation(t *testing.T, s *fixture) {
	importing := func(query, member string) *httptest.ResponseRecorder {
		return send(t, s, "POST", "/api/v1/keys"+query, asAdmin, `{"name":"old","tenant":"acme",`+member+`}`)
	}
	ends := map[string]func(id string){
		"revocation": func(id string) { expect(t, send(t, s, "DELETE", "/api/v1/keys/"+id, asAdmin, ""), 204) },
		"rotation": func(id string) {
			expect(t, send(t, s, "POST", "/api/v1/keys/"+id+"/rotate", asAdmin, `{"overlap":"0s"}`), 200)
		},
		"deletion of the tenant": func(string) {
			expect(t, send(t, s, "PUT", "/api/v1/tenants/acme", asAdmin, `{"name":"Acme"}`), 201)
			expect(t, with(t, s, "DELETE", "/api/v1/tenants/acme", asAdmin, "", "If-Match: *"), 204)
		},
	}
	forms := map[string]func(text string) string{
		"text":   func(text string) string { return `"key":"` + text + `"` },
		"sha256": func(text string) string { return fmt.Sprintf(`"hash":"%x"`, sha256.Sum256([]byte(text))) },
		"murmur": func(text string) string { return fmt.Sprintf(`"hash":"murmur32:%08x"`, murmur3.StringSum32(text)) },
	}
	for how, end := range ends {
		for _, pair := range [][2]string{
			{"text", "text"}, {"text", "sha256"}, {"sha256", "text"}, {"murmur", "murmur"}, {"murmur", "text"},
		} {
			text := fmt.Sprint(how, " of a ", pair[0], " before a ", pair[1])
			again := forms[pair[1]](text)
			var first struct{ ID string }
			must.Do(json.Unmarshal([]byte(expect(t, importing("", forms[pair[0]](text)), 201)), &first))
			end(first.ID)
			for _, query := range []string{"", "?dry_run=true", "?restore_revoked=false"} {
				said := expect(t, importing(query, again), 409)
				// The command line stops at any other conflict.
				isKnown := strings.Contains(said, `"This key exists already, with the id `+first.ID+".")
				if !isKnown || strings.Contains(said, "stays revoked") == (how == "rotation") {
					t.Errorf("%s, with %q: %s", text, query, said)
				}
			}
			if how == "rotation" {
				expect(t, importing("?restore_revoked=true", again), 409)
				continue
			}
			restored := importing("?restore_revoked=true", again)
			expect(t, restored, 201)
			if warning := restored.Header().Get("X-Sluice-Warning"); !strings.Contains(warning, first.ID) {
				t.Errorf("%s: the warning is %q, want the id %s", text, warning, first.ID)
			}
			if said := expect(t, importing("", again), 409); strings.Contains(said, "revoked") {
				t.Errorf("%s, after it was restored: %s", text, said)
			}
		}
	}
}

func TestAPlaceholderIsNotImportedAndItsEarlierImportIsNamed(t *testing.T) {
	s, _ := newServer(t, new(bool))
	importing := func(member, text string) *httptest.ResponseRecorder {
		return send(t, s, "POST", "/api/v1/keys", asAdmin, fmt.Sprintf(`{"name":"old","tenant":"acme",%q:%q}`, member, text))
	}
	if body := expect(t, importing("key", "NULL"), 422); strings.Contains(body, "key delete") {
		t.Errorf("no such key is stored: %s", body)
	}
	hash := auth.HashKey("NULL")
	expect(t, importing("hash", hex.EncodeToString(hash[:])), 201) // as an earlier version has stored it
	if body := expect(t, importing("key", "NULL"), 422); !strings.Contains(body, "key delete "+auth.ImportedID(hash)) {
		t.Errorf("the stored key is not named: %s", body)
	}
}

func TestARotationSaysWhenTheOldSecretsEnd(t *testing.T) {
	s, _ := newServer(t, new(bool))
	var k struct {
		ID      string
		Expires time.Time
		Rotated struct{ Until time.Time }
	}
	read := func(body string) { must.Do(json.Unmarshal([]byte(body), &k)) }
	read(expect(t, send(t, s, "POST", "/api/v1/keys?create=true", asAdmin, `{"name":"ci","tenant":"acme","for":"1h"}`), 201))
	for _, inOverlap := range []bool{false, true} {
		w := send(t, s, "POST", "/api/v1/keys/"+k.ID+"/rotate", asAdmin, `{"overlap":"24h"}`)
		read(expect(t, w, 200))
		if !k.Rotated.Until.Equal(k.Expires) {
			t.Errorf("the old secret is said to work until %v, but the key expires at %v", k.Rotated.Until, k.Expires)
		}
		if got := w.Header().Get(api.WarningHeader); strings.Contains(got, "It has ended now") != inOverlap {
			t.Errorf("in an overlap: %t, but the warning is %q", inOverlap, got)
		}
	}
}
