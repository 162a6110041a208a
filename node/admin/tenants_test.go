package admin

import (
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/node/admin/api"
	"sluice/tenant/store"
)

// All faults of a body are returned at once: wrong types, unknown names, and what a patch leaves incomplete.
func allFaultsOfATenantAreReturned(t *testing.T, s *fixture) {
	for _, c := range []struct{ method, path, body, want string }{
		{"PATCH", "/api/v1/tenants/some", `{"tier":"nosuch","limit":{"requests":-1}}`, "#/limit/requests #/tier"},
		{"PATCH", "/api/v1/tenants/some", `{"routes":{"a/b":{"requests":5}},"limit":{"requests":null}}`, "#/limit/requests #/routes/a~1b"},
		{"PUT", "/api/v1/tenants/some", `{"tier":"nosuch","name":5}`, "#/name #/tier"},
		{"PATCH", "/api/v1/tenants/some", `{"tier":"nosuch"}`, "#/tier"},
		{"POST", "/api/v1/keys", `{"name":"x","tenant":"some","routes":["nosuch"],"notes":5}`, "#/notes #/routes/0"},
		{"POST", "/api/v1/keys", `{"notes":5}`, "#/name #/notes #/tenant"},
	} {
		if got := faults(t, send(t, s, c.method, c.path, asAdmin, c.body)); !sameWords(got, c.want) {
			t.Errorf("%s %s: faults at %s, want %s", c.method, c.body, got, c.want)
		}
	}
}

func tenantsAreChangedByRevision(t *testing.T, s *fixture) {
	w := send(t, s, "PUT", "/api/v1/tenants/acme", asOperator, `{"name":"Acme","tier":"premium"}`)
	expect(t, w, 201)
	tag := w.Header().Get("ETag")
	if tag == "" {
		t.Fatal("no ETag")
	}
	expect(t, with(t, s, "PUT", "/api/v1/tenants/acme", asOperator, `{}`, "If-None-Match: *"), 412)
	expect(t, with(t, s, "PUT", "/api/v1/tenants/acme", asOperator, `{"tier":"standard"}`, "If-Match: "+tag), 200)
	expect(t, with(t, s, "PUT", "/api/v1/tenants/acme", asOperator, `{"tier":"premium"}`, "If-Match: "+tag), 412)
	expect(t, with(t, s, "PATCH", "/api/v1/tenants/acme", asOperator, `{"tier":"premium"}`, "If-Match: "+tag), 412)
	expect(t, with(t, s, "DELETE", "/api/v1/tenants/acme", asAdmin, "", "If-Match: "+tag), 412)
	got := expect(t, send(t, s, "PATCH", "/api/v1/tenants/acme", asOperator, `{"limit":{"requests":7,"per":"1m"},"notes":"x"}`), 200)
	if !strings.Contains(got, `"tier": "standard"`) || !strings.Contains(got, `"per": "1m"`) {
		t.Errorf("patched: %s", got)
	}
	got = expect(t, send(t, s, "PATCH", "/api/v1/tenants/acme", asOperator, `{"limit":null,"notes":null}`), 200)
	if strings.Contains(got, `"limit"`) || !strings.Contains(got, `"tier": "standard"`) {
		t.Errorf("patched: %s", got)
	}
	expect(t, send(t, s, "PATCH", "/api/v1/tenants/new", asOperator, `{"notes":"by patch"}`), 201)
	expect(t, send(t, s, "PUT", "/api/v1/tenants/dry?dry_run=true", asOperator, `{"tier":"premium"}`), 200)
	expect(t, ask(t, s, "GET", "/api/v1/tenants/dry", asViewer), 404)
	expect(t, ask(t, s, "DELETE", "/api/v1/tenants/acme?reason=left", asAdmin), 204)
	expect(t, ask(t, s, "DELETE", "/api/v1/tenants/acme?reason=left", asAdmin), 404)
	expect(t, ask(t, s, "GET", "/api/v1/tenants/acme", asViewer), 404)

	got = expect(t, ask(t, s, "GET", "/api/v1/audit?kind=tenant&id=acme&limit=2", asViewer), 200)
	var auditLog struct {
		Items []store.Entry
		Next  string
	}
	if err := json.Unmarshal([]byte(got), &auditLog); err != nil || len(auditLog.Items) != 2 {
		t.Fatalf("%v %s", err, got)
	}
	first := auditLog.Items[0]
	if first.Action != "DELETE /api/v1/tenants/{id}" || first.Operator != "the admin" || first.Reason != "left" || first.After != nil ||
		!strings.Contains(string(first.Before), "standard") || first.Address != "192.0.2.1" {
		t.Errorf("%+v", first)
	}
	expect(t, ask(t, s, "GET", "/api/v1/audit?kind=tenant&id=acme&after="+auditLog.Next, asViewer), 200)
	if got := faults(t, ask(t, s, "GET", "/api/v1/audit?after=x", asViewer)); got != "after" {
		t.Error(got)
	}
	if got := faults(t, ask(t, s, "GET", "/api/v1/audit?since=monday&until=2026-13-01", asViewer)); !sameWords(got, "since until") {
		t.Error(got)
	}
	for query, want := range map[string]int{"since=2020-01-01T00:00:00Z": 2, "until=2020-01-01T00:00:00%2B01:00": 0, "since=" + first.Time.Format(time.RFC3339Nano): 1} {
		got := expect(t, ask(t, s, "GET", "/api/v1/audit?kind=tenant&id=acme&limit=2&"+query, asViewer), 200)
		if n := strings.Count(got, `"request_id"`); n != want {
			t.Errorf("%s: %d entries, want %d", query, n, want)
		}
	}
}

func TestTenantsAreSuspendedAndRaised(t *testing.T) {
	s, _ := newServer(t, new(bool))
	expect(t, send(t, s, "POST", "/api/v1/tenants/acme/resume", asOperator, ""), 404)
	expect(t, send(t, s, "POST", "/api/v1/tenants/acme/suspend", asOperator, `{"reason":"unpaid"}`), 201)
	if got := expect(t, ask(t, s, "GET", "/api/v1/tenants?suspended=true", asViewer), 200); !strings.Contains(got, "unpaid") {
		t.Error(got)
	}
	expect(t, send(t, s, "POST", "/api/v1/tenants/acme/resume", asOperator, ""), 200)
	expect(t, send(t, s, "POST", "/api/v1/tenants/acme/resume", asOperator, ""), 409)
	got := expect(t, send(t, s, "POST", "/api/v1/tenants/acme/raise", asOperator, `{"limit":{"requests":9000},"for":"2h","reason":"launch"}`), 200)
	if !strings.Contains(got, `"requests": 9000`) || strings.Contains(got, "suspended") {
		t.Error(got)
	}
	if got := faults(t, send(t, s, "POST", "/api/v1/tenants/acme/raise", asOperator, `{"limit":{"requests":9000},"for":"91d","reason":"launch"}`)); got != "#/for" {
		t.Error(got)
	}
	expect(t, ask(t, s, "GET", "/api/v1/tenants/acme/usage", asViewer), 200)
}

// Names that look like code are plain data. Names that no credential can have are refused.
func namesOfTenantsAreData(t *testing.T, s *fixture) {
	for _, id := range []string{"a'--", "%", "_", "org_1|x", "a/b", "..", "$1", "A=B&c=d"} {
		path := "/api/v1/tenants/" + strings.ReplaceAll(url.PathEscape(id), "..", "%2E%2E")
		expect(t, send(t, s, "PUT", path, asOperator, `{"name":"'; DROP TABLE objects; -- Zoë \u2028 🚀"}`), 201)
		if got := expect(t, ask(t, s, "GET", path, asViewer), 200); !strings.Contains(got, "Zoë") {
			t.Error(got)
		}
	}
	for _, id := range []string{"Zoë", "a b", "a,b", "x\x00", strings.Repeat("x", 129), `"`} {
		if got := faults(t, send(t, s, "PUT", "/api/v1/tenants/"+url.PathEscape(id), asOperator, `{}`)); got != "id" {
			t.Errorf("%q: %s", id, got)
		}
	}
}

func listsOfTenantsArePaged(t *testing.T, s *fixture) {
	for i := range 25 {
		tier := []string{"standard", "premium"}[i%2]
		expect(t, send(t, s, "PUT", fmt.Sprintf("/api/v1/tenants/t-%02d", i*7%25), asOperator, fmt.Sprintf(`{"tier":%q,"name":"Name %d"}`, tier, i)), 201)
	}
	walk := func(query string) (ids []string) {
		t.Helper()
		for after := ""; ; {
			w := ask(t, s, "GET", "/api/v1/tenants?"+query+"&after="+after, asViewer)
			var page struct {
				Items []store.Tenant
				Next  string
			}
			if err := json.Unmarshal([]byte(expect(t, w, 200)), &page); err != nil {
				t.Fatal(err)
			}
			for _, it := range page.Items {
				ids = append(ids, it.ID)
			}
			if after = page.Next; after == "" {
				return ids
			}
		}
	}
	for query, want := range map[string]string{
		"limit=10": "25 t-00 t-24", "limit=7&sort=-id": "25 t-24 t-00", "limit=10&sort=updated": "25 t-00 t-18", "limit=4&sort=-updated": "25 t-18 t-00",
		"limit=3&tier=premium": "12 t-02 t-24", "q=T-1&limit=4": "10 t-10 t-19", "q=name+24": "1 t-18 t-18", "limit=1000": "25 t-00 t-24",
	} {
		ids := walk(query)
		if got := fmt.Sprint(len(ids), " ", ids[0], " ", ids[len(ids)-1]); got != want {
			t.Errorf("%s: %s, want %s", query, got, want)
		}
	}
	for query, want := range map[string]string{"limit=0": "limit", "limit=100000000": "limit", "limit=x": "limit", "sort=color": "sort", "after=zzz": "after"} {
		if got := faults(t, ask(t, s, "GET", "/api/v1/tenants?"+query, asViewer)); got != want {
			t.Errorf("%s: %s", query, got)
		}
	}
}

// When many operators change one tenant at once, none overwrites another's change unnoticed.
func operatorsAtOnceDoNotUndoEachOther(t *testing.T, s *fixture) {
	expect(t, send(t, s, "PUT", "/api/v1/tenants/acme", asOperator, `{"notes":"0"}`), 201)
	var all sync.WaitGroup
	var mu sync.Mutex
	won := 0
	for range 8 {
		all.Go(func() {
			for range 5 {
				w := ask(t, s, "GET", "/api/v1/tenants/acme", asViewer)
				var now store.Tenant
				if err := json.Unmarshal(w.Body.Bytes(), &now); err != nil {
					t.Error(err)
					return
				}
				w = with(t, s, "PUT", "/api/v1/tenants/acme", asOperator, fmt.Sprintf(`{"notes":"%sx"}`, now.Notes), "If-Match: "+w.Header().Get("ETag"))
				switch w.Code {
				case 200:
					mu.Lock()
					won++
					mu.Unlock()
				case 412:
				default:
					t.Errorf("%d %s", w.Code, w.Body)
				}
			}
		})
	}
	all.Wait()
	var now store.Tenant
	if err := json.Unmarshal(ask(t, s, "GET", "/api/v1/tenants/acme", asViewer).Body.Bytes(), &now); err != nil {
		t.Fatal(err)
	}
	if got := strings.Count(now.Notes, "x"); got != won || won == 0 {
		t.Errorf("%d changes were accepted, %d are there", won, got)
	}
}

// A repeated deletion does nothing, whatever was changed in between.
func deletionsAreMadeOnce(t *testing.T, s *fixture) {
	const path = "/api/v1/tenants/acme"
	tag := func(w *httptest.ResponseRecorder, status int) string {
		t.Helper()
		expect(t, w, status)
		return "If-Match: " + w.Header().Get("ETag")
	}
	first := tag(send(t, s, "PUT", path, asOperator, `{"notes":"1"}`), 201)
	expect(t, with(t, s, "DELETE", path, asAdmin, "", first), 204)
	expect(t, with(t, s, "DELETE", path, asAdmin, "", first), 412) // it was for a tenant that no longer exists
	expect(t, ask(t, s, "DELETE", path, asAdmin), 404)
	expect(t, with(t, s, "PUT", path, asOperator, `{"notes":"2"}`, first), 412)
	second := tag(send(t, s, "PUT", path, asOperator, `{"notes":"3"}`), 201)
	expect(t, with(t, s, "DELETE", path, asAdmin, "", first), 412) // there is a new tenant now
	if got := expect(t, ask(t, s, "GET", path, asViewer), 200); !strings.Contains(got, `"notes": "3"`) {
		t.Errorf("a repeated deletion has deleted the new tenant: %s", got)
	}

	// Of many concurrent deletions, exactly one succeeds.
	var all sync.WaitGroup
	codes := make(chan int, 8)
	for range cap(codes) {
		all.Go(func() { codes <- with(t, s, "DELETE", path, asAdmin, "", second).Code })
	}
	all.Wait()
	close(codes)
	done := 0
	for code := range codes {
		switch code {
		case 204:
			done++
		case 404, 412:
		default:
			t.Errorf("status %d", code)
		}
	}
	if done != 1 {
		t.Errorf("%d deletions of one tenant were made", done)
	}
	if got := expect(t, ask(t, s, "GET", "/api/v1/audit?kind=tenant&id=acme", asViewer), 200); strings.Count(got, `"status": 204`) != 2 {
		t.Errorf("the audit: %s", got)
	}
}

func pagesAreAsLargeAsAskedFor(t *testing.T, s *fixture) {
	const many = api.MaxPage + 3
	desk := s.deps.Store
	for i := range many {
		if _, err := desk.Put(t.Context(), store.Entry{Time: time.Now()}, store.NoRevision, store.KindTenant, fmt.Sprintf("t-%04d", i), json.RawMessage(`{"name":"Zoë"}`)); err != nil {
			t.Fatal(err)
		}
	}
	var page struct {
		Items []store.Tenant
		Next  string
	}
	read := func(query string) int {
		t.Helper()
		page.Items, page.Next = nil, ""
		if err := json.Unmarshal([]byte(expect(t, ask(t, s, "GET", "/api/v1/tenants?"+query, asViewer), 200)), &page); err != nil {
			t.Fatal(err)
		}
		return len(page.Items)
	}
	if n := read("limit=1000"); n != api.MaxPage || page.Next == "" {
		t.Errorf("a page has %d, next %q", n, page.Next)
	}
	if n := read("limit=1000&after=" + page.Next); n != many-api.MaxPage || page.Next != "" {
		t.Errorf("the page after it has %d, next %q", n, page.Next)
	}
	if n := read("limit=2&sort=-updated&q=ZO%C3%AB"); n != 2 || page.Items[0].ID != fmt.Sprintf("t-%04d", many-1) {
		t.Errorf("the last changed: %+v", page.Items)
	}
	for _, limit := range []string{"1001", "0", "-1", "9223372036854775808", "1e3", "%00"} {
		if got := faults(t, ask(t, s, "GET", "/api/v1/tenants?limit="+limit, asViewer)); got != "limit" {
			t.Errorf("limit=%s: faults at %s", limit, got)
		}
	}
}
