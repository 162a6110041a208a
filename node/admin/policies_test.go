package admin

import (
	"database/sql"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"sluice/internal/must"
	"sluice/internal/testkit/long"
	"sluice/internal/testkit/pgtest"
	"sluice/node/admin/api"
	"sluice/tenant/store"
	"sluice/waf/bans"
)

// fakeGateway gives fixed responses.
type fakeGateway struct{}

func openStore(t testing.TB, url string) *store.Store {
	s, err := store.Open(store.Options{URL: url})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

func (fakeGateway) KeyUsed(string) time.Time { return time.Time{} }

func (fakeGateway) FileBans() []*bans.Entry { return fileBans() }

func (fakeGateway) GeoIP(a netip.Addr) (country, asn string) { return where(a) }

func (fakeGateway) Routes() map[string]string {
	return map[string]string{"export": "/export/*", "/api/*": "/api/*"}
}

func (fakeGateway) CatchUp() {}

func (fakeGateway) CheckExclusion(rule int, tag string) error {
	if rule == 4711 {
		return errors.New("the firewall has no rule with this id")
	}
	return nil
}

const asAdmin, asOperator, asViewer = "Bearer oidc-admin", "Bearer oidc-operator", "Bearer oidc-viewer"

// with sends a request with header fields in the form "Name: value".
func with(t testing.TB, s *fixture, method, path, authorization, body string, header ...string) *httptest.ResponseRecorder {
	t.Helper()
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	r.Header.Set("Authorization", authorization)
	for _, h := range header {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Set(name, value)
	}
	return do(t, s, r)
}

// expect fails unless the response has the status. It returns the body.
func expect(t testing.TB, w *httptest.ResponseRecorder, status int) string {
	t.Helper()
	if w.Code != status {
		t.Errorf("status %d, want %d: %s", w.Code, status, w.Body)
	}
	return w.Body.String()
}

// faults returns the places at which a response reports faults.
func faults(t testing.TB, w *httptest.ResponseRecorder) string {
	t.Helper()
	expect(t, w, http.StatusUnprocessableEntity)
	var p struct {
		Errors []struct{ Pointer, Parameter string }
	}
	if err := json.Unmarshal(w.Body.Bytes(), &p); err != nil {
		t.Fatal(err)
	}
	var at []string
	for _, e := range p.Errors {
		at = append(at, e.Pointer+e.Parameter)
	}
	return strings.Join(at, " ")
}

// These tests of policies run with both databases.
func TestPoliciesHoldOnBothDatabases(t *testing.T) {
	long.Test(t)
	for _, c := range []struct {
		name string
		test func(*testing.T, *fixture)
	}{
		{"tenants are changed by revision", tenantsAreChangedByRevision},
		{"all faults of a tenant are returned", allFaultsOfATenantAreReturned},
		{"names of tenants are data", namesOfTenantsAreData},
		{"each field's errors are reported", eachFieldsErrorsAreSaid},
		{"lists of tenants are paged, filtered and sorted", listsOfTenantsArePaged},
		{"concurrent operators do not undo each other", operatorsAtOnceDoNotUndoEachOther},
		{"tiers are seeded by the file", tiersAreSeededByTheFile},
		{"a form replaces only the tier of the file that it has seen", aFormReplacesOnlyTheTierOfTheFileThatItHasSeen},
		{"a side limit becomes a quota only on purpose", aSideLimitBecomesAQuotaOnlyOnPurpose},
		{"a preview checks its tier", aPreviewChecksItsTier},
		{"changes name their losses", changesNameTheirLosses},
		{"limits are counted by the calendar", limitsAreCountedByTheCalendar},
		{"a key's text is shown once", aKeysTextIsShownOnce},
		{"a key is imported once", aKeyIsImportedOnce},
		{"an import undoes no revocation or rotation", anImportUndoesNoRevocationOrRotation},
		{"a key is found by its secret", aKeyIsFoundByItsSecret},
		{"deletions are made once", deletionsAreMadeOnce},
		{"pages are as large as asked for", pagesAreAsLargeAsAskedFor},
	} {
		t.Run("sqlite/"+c.name, func(t *testing.T) {
			s, _ := newServer(t, new(bool))
			c.test(t, s)
		})
		t.Run("postgres/"+c.name, func(t *testing.T) {
			s := newFixture(t, openStore(t, pgtest.Database(t)))
			c.test(t, s)
		})
	}
}

// A dry run never changes anything, even if the call has no dry run, or if true is written in another way.
func TestDryRunsWriteNothing(t *testing.T) {
	s, _ := newServer(t, new(bool))
	expect(t, send(t, s, "PUT", "/api/v1/tiers/gold", asAdmin, `{"requests":5}`), 201)
	audited := len(s.deps.Audit.(*journal).entries)
	for _, c := range []struct {
		method, path, body string
		status             int
	}{
		{"PUT", "/api/v1/tiers/silver?dry_run=1", `{"requests":5}`, 200},
		{"PUT", "/api/v1/tiers/silver?dry_run=please", `{"requests":5}`, 422},
		{"POST", "/api/v1/keys?dry_run=true", `{"name":"ci","tenant":"acme"}`, 200},
		{"POST", "/api/v1/bans?dry_run=True", `{"target":"203.0.113.7","for":"1h","reason":"scan"}`, 200},
		{"DELETE", "/api/v1/tiers/gold?dry_run=true", "", 204},
		{"DELETE", "/api/v1/bypasses/any?dry_run=true", "", 422},
		{"PUT", "/api/v1/tiers/silver?dry-run=true", `{"requests":5}`, 422},
	} {
		expect(t, send(t, s, c.method, c.path, asAdmin, c.body), c.status)
	}
	expect(t, ask(t, s, "GET", "/api/v1/tiers/gold", asViewer), 200)
	expect(t, ask(t, s, "GET", "/api/v1/tiers/silver", asViewer), 404)
	for _, list := range []string{"keys", "bans?source=operator"} {
		if got := expect(t, ask(t, s, "GET", "/api/v1/"+list, asViewer), 200); !strings.Contains(got, `"items": []`) {
			t.Errorf("%s: %s", list, got)
		}
	}
	if n := len(s.deps.Audit.(*journal).entries) - audited; n != 2 { // those of please and dry-run, which are invalid
		t.Errorf("%d entries in the audit log for changes that were not made", n)
	}
}

// If it were ignored, a misspelt filter would return everything.
func TestUnknownParametersAreRefused(t *testing.T) {
	s, _ := newServer(t, new(bool))
	expect(t, send(t, s, "PUT", "/api/v1/tenants/acme", asOperator, `{"tier":"premium"}`), 201)
	for query, want := range map[string]string{"supended=true": "supended", "suspended=yes&x=1": "suspended x", "dry_run=1": "dry_run"} {
		if got := faults(t, ask(t, s, "GET", "/api/v1/tenants?"+query, asViewer)); !sameWords(got, want) {
			t.Errorf("%s: faults of %q, want %q", query, got, want)
		}
	}
	if got := expect(t, ask(t, s, "GET", "/api/v1/tenants?suspended=1", asViewer), 200); strings.Contains(got, "acme") {
		t.Errorf("suspended=1 lists a tenant that is not suspended: %s", got)
	}
	expect(t, ask(t, s, "GET", "/debug/pprof/goroutine?debug=1", asAdmin), 200)
}

func TestPoliciesNeedARole(t *testing.T) {
	s, _ := newServer(t, new(bool))
	for _, c := range []struct{ method, path, who string }{
		{"PUT", "/api/v1/tenants/a", asViewer}, {"PATCH", "/api/v1/tenants/a", asViewer}, {"DELETE", "/api/v1/tenants/a", asOperator},
		{"POST", "/api/v1/tenants/a/suspend", asViewer}, {"PUT", "/api/v1/tiers/a", asOperator}, {"DELETE", "/api/v1/tiers/a", asOperator},
		{"POST", "/api/v1/keys", asOperator}, {"POST", "/api/v1/keys/a/rotate", asOperator}, {"DELETE", "/api/v1/keys/a", asOperator},
		{"POST", "/api/v1/bypasses", asViewer}, {"DELETE", "/api/v1/bypasses/a", asViewer},
	} {
		expect(t, send(t, s, c.method, c.path, c.who, `{}`), 403)
	}
}

func eachFieldsErrorsAreSaid(t *testing.T, s *fixture) {
	for _, c := range []struct{ method, path, body, want string }{
		{"PUT", "tenants/a", `{"tier":"gold","limit":{"requests":0},"routes":{"nope":{"requests":1}},"x":1}`, "#/x #/limit/requests #/tier #/routes/nope"},
		{"PUT", "tenants/a", `{"tier":"gold","limit":{"requests":5,"per":"1ms"},"routes":{"nope":{"requests":1,"burst":{"rate":"1/s","size":2147483647}}}}`, "#/limit #/tier #/routes/nope #/routes/nope"},
		{"PUT", "tenants/a", `{"name":"a\u0000b","routes":{"x\u0000":{"requests":1}}}`, "#/name #/routes"},
		{"POST", "keys", `{"name":"x","tenant":"acme","permissions":["a","b\u0000"]}`, "#/permissions/1"},
		{"PUT", "tenants/a", `{"raise":{"limit":{"requests":5}}}`, "#/raise/until #/raise/reason"},
		{"PUT", "tenants/a", `{"limit":{"requests":5,"per":"soon","burst":{"rate":"fast"}}}`, "#/limit/per #/limit/burst/rate"},
		{"PUT", "tiers/a", `{"requests":5,"per":"5"}`, "#/per"},
		{"PATCH", "tenants/a", `{"limit":{"requests":"many"}}`, "#/limit/requests"},
		{"POST", "tenants/acme/suspend", `{"reason":""}`, "#/reason"},
		{"PUT", "tiers/gold", `{}`, "#/requests"},
		{"PUT", "tiers/go%20ld", `{"requests":1}`, "name"},
		{"PUT", "tiers/gold", `{"requests":1,"per":"400d"}`, "#"},
		{"POST", "keys", `{"name":"","permissions":["a b"]}`, "#/tenant #/name #/permissions/0"},
		{"POST", "keys", `{"name":"x","tenant":"a b","addresses":["192.0.2.1/24"],"for":"1h","expires":"2031-01-01T00:00:00Z"}`, "#/addresses/0 #/expires #/tenant"},
		{"POST", "bypasses", `{"reason":"x"}`, "#/for #/all"},
		{"POST", "bypasses", `{"reason":"x","for":"25h","route":"nope"}`, "#/for #/route"},
	} {
		if got := faults(t, send(t, s, c.method, "/api/v1/"+c.path, asAdmin, c.body)); !sameWords(got, c.want) {
			t.Errorf("%s %s: faults at %s, want %s", c.path, c.body, got, c.want)
		}
	}
	if got := expect(t, send(t, s, "PUT", "/api/v1/tenants/a", asAdmin, `{"limit":{"requests":5,"per":"5"}}`), 422); !strings.Contains(got, "5s") {
		t.Errorf("it does not say what would be right: %s", got)
	}
	for _, body := range []string{"", "{", "[]x", `{"notes":"\ud800"`} {
		expect(t, send(t, s, "PUT", "/api/v1/tenants/a", asAdmin, body), 400)
	}
}

func sameWords(a, b string) bool {
	count := map[string]int{}
	for _, w := range strings.Fields(a) {
		count[w]++
	}
	for _, w := range strings.Fields(b) {
		count[w]--
	}
	for _, n := range count {
		if n != 0 {
			return false
		}
	}
	return true
}

func TestChangesAreRefusedWhileTheDatabaseIsDown(t *testing.T) {
	s, _ := newServer(t, new(bool))
	s.deps.Store.Close()
	w := send(t, s, "PUT", "/api/v1/tenants/acme", asOperator, `{}`)
	if expect(t, w, 503); w.Header().Get("Retry-After") == "" {
		t.Errorf("%v", w.Header())
	}
	if err := api.StoreError("tenant", store.Object{}, "x", store.ErrNoDatabase); !strings.Contains(err.Error(), "store.url") || errors.Is(err, store.ErrNoDatabase) {
		t.Error(err)
	}
}

// A 503 does not always mean that nothing was changed, because a commit can outlast the wait for its result.
func TestAnUnconfirmedChangeSaysSo(t *testing.T) {
	address := pgtest.Database(t)
	s := newFixture(t, openStore(t, address))
	expect(t, send(t, s, "PUT", "/api/v1/tenants/acme", asOperator, `{}`), 201)
	db := must.Get(sql.Open("pgx", address))
	defer db.Close()
	must.Get(db.Exec(`
		SELECT pg_advisory_lock(4711);
		CREATE FUNCTION stall() RETURNS trigger LANGUAGE plpgsql AS
			'BEGIN PERFORM pg_advisory_xact_lock(4711); RETURN NULL; END';
		CREATE CONSTRAINT TRIGGER stall AFTER INSERT ON objects DEFERRABLE INITIALLY DEFERRED
			FOR EACH ROW EXECUTE FUNCTION stall()`))
	got := expect(t, send(t, s, "PUT", "/api/v1/tenants/globex", asOperator, `{}`), 503)
	if !strings.Contains(got, "Check whether it was made") {
		t.Error(got)
	}
}

func TestANodeWithoutADatabaseSaysSoAndHasTheTiersOfItsFile(t *testing.T) {
	s := newFixture(t, must.Get(store.Open(store.Options{})))
	for _, call := range []string{"GET tenants", "GET audit", "PUT tenants/acme", "DELETE tenants/acme", "DELETE keys/k"} {
		method, path, _ := strings.Cut(call, " ")
		if got := expect(t, send(t, s, method, "/api/v1/"+path, asAdmin, `{}`), 503); !strings.Contains(got, "store.url") {
			t.Errorf("%s: %s", call, got)
		}
	}
	if got := expect(t, send(t, s, "GET", "/api/v1/tiers", asViewer, ""), 200); !strings.Contains(got, "premium") {
		t.Error(got)
	}
}

func TestTheQueueOfDomainsIsNotEstimatedForAWrongNumber(t *testing.T) {
	s, _ := newServer(t, new(bool))
	for _, number := range []string{"5k", "-1", "1.5", "1000001", "9223372036854775807"} {
		if got := faults(t, send(t, s, "GET", "/api/v1/domain-queue?add="+number, asViewer, "")); got != "add" {
			t.Errorf("%s: faults at %q", number, got)
		}
	}
	expect(t, send(t, s, "GET", "/api/v1/domain-queue?add=1000000", asViewer, ""), 200)
}
