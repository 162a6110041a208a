package proxy

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sluice/conf"
	"sluice/conf/conftest"
	"sluice/internal/testkit"
	"sluice/waf/openapi"
)

const itemsDocument = `
openapi: 3.1.0
paths:
  /items:
    get:
      parameters: [{name: limit, in: query, schema: {type: integer, maximum: 500}}, {name: X-Tenant-ID, in: header, required: true, schema: {type: string}}]
    post:
      requestBody: {required: true, content: {application/json: {schema: {type: object, required: [name], properties: {name: {type: string, maxLength: 9}}}}}}
  /items/{id}:
    get: {parameters: [{name: id, in: path, required: true, schema: {type: integer}}]}
`

// described starts a gateway whose service has itemsDocument in a file. The service answers with the body that it
// got.
func described(t testing.TB, settings, sections string) *fixture {
	t.Helper()
	file := filepath.Join(t.TempDir(), "api.yaml")
	if err := os.WriteFile(file, []byte(itemsDocument), 0o600); err != nil {
		t.Fatal(err)
	}
	g := newFixture(t, http.HandlerFunc(echoBody), `
tiers: {standard: {requests: 100000}}
limits: {default_tier: standard, anonymous: {requests: 100000}}
routes:
  - {path: /api/*, service: app, auth: none, strip: /api,
     opens: [/api/items, /api/items/*, /api/mcp, /api/private, /api/scarce]}
`+sections)
	g.deps.OpenAPI = openapi.NewLibrary("", nil)
	g.text = strings.Replace(g.text, "app: {", "app: {openapi: {file: "+file+settings+"}, ", 1)
	g.apply(g.text)
	return g
}

// echoBody reads the whole body and answers with it. net/http discards what is left of a body when the response
// begins.
func echoBody(w http.ResponseWriter, r *http.Request) {
	text, err := io.ReadAll(r.Body)
	if err != nil {
		w.WriteHeader(http.StatusInternalServerError)
	}
	_, _ = w.Write(text)
}

func (f *fixture) send(method, path, media, body string) answer {
	f.t.Helper()
	r, err := http.NewRequest(method, f.server.URL+path, strings.NewReader(body))
	if err != nil {
		f.t.Fatal(err)
	}
	if media != "" {
		r.Header.Set("Content-Type", media)
	}
	a, err := http.DefaultClient.Do(r)
	if err != nil {
		f.t.Fatal(err)
	}
	defer a.Body.Close()
	text, err := io.ReadAll(a.Body)
	if err != nil {
		f.t.Fatal(err)
	}
	return answer{a, string(text)}
}

func TestRequestsAreHeldToTheDocument(t *testing.T) {
	g := described(t, ", validate: enforce", "")
	for _, c := range []struct {
		method, path, media, body string
		want                      int
	}{
		{"GET", "/api/items?limit=5", "", "", 200},
		{"GET", "/api/items/", "", "", 200},
		{"GET", "/api/items?limit=501", "", "", 422},
		{"GET", "/api/items/x", "", "", 422},
		{"GET", "/api/other", "", "", 404},
		{"DELETE", "/api/items/1", "", "", 405},
		{"POST", "/api/items", "application/json", `{"name":"a"}`, 200},
		{"POST", "/api/items", "application/json; charset=utf-8", `{"name":"too long for it"}`, 422},
		{"POST", "/api/items", "application/json", `{"name":`, 422},
		{"POST", "/api/items", "text/plain", `name`, 415},
		{"POST", "/api/items", "application/json", "", 422},
		{"OPTIONS", "/api/items", "", "", 405},
		{"OPTIONS", "/api/other", "", "", 200},
	} {
		a := g.send(c.method, c.path, c.media, c.body)
		if c.path == "/api/items" && c.method == "OPTIONS" {
			if a.StatusCode != 200 {
				t.Errorf("OPTIONS gets %d", a.StatusCode)
			}
			continue
		}
		if a.StatusCode != c.want {
			t.Errorf("%s %s %s: %d %s, want %d", c.method, c.path, c.body, a.StatusCode, a.body, c.want)
		}
		if c.want == 200 && a.body != c.body {
			t.Errorf("the service got %q of %q", a.body, c.body)
		}
	}
	a := g.send("POST", "/api/items", "application/json", `{"name":"too long for it"}`)
	a.problem(t)
	var p struct {
		Errors []struct {
			Detail, Msg, Type, Pointer string
			Loc                        []any
		}
	}
	if err := json.Unmarshal([]byte(a.body), &p); err != nil || len(p.Errors) != 1 {
		t.Fatalf("%v in %s", err, a.body)
	}
	if e := p.Errors[0]; e.Pointer != "#/name" || e.Type != "maxLength" || e.Msg == "" || e.Msg != e.Detail || len(e.Loc) != 2 || e.Loc[0] != "body" || e.Loc[1] != "name" {
		t.Errorf("%+v", e)
	}
	if strings.Contains(a.body, "too long for it") {
		t.Error("the answer quotes the value")
	}
	if a := g.send("DELETE", "/api/items/1", "", ""); a.Header.Get("Allow") != "GET" {
		t.Errorf("Allow: %q", a.Header.Get("Allow"))
	}
}

// The form is that of HTTPValidationError in the documents of FastAPI.
func TestErrorsCanHaveTheFormOfFastAPI(t *testing.T) {
	g := described(t, ", validate: enforce, errors: fastapi", "")
	a := g.send("POST", "/api/items", "application/json", `{"name":"too long for it"}`)
	var got struct {
		Detail []struct {
			Loc       []string
			Msg, Type string
		}
	}
	if err := json.Unmarshal([]byte(a.body), &got); err != nil || len(got.Detail) != 1 {
		t.Fatalf("%v in %s", err, a.body)
	}
	if e := got.Detail[0]; strings.Join(e.Loc, ".") != "body.name" || e.Msg == "" || e.Type != "maxLength" {
		t.Errorf("the error is %+v", e)
	}
	if media := a.Header.Get("Content-Type"); a.StatusCode != 422 || media != "application/json" {
		t.Errorf("status %d with %s, want 422 with application/json", a.StatusCode, media)
	}
	g.send("POST", "/api/items", "text/plain", "name").problem(t) // detail is a text in its other errors
}

func TestWhatIsFoundIsReportedAndCounted(t *testing.T) {
	g := described(t, "", "")   // report is the default
	const value = "50123456789" // too long to occur in a timestamp or a request id
	if a := g.send("GET", "/api/items?limit="+value, "", ""); a.StatusCode != 200 {
		t.Errorf("status %d in report", a.StatusCode)
	}
	if a := g.send("GET", "/api/other", "", ""); a.StatusCode != 200 {
		t.Errorf("status %d in report", a.StatusCode)
	}
	g.awaitVerdicts()
	events := g.events.text()
	if !strings.Contains(events, `"kind":"validation","action":"report","rule":"maximum","target":"query limit"`) || strings.Contains(events, value) {
		t.Errorf("events %s", events)
	}
	var b strings.Builder
	if _, err := g.deps.Metrics.WriteTo(&b); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		`sluice_operation_requests_total{service="app",operation="GET /items",class="2xx"} 1`,
		`sluice_validation_requests_total{service="app",operation="GET /items",action="report"} 1`,
		`sluice_validation_requests_total{service="app",operation="none",action="report"} 1`,
	} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("no %s", want)
		}
	}
	if strings.Contains(b.String(), "/api/other") {
		t.Error("a path that a client chose is in the metrics")
	}
	g.stopLog()
	log, err := os.ReadFile(g.logFile)
	if err != nil || !strings.Contains(string(log), `"operation":"GET /items"`) {
		t.Errorf("%v, log %s", err, log)
	}
	g.deps.OpenAPI.Collect(func(name string, value float64, _ ...string) {
		if name == "sluice_openapi_operations" && value != 3 || name == "sluice_openapi_failing" && value != 0 {
			t.Errorf("%s is %v", name, value)
		}
	})
}

func TestUndocumentedPathsPassWhereTheyMay(t *testing.T) {
	g := described(t, ", validate: enforce, undocumented: pass", "")
	if a := g.send("GET", "/api/docs", "", ""); a.StatusCode != 200 {
		t.Errorf("status %d", a.StatusCode)
	}
	if a := g.send("GET", "/api/items/x", "", ""); a.StatusCode != 422 {
		t.Errorf("status %d", a.StatusCode)
	}
}

func TestPathParametersSkipNoValidation(t *testing.T) {
	for undocumented, valid := range map[string]int{"pass": 200, "refuse": 404} {
		g := described(t, ", validate: enforce, undocumented: "+undocumented, "")
		for _, path := range []string{"/api/items;x", "/api/items%3Bx", "/api/;x/items", "/api/items%09", "/api/api;x/items"} {
			if a := g.send("POST", path, "application/json", `{"name":[]}`); a.StatusCode == 200 {
				t.Errorf("%s: an invalid body reaches the service at %s", undocumented, path)
			}
		}
		if a := g.send("POST", "/api/items;jsessionid=1", "application/json", `{"name":"a"}`); a.StatusCode != valid {
			t.Errorf("%s: a valid body gets %d, want %d", undocumented, a.StatusCode, valid)
		}
		if a := g.get("/api/items;x?limit=501", "Connection: Upgrade", "Upgrade: websocket"); a.StatusCode != 422 {
			t.Errorf("%s: an invalid query that asks for a WebSocket gets %d, want 422", undocumented, a.StatusCode)
		}
	}
}

// A body that is too large to be held in memory cannot be validated. With enforce, it passes only on a route that is
// meant for such bodies.
func TestALargeBodyIsNotHeldToADocument(t *testing.T) {
	large := `{"name":"a","x":"` + strings.Repeat("x", 2<<10) + `"}`
	const more = `  - {path: /large/*, service: app, auth: none, strip: /large, max_body: 1MiB}
waf: {limits: {body: 1KiB}}
`
	for _, c := range []struct {
		validate, path, media string
		want                  int
	}{
		{"enforce", "/api/items", "application/json", 413},
		{"enforce", "/api/items", "application/merge-patch+json", 413},
		{"enforce", "/large/items", "application/json", 200},
		{"report", "/api/items", "application/json", 200},
		{"'off'", "/api/items", "application/json", 200},
	} {
		g := described(t, ", validate: "+c.validate, more)
		a := g.send("POST", c.path, c.media, large)
		if a.StatusCode != c.want || c.want == 200 && a.body != large {
			t.Errorf("%+v: %d, %d of %d bytes", c, a.StatusCode, len(a.body), len(large))
		}
		told := strings.Contains(g.events.text(), `"action":"report","rule":"too_large"`)
		if told != (c.want == 200 && c.validate != "'off'") {
			t.Errorf("%+v: events %s", c, g.events.text())
		}
	}
}

// If the service publishes its document, the gateway finds it without configuration.
func TestTheServicesOwnDocumentIsUsed(t *testing.T) {
	up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/openapi.json" {
			_, _ = w.Write([]byte(`{"openapi":"3.1.0","paths":{"/a":{"get":{}}}}`))
		}
	}))
	g := newFixtureWithout(t, up, `
limits: {anonymous: {requests: 1000}}
routes:
  - {path: /*, service: app, auth: none}
`)
	g.deps.OpenAPI = openapi.NewLibrary(t.TempDir(), nil)
	g.apply(strings.Replace(g.text, "app: {", "app: {openapi: {url: auto, validate: enforce}, ", 1))
	if a := g.send("GET", "/b", "", ""); a.StatusCode != 200 {
		t.Errorf("without a document %d", a.StatusCode)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() { _ = g.deps.OpenAPI.Run(ctx); close(ended) }()
	testkit.Await(t, "the service's document is used", func() bool { return g.send("GET", "/b", "", "").StatusCode == 404 })
	if a := g.send("GET", "/a", "", ""); a.StatusCode != 200 {
		t.Errorf("status %d", a.StatusCode)
	}
	cancel()
	<-ended
}

func TestARouteSaysWhatItAccepts(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(echoBody), `
limits: {anonymous: {requests: 100000}}
accept: {url: 60B}
routes:
  - {path: /*, service: app, auth: none}
  - {path: /api/*, service: app, auth: none, accept: {content_types: [application/json, image/*], url: 100B, header: 400B, arguments: 3, depth: 3}}
  - {path: /free/*, service: app, auth: none, accept: {encoding: any}}
`)
	long := strings.Repeat("x", 60)
	deep := strings.Repeat("[", 4) + strings.Repeat("]", 4)
	for _, c := range []struct {
		method, path, media, body string
		want                      int
	}{
		{"GET", "/x", "", "", 200},
		{"GET", "/x?" + long, "", "", 414},
		{"GET", "/api/x?" + long, "", "", 200},
		{"GET", "/api/x?" + long + long, "", "", 414},
		{"GET", "/free/x?" + long + long, "", "", 200},
		{"GET", "/api/x?a&b&c", "", "", 200},
		{"GET", "/api/x?a&b&c&d", "", "", 400},
		{"GET", "/api/x?a=%C3%A9%0A", "", "", 200},
		{"GET", "/api/x?a=%E9", "", "", 400},
		{"GET", "/api/x?a=%00", "", "", 400},
		{"GET", "/api/x?a=%zz", "", "", 400},
		{"GET", "/free/x?a=%E9%00%zz", "", "", 200},
		{"POST", "/api/x", "application/json", `[[["[[[[\"[["]]]`, 200},
		{"POST", "/api/x", "Application/JSON;charset=utf-8", deep, 400},
		{"POST", "/api/x", "application/json", "\"\xff\"", 400},
		{"POST", "/free/x", "application/json", "\"\xff\"" + deep, 200},
		{"POST", "/api/x", "image/png", "\xff", 200},
		{"POST", "/api/x", "text/xml", "<a/>", 415},
		{"POST", "/api/x", "", "<a/>", 415},
		{"POST", "/api/x", "", "", 200},
	} {
		a := g.send(c.method, c.path, c.media, c.body)
		if a.StatusCode != c.want || c.want == 200 && a.body != c.body {
			t.Errorf("%s %s %s %q: %d %s, want %d", c.method, c.path, c.media, c.body, a.StatusCode, a.body, c.want)
		}
	}
	r, _ := http.NewRequest("GET", g.server.URL+"/api/x", nil)
	r.Header.Set("X-Long", strings.Repeat("x", 400))
	a, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Body.Close()
	if a.StatusCode != 431 {
		t.Errorf("a long header: %d", a.StatusCode)
	}
	// Two types count as none, because the gateway and the service could each read another one.
	r, _ = http.NewRequest("POST", g.server.URL+"/api/x", strings.NewReader("{}"))
	r.Header["Content-Type"] = []string{"application/json", "text/xml"}
	if a, err = http.DefaultClient.Do(r); err != nil {
		t.Fatal(err)
	}
	defer a.Body.Close()
	if a.StatusCode != 415 {
		t.Errorf("two types: %d", a.StatusCode)
	}
}

// BenchmarkValidate measures the whole pipeline with and without a document, in one run.
func BenchmarkValidate(b *testing.B) {
	for _, mode := range []string{"off", "enforce"} {
		g := described(b, ", validate: '"+mode+"'", "")
		handler := g.listenerHandler(":0")
		b.Run("body/"+mode, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				r := httptest.NewRequest("POST", "/api/items", strings.NewReader(`{"name":"a lamp"}`))
				r.Header.Set("Content-Type", "application/json")
				w := httptest.NewRecorder()
				handler.ServeHTTP(w, r)
				if w.Code != 200 {
					b.Fatal(w.Code, w.Body)
				}
			}
		})
	}
}

// An oddity in a document is a warning, and the configuration is still applied.
func TestOddPartsOfADocumentAreWarnings(t *testing.T) {
	g := described(t, ", validate: enforce", "")
	file := filepath.Join(t.TempDir(), "odd.yaml")
	const odd = "openapi: 3.0.3\npaths: {/x: {get: {parameters: [{name: a, in: query, schema: {$ref: 'other.yaml#/A'}}]}}}"
	if err := os.WriteFile(file, []byte(odd), 0o600); err != nil {
		t.Fatal(err)
	}
	doc := conftest.Document(t, regexp.MustCompile(`file: [^,]+`).ReplaceAllString(g.text, "file: "+file))
	revision, problems := g.Compile(doc)
	if revision == nil || len(problems) != 1 || problems[0].Severity != conf.SeverityWarning ||
		!strings.Contains(problems[0].Message, "#/paths/~1x/get/parameters/0/schema") {
		t.Errorf("%v, %v", revision, problems)
	}
}

func TestTheAccessLogNamesTheInvalidField(t *testing.T) {
	g := described(t, ", validate: enforce", "")
	g.send("POST", "/api/items", "application/json", `{"name":"much too secret"}`)
	got, _ := g.lines()[0]["error"].(string)
	if !strings.HasPrefix(got, "body #/name must have") || strings.Contains(got, "secret") {
		t.Errorf("the error is %q, want the field without its value", got)
	}
}
