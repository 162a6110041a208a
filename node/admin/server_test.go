package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/testkit/long"
	"sluice/internal/testkit/race"
	"sluice/node/admin/api"
	"sluice/node/admin/clusterapi"
	"sluice/node/admin/configapi"
	"sluice/node/admin/usageapi"
	"sluice/telemetry"
	"sluice/tenant/account"
	"sluice/tenant/plan"
	"sluice/tenant/store"
)

const token = "0123456789abcdef0123456789"

type textWriter string

func (t textWriter) WriteTo(w io.Writer) (int64, error) {
	n, err := io.WriteString(w, string(t))
	return int64(n), err
}

// waitingDomains admits every domain, and none of them gets its record.
type waitingDomains struct{}

func (waitingDomains) Admit(store.Domain) error { return nil }

func (waitingDomains) Status(store.Domain) string { return "waiting_for_dns" }

func (waitingDomains) Owns(string) bool { return false }

func (waitingDomains) Recheck(context.Context, string) error { return nil }

func (waitingDomains) Queue(int) store.DomainQueue {
	return store.DomainQueue{Domains: map[string]int{}}
}

func (waitingDomains) Prove(context.Context, store.DomainClaim) error { return nil }

func (waitingDomains) ReportClaim(_ context.Context, c store.DomainClaim) store.DomainReport {
	return store.DomainReport{
		Domain: store.Domain{Name: c.Name, Tenant: c.Tenant}, Status: store.DomainWaiting, ClaimExpires: c.Expires,
		Records: []store.DNSRecord{{Name: c.Name, Type: "TXT", Value: c.Token}},
	}
}

func (w waitingDomains) Reports(_ context.Context, domains []store.Domain) []store.DomainReport {
	reports := []store.DomainReport{}
	for _, d := range domains {
		reports = append(reports, store.DomainReport{Domain: d, Status: w.Status(d), Records: []store.DNSRecord{}})
	}
	return reports
}

// journal is the audit log of a test.
type journal struct {
	sync.Mutex
	entries []store.Entry
}

func (j *journal) Record(_ context.Context, e store.Entry) {
	j.Lock()
	defer j.Unlock()
	j.entries = append(j.entries, e)
}

func (j *journal) last(t *testing.T) store.Entry {
	t.Helper()
	j.Lock()
	defer j.Unlock()
	if len(j.entries) == 0 {
		t.Fatal("the audit log is empty")
	}
	return j.entries[len(j.entries)-1]
}

// fakeOperators are operators whose tokens name their role.
type fakeOperators struct{}

func (fakeOperators) Operator(_ context.Context, token string) (api.Operator, error) {
	if token == "stale" {
		return api.Operator{}, fmt.Errorf("test: %w", ErrStaleToken)
	}
	if token == "early" {
		return api.Operator{}, fmt.Errorf("test: %w", ErrNoKeys)
	}
	role, ok := strings.CutPrefix(token, "oidc-")
	if !ok {
		return api.Operator{}, errors.New("no such token")
	}
	return api.Operator{Name: "the " + role, Role: api.ParseRole(role), Method: api.MethodOIDC}, nil
}

type oneNode struct{}

func (oneNode) Status() (clusterapi.Status, error) {
	return clusterapi.Status{
		Node: "gw-1", Address: "127.0.0.1:1", Members: []clusterapi.Member{}, Peers: []clusterapi.Peer{},
		Gossip: clusterapi.GossipTraffic{BytesIn: 1, BytesOut: 2, LagMS: 0.5},
		Limits: clusterapi.LimitsStatus{Authority: "home", Term: 1, Epoch: 1, Ready: true},
	}, nil
}

func (oneNode) Usage(_ context.Context, _, tier string) []usageapi.Usage {
	return []usageapi.Usage{{
		Policy: "tenant", Tier: tier, Scope: usageapi.ScopeCluster, Limit: 10, Used: 3, Remaining: 7, Window: conf.Duration(time.Hour), Reset: time.Now().UTC(),
		Nodes: []usageapi.NodeUsage{{Node: "gw-1", Used: 3, Held: 2}},
		Plan:  &plan.Limit{Name: "tenant", OfTier: new(conf.TierLimit)},
	}}
}

func (oneNode) Credits(_ context.Context, _ string, credits []store.Credit) account.Uses {
	uses := account.Uses{}
	for _, c := range credits {
		uses[c.ID] = account.Use{Left: c.Amount, Exact: true, Limit: c.Limit}
	}
	return uses
}

func (oneNode) Period(_, _ string, t time.Time) (begins, ends time.Time) {
	return conf.MonthFrom(17, t, time.UTC)
}

func (oneNode) Quota(_ context.Context, tenant, _, route string) (clusterapi.QuotaStatus, error) {
	if route == "gone" {
		return clusterapi.QuotaStatus{}, errors.New("there is no route gone")
	}
	return clusterapi.QuotaStatus{
		Tenant: tenant, Name: "tenant", Known: true, Authority: "home", Owner: "gw-1", Limit: 10, Used: 3, Leased: 2, Free: 5,
		Nodes: []clusterapi.Allocation{{Node: "gw-1", Incarnation: "0a", Leased: 2, Used: 3}},
	}, nil
}

func (oneNode) Keys(_ context.Context, change clusterapi.KeyChange) ([]clusterapi.GossipKeys, error) {
	if change.Fingerprint == "gone" {
		return nil, errors.New("no member has it")
	}
	return []clusterapi.GossipKeys{{Name: "gw-1", Primary: "ab", Keys: []string{"ab"}}}, nil
}

func ask(t testing.TB, s *fixture, method, path, authorization string) *httptest.ResponseRecorder {
	t.Helper()
	return send(t, s, method, path, authorization, "")
}

func send(t testing.TB, s *fixture, method, path, authorization, body string) *httptest.ResponseRecorder {
	t.Helper()
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	if authorization != "" {
		r.Header.Set("Authorization", authorization)
	}
	return do(t, s, r)
}

// Invariant 1.
func TestInternalsNeedAnOperator(t *testing.T) {
	s, _ := newServer(t, new(bool))
	for _, c := range []struct{ method, path string }{
		{"GET", "/api/v1/status"}, {"GET", "/api/v1/config"}, {"POST", "/api/v1/config:reload"},
		{"GET", "/debug/pprof/"}, {"GET", "/debug/pprof/cmdline"},
	} {
		for _, wrong := range []string{"", "Bearer", "Bearer ", "Bearer wrong", "Basic " + token, token, "Bearer " + token + "x", "Bearer " + token[1:]} {
			s.throttle = newLoginThrottle(time.Now)
			w := ask(t, s, c.method, c.path, wrong)
			if w.Code != http.StatusUnauthorized || w.Header().Get("WWW-Authenticate") == "" || w.Header().Get("Content-Type") != "application/problem+json" {
				t.Errorf("%s with %q: %d %v", c.path, wrong, w.Code, w.Header())
			}
		}
	}
	if w := ask(t, s, "GET", "/api/v1/status", "bearer "+token); w.Code != 200 || !strings.Contains(w.Body.String(), "gw-1") {
		t.Errorf("with the token: %d %s", w.Code, w.Body)
	}
	if w := ask(t, s, "GET", "/api/v1/config", "Bearer "+token); w.Body.String() != "node: {name: gw-1}\n" {
		t.Errorf("configuration: %d %s", w.Code, w.Body)
	}
}

func TestHealthAndMetricsNeedNoToken(t *testing.T) {
	s, health := newServer(t, new(bool))
	if w := ask(t, s, "GET", "/metrics", ""); w.Code != 200 || w.Body.String() != "sluice_x 1\n" || w.Header().Get("Content-Type") != telemetry.MetricsContentType {
		t.Errorf("metrics: %d %v %s", w.Code, w.Header(), w.Body)
	}
	health.Set("keys", errors.New("none yet"))
	if w := ask(t, s, "GET", "/healthz", ""); w.Code != 200 {
		t.Errorf("alive but not ready: %d", w.Code)
	}
	if w := ask(t, s, "GET", "/readyz", ""); w.Code != 503 || !strings.Contains(w.Body.String(), "none yet") {
		t.Errorf("not ready: %d %s", w.Code, w.Body)
	}
	for excluded, want := range map[string]int{"draining": 503, "keys": 200, "draining&exclude=keys": 200} {
		if w := ask(t, s, "GET", "/readyz?exclude="+excluded, ""); w.Code != want {
			t.Errorf("without %s: %d, want %d", excluded, w.Code, want)
		}
	}
	health.Set("keys", nil)
	if w := ask(t, s, "GET", "/readyz", ""); w.Code != 200 {
		t.Errorf("ready: %d", w.Code)
	}
}

func TestReloadReportsItsResult(t *testing.T) {
	var refused bool
	s, _ := newServer(t, &refused)
	w := ask(t, s, "POST", "/api/v1/config:reload", "Bearer "+token)
	var got configapi.Reloaded
	if err := json.Unmarshal(w.Body.Bytes(), &got); err != nil || w.Code != 200 || !got.Changed || got.Hash != "new" {
		t.Errorf("%d %v %s", w.Code, err, w.Body)
	}
	refused = true
	w = ask(t, s, "POST", "/api/v1/config:reload", "Bearer "+token)
	got = configapi.Reloaded{}
	if err := json.Unmarshal(w.Body.Bytes(), &got); err != nil || w.Code != http.StatusUnprocessableEntity || got.Hash != "old" ||
		len(got.Problems) != 1 || got.Problems[0].Error() != "f:3:5: wrong" {
		t.Errorf("refused: %d %v %s", w.Code, err, w.Body)
	}
	w = httptest.NewRecorder()
	if s.ServeHTTP(w, httptest.NewRequest("GET", "/api/v1/config:reload", nil)); w.Code == 200 {
		t.Error("a GET reloads")
	}
}

// Invariant 1.
func TestRolesLimitOperators(t *testing.T) {
	s, _ := newServer(t, new(bool))
	s.EndStreams() // otherwise streams would never end
	for pattern, needed := range s.routes {
		method, path, _ := strings.Cut(pattern, " ")
		if strings.HasPrefix(path, "/debug/pprof/profile") || strings.HasPrefix(path, "/debug/pprof/trace") {
			continue // they take too long
		}
		path = strings.NewReplacer("{", "", "}", "").Replace(path)
		for role := api.RoleNone; role <= api.RoleAdmin; role++ {
			w := ask(t, s, method, path, "Bearer oidc-"+role.String())
			if forbidden := w.Code == http.StatusForbidden; forbidden != (role < needed) {
				t.Errorf("%s as %s: %d %s", pattern, role, w.Code, w.Body)
			}
		}
	}
}

// Invariant 3.
func TestFailedLoginsFromAnAddressAreThrottled(t *testing.T) {
	now := time.Now()
	s, _ := newServer(t, new(bool))
	s.throttle = newLoginThrottle(func() time.Time { return now })
	get := func(address, authorization string) int {
		r := httptest.NewRequest("GET", "/api/v1/status", nil)
		r.RemoteAddr = address
		r.Header.Set("Authorization", authorization)
		return do(t, s, r).Code
	}
	for i := range loginBurst {
		get("192.0.2.1:1", "")              // has no token
		get("192.0.2.1:1", "Bearer stale")  // was valid before
		get("192.0.2.1:1", "Bearer "+token) // is valid
		if code := get("192.0.2.1:1", "Bearer wrong"); code != 401 {
			t.Fatalf("guess %d: %d", i, code)
		}
	}
	for _, c := range []struct {
		address, token string
		want           int
	}{
		{"192.0.2.1:2", "wrong", 429}, {"192.0.2.1:1", token, 429}, {"192.0.2.2:1", token, 200}, {"[::ffff:192.0.2.1]:1", token, 429},
	} {
		if code := get(c.address, "Bearer "+c.token); code != c.want {
			t.Errorf("%s with %s: %d, want %d", c.address, c.token, code, c.want)
		}
	}
	now = now.Add(loginRefill)
	if code := get("192.0.2.1:1", "Bearer wrong"); code != 401 {
		t.Errorf("after %v: %d", loginRefill, code)
	}
	if code := get("192.0.2.1:1", "Bearer "+token); code != 429 {
		t.Errorf("and then: %d", code)
	}
	for i := range loginBurst {
		get(fmt.Sprintf("[2001:db8::%x]:1", i), "Bearer wrong")
	}
	if code := get("[2001:db8::ffff]:1", "Bearer "+token); code != 429 {
		t.Errorf("the same /64: %d", code)
	}
}

func TestTheLoginThrottleForgetsAddressesWhenThereAreMany(t *testing.T) {
	long.Test(t)
	race.Skip(t)
	now := time.Now()
	g := newLoginThrottle(func() time.Time { return now })
	stubborn := netip.MustParseAddr("192.0.2.1")
	for range loginBurst {
		g.failed(stubborn)
	}
	for i := range 3 * maxThrottled {
		g.failed(netip.AddrFrom4([4]byte{10, byte(i >> 16), byte(i >> 8), byte(i)}))
	}
	if len(g.full) > maxThrottled {
		t.Errorf("%d are remembered, want %d", len(g.full), maxThrottled)
	}
	if g.wait(stubborn) == 0 {
		t.Error("the one with the longest wait was forgotten first")
	}
}

// Invariant 4.
func TestEveryMutatingCallIsAudited(t *testing.T) {
	refused := false
	s, _ := newServer(t, &refused)
	j := s.deps.Audit.(*journal)
	r := httptest.NewRequest("POST", "/api/v1/config:reload", nil)
	r.RemoteAddr = "192.0.2.7:99"
	r.Header.Set("Authorization", "Bearer oidc-operator")
	r.Header.Set("X-Request-ID", "0123456789abcdef")
	w := do(t, s, r)
	e := j.last(t)
	if e.Operator != "the operator" || e.Role != "operator" || e.Method != api.MethodOIDC || e.Address != "192.0.2.7" ||
		e.Action != "POST /api/v1/config:reload" || e.Kind != "config" || e.ID != "new" || e.Status != 200 || !strings.Contains(string(e.After), `"changed":true`) {
		t.Errorf("%+v", e)
	}
	if e.RequestID != "0123456789abcdef" || w.Header().Get("X-Request-ID") != e.RequestID {
		t.Errorf("request id %q in the audit, %q in the response", e.RequestID, w.Header().Get("X-Request-ID"))
	}
	ask(t, s, "POST", "/api/v1/config:reload", "Bearer oidc-viewer")
	if e := j.last(t); e.Status != 403 || e.Operator != "the viewer" {
		t.Errorf("refused: %+v", e)
	}
	n := len(j.entries)
	ask(t, s, "POST", "/api/v1/config:reload", "Bearer wrong")
	ask(t, s, "GET", "/api/v1/config", "Bearer oidc-viewer")
	if len(j.entries) != n {
		t.Errorf("%d entries for an unknown caller and for a GET", len(j.entries)-n)
	}
	send(t, s, "POST", "/api/v1/cluster/keys:install", "Bearer "+token, `{"secret":"canary-secret"}`)
	for _, e := range j.entries {
		if text := fmt.Sprintf("%+v %s %s", e, e.Before, e.After); strings.Contains(text, "canary") {
			t.Errorf("a secret is in the audit: %s", text)
		}
	}
}

// Invariant 2.
func TestBodiesAreCheckedAgainstTheDocument(t *testing.T) {
	s, _ := newServer(t, new(bool))
	for _, c := range []struct {
		path, body string
		status     int
		want       string
	}{
		{"use", `{"fingerprint":"ab"}`, 200, `"gw-1"`},
		{"use", `{"fingerprint":"gone"}`, 409, `no member has it`},
		{"use", `{`, 400, `/bad-request`},
		{"use", ``, 400, `/bad-request`},
		{"use", `{} {}`, 400, `/bad-request`},
		{"use", `{}`, 422, `{"detail":"Is missing.","pointer":"#/fingerprint"}`},
		{"use", `{"fingerprint":""}`, 422, `"pointer":"#/fingerprint"`},
		{"use", `{"fingerprint":7}`, 422, `"pointer":"#/fingerprint"`},
		{"use", `[]`, 422, `"pointer":"#"`},
		{"use", `{"fingerprint":"ab","a/b~c":1}`, 422, `"pointer":"#/a~1b~0c"`},
		{"install", `{"fingerprint":"ab"}`, 422, `"pointer":"#/secret"`},
		{"install", `{"secret":"` + strings.Repeat("x", api.MaxBody) + `"}`, 413, `/body-too-large`},
	} {
		w := send(t, s, "POST", "/api/v1/cluster/keys:"+c.path, "Bearer "+token, c.body)
		if w.Code != c.status || !strings.Contains(strings.ReplaceAll(w.Body.String(), `\u0026`, "&"), c.want) {
			t.Errorf("%s with %.60s: %d, want %d with %s\n%.400s", c.path, c.body, w.Code, c.status, c.want, w.Body)
		}
	}
	if w := ask(t, s, "POST", "/api/v1/cluster/keys:remove", "Bearer "+token); w.Code != 400 {
		t.Errorf("no body: %d", w.Code)
	}
	for path, code := range map[string]int{"/api/v1/cluster/quotas/a%2Fb": 200, "/api/v1/cluster/quotas/a?route=gone": 409} {
		if w := ask(t, s, "GET", path, "Bearer oidc-viewer"); w.Code != code {
			t.Errorf("%s: %d %s", path, w.Code, w.Body)
		}
	}
	if w := ask(t, s, "GET", "/api/v1/cluster/keys", "Bearer oidc-viewer"); w.Code != 200 {
		t.Errorf("keys: %d", w.Code)
	}
}

func TestTheReferenceIsPublicAndHasNoScript(t *testing.T) {
	s, _ := newServer(t, new(bool))
	w := ask(t, s, "GET", "/api/v1/reference", "")
	page := w.Body.String()
	for _, part := range []string{"/api/v1/config:reload", "operator", `href="reference.css"`, "GET"} {
		if !strings.Contains(page, part) {
			t.Errorf("the page lacks %s", part)
		}
	}
	csp := w.Header().Get("Content-Security-Policy")
	if strings.Contains(page, "<script") || strings.Contains(page, "style=") || !strings.Contains(csp, "default-src 'none'") || strings.Contains(csp, "unsafe") {
		t.Errorf("policy %q", csp)
	}
	if w := ask(t, s, "GET", "/api/v1/reference.css", ""); w.Code != 200 {
		t.Errorf("style sheet: %d", w.Code)
	}
	if w := ask(t, s, "GET", "/api/v1/openapi.json", ""); w.Code != 200 || !strings.Contains(w.Body.String(), `"openapi":"3.1`) {
		t.Errorf("document: %d", w.Code)
	}
}

// Invariant 2.
func TestUnknownPathsAreProblems(t *testing.T) {
	s, _ := newServer(t, new(bool))
	w := httptest.NewRecorder()
	s.ServeHTTP(w, httptest.NewRequest("GET", "/nowhere", nil))
	if w.Code != 404 || w.Header().Get("Content-Type") != "application/problem+json" || !strings.Contains(w.Body.String(), "/not-found") {
		t.Errorf("%d %v %s", w.Code, w.Header(), w.Body)
	}
	if !strings.Contains(w.Header().Get("Content-Security-Policy"), "default-src 'none'") || w.Header().Get("X-Content-Type-Options") != "nosniff" {
		t.Errorf("headers %v", w.Header())
	}
	w = httptest.NewRecorder()
	s.ServeHTTP(w, httptest.NewRequest("POST", "/api/v1/tenants/acme", nil))
	if w.Code != 405 || w.Header().Get("Allow") != "GET, PUT, DELETE, PATCH" || !strings.Contains(w.Body.String(), "/method-not-allowed") {
		t.Errorf("%d %v %s", w.Code, w.Header(), w.Body)
	}
}

func TestAReplacedProcessReloadsNothing(t *testing.T) {
	s, _ := newServer(t, new(bool))
	s.config.Reload = func(context.Context) (configapi.Reloaded, bool) { return configapi.Reloaded{Replaced: true}, false }
	w := send(t, s, "POST", "/api/v1/config:reload", asOperator, "")
	if expect(t, w, 503); w.Header().Get("Retry-After") == "" {
		t.Error("no Retry-After")
	}
}
