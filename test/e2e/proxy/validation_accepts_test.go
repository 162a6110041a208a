package proxy

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"mime/multipart"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"sluice/internal/testkit"
)

const describedConfig = `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}", encoded_slash: keep}]
admin: {address: "{{.Admin}}"}
waf: {mode: "off"}
limits: {anonymous: {requests: 1000000}}
services: {api: {upstreams: ["{{.Upstream}}"], openapi: {url: auto, validate: enforce}}}
routes: [{path: /*, service: api, auth: none}]
logs: {access: {file: "{{.Dir}}/access.log"}}
`

// mark is part of many values. No answer may contain it.
const mark = "k7Q"

// words are values that clients send where a number, date, word or list is expected.
var words = []string{
	"", "0", "1", "2", "5", "11", "-1", "+3", "1.5", "1.0", ".5", "5.", "1e2", " 7 ", "007", "nan", "true", "on", "False",
	"abc", "red", "José", "a b", mark, "12345" + mark, "2020-01-01", "2020-01-01T10:00:00Z", "P3D",
	"12d3e456-e89b-12d3-a456-426614174000",
	"null", "1,2", "a/b", "[1]", `{"x":1}`,
}

// generator generates requests. The same seed gives the same ones.
type generator struct{ *rand.Rand }

func (g generator) word() string { return words[g.IntN(len(words))] }

func (g generator) one(of ...any) any { return of[g.IntN(len(of))] }

// any returns a value of any type.
func (g generator) any() any {
	some := map[string]any{"x": g.word()}
	return g.one(g.word(), g.word(), g.word(), 0, 1, 5, 0.5, 1.0, true, nil, []any{}, []any{1, g.word()}, some)
}

func (g generator) point() any {
	return g.one(map[string]any{"x": g.one(1, "2", .5, ".5")}, map[string]any{"x": 1, "y": g.any()}, g.any())
}

// item returns an item that is valid, or nearly so.
func (g generator) item() any {
	item := map[string]any{
		"name": g.one("a", "chair", 5, "José"), "price": g.one(1, .5, "1.5", ".5"), "must": g.one(1, nil, "5"),
	}
	right := map[string][]any{
		"count": {1, "5", 10}, "step": {.1, .3, "0.2"}, "new": {"on", 1, false}, "colour": {"red"}, "level": {1, "2"},
		"tags": {[]any{"a", "a"}, []any{5}}, "when": {"2020-01-01 10:00", 1577872800}, "lasts": {"P3D", 60, "10:00:00"},
		"id": {"12d3e456e89b12d3a456426614174000"}, "cost": {"1.10", 5}, "where": {nil, map[string]any{"x": 1}},
		"either": {1, "a", nil}, "extra": {map[string]any{"a": "5"}}, "pair": {[]any{"1", 2}}, "anything": {nil, 1},
	}
	for name, values := range right {
		if g.IntN(3) == 0 {
			item[name] = g.one(values...)
		}
		if g.IntN(40) == 0 {
			item[name] = g.any()
		}
	}
	return item
}

// testRequest is a generated request.
type testRequest struct {
	method, target, media string
	body                  []byte
	header                http.Header
}

func (r *testRequest) String() string {
	return fmt.Sprintf("%s %s %v %s %.300q", r.method, r.target, r.header, r.media, r.body)
}

func (g generator) request() *testRequest {
	a := &testRequest{method: http.MethodGet, header: http.Header{}}
	switch g.IntN(8) {
	case 0:
		query := url.Values{"i": {"1"}}
		for range g.IntN(4) {
			names := []string{"i", "f", "b", "s", "c", "level", "numbers", "day", "few", "a-b", "unknown"}
			query.Add(names[g.IntN(len(names))], g.word())
		}
		a.target = "/query?" + query.Encode()
	case 1:
		a.target = "/headers"
		for _, name := range []string{"X-Number", "X-List", "X-List", "X-Short", "Cookie"} {
			if value := strings.TrimSpace(g.word()); g.IntN(3) == 0 && !strings.Contains(value, "é") {
				a.header.Add(name, map[bool]string{true: "session="}[name == "Cookie"]+value)
			}
		}
	case 2:
		parts := "/items/" + url.PathEscape(g.word()) + "/parts/"
		bases := []string{"/files/a/", "/files/", "/items/1/parts/", parts, "/float/"}
		a.target = bases[g.IntN(len(bases))] + url.PathEscape(g.word())
	case 3, 4:
		a.method, a.target = http.MethodPost, "/item"
		a.json(g, g.item())
	case 5:
		a.method = http.MethodPost
		nodes := map[string]any{"name": "a", "children": []any{map[string]any{"name": g.any()}}}
		targets := []string{"/node", "/two", "/optional", "/text"}
		i := g.IntN(len(targets))
		a.target = targets[i]
		a.json(g, []any{nodes, map[string]any{"a": g.point(), "b": g.point(), "n": g.any()}, g.point(), g.any()}[i])
	default:
		a.method = http.MethodPost
		a.target = []string{"/form", "/loose", "/upload"}[g.IntN(3)]
		a.form(g)
	}
	return a
}

func (r *testRequest) json(g generator, value any) {
	r.body, _ = json.Marshal(value) // plain values can always be encoded
	if g.IntN(30) == 0 {
		r.body = append([]byte("\ufeff"), r.body...)
	}
	const usual = "application/json"
	types := []string{usual, usual, usual + "; charset=utf-8", "application/vnd.api+json", "text/plain"}
	r.media = types[g.IntN(len(types))]
}

func (r *testRequest) form(g generator) {
	form := url.Values{"n": {"1"}}
	for _, name := range []string{"n", "o", "o", "s", "numbers", "numbers", "b", "raw", "unknown"} {
		if g.IntN(4) == 0 {
			form.Add(name, g.word())
		}
	}
	if r.target != "/upload" && g.IntN(2) == 0 {
		r.media, r.body = "application/x-www-form-urlencoded", []byte(form.Encode())
		return
	}
	var b bytes.Buffer
	w := multipart.NewWriter(&b)
	_ = w.SetBoundary("border") // writes to memory do not fail
	for _, name := range []string{"n", "o", "s", "numbers", "b", "raw", "unknown"} {
		for _, value := range form[name] {
			_ = w.WriteField(name, value)
		}
	}
	if r.target == "/upload" {
		file, _ := w.CreateFormFile("f", "a.bin")
		_, _ = file.Write([]byte{0, 255})
	}
	_ = w.Close()
	r.media, r.body = w.FormDataContentType(), b.Bytes()
}

// TestWhatTheServiceAcceptsIsNotRefused sends the same requests to a FastAPI service and to the gateway in front of
// it.
func TestWhatTheServiceAcceptsIsNotRefused(t *testing.T) {
	t.Parallel()
	api := testkit.StartASGI(t, filepath.Join(testkit.Root(t), "test/testdata"), "described:app")
	g := testkit.StartGateway(t, describedConfig, map[string]any{"Upstream": api.URL})
	direct, through := api.Client(t), g.Client(t)
	testkit.Await(t, "the service's document is in force", func() bool {
		return through.Do(http.MethodGet, "/docs").Status == http.StatusNotFound
	})
	const seed, requests = 11, 1500
	random := generator{rand.New(rand.NewPCG(seed, seed))}
	accepted, refused, alike := 0, 0, 0
	for range requests {
		a := random.request()
		options := []testkit.Option{func(r *http.Request) { r.Header = a.header.Clone() }}
		if a.method == http.MethodPost {
			options = append(options, testkit.Body(a.media, a.body))
		}
		service := direct.Do(a.method, a.target, options...)
		gateway := through.Do(a.method, a.target, options...)
		if service.Status == http.StatusOK {
			accepted++
			if gateway.Status != http.StatusOK {
				t.Errorf("the service accepts it, the gateway answers %d: %s\n%.500s", gateway.Status, a, gateway.Body)
			}
			continue
		}
		refused++
		if gateway.Header.Get("Content-Type") != "application/problem+json" {
			continue // the service's own answer
		}
		alike++
		if bytes.Contains(gateway.Body, []byte(mark)) {
			t.Errorf("the answer repeats a value: %s\n%s", a, gateway.Body)
		}
	}
	t.Logf("the service accepted %d of %d requests; the gateway refused %d of the other %d", accepted, requests, alike, refused)
	if accepted < requests/4 || alike < refused/3 {
		t.Error("too few requests were accepted, or too few refused")
	}
}
