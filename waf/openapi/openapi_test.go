package openapi

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sluice/internal/testkit/race"
)

func shop(t testing.TB) *Document {
	t.Helper()
	text, err := os.ReadFile("testdata/shop.yaml")
	if err != nil {
		t.Fatal(err)
	}
	d, err := Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// check validates one request and returns a line for each fault.
func check(t testing.TB, d *Document, method, target, media, body string, header ...string) []string {
	t.Helper()
	path, query, _ := strings.Cut(target, "?")
	found := d.Find(method, path)
	if found.Operation == nil {
		return []string{"undocumented " + found.Allow}
	}
	r := Request{
		Query: query, Header: http.Header{"X-Trace": {"af"}}, IsGatewayField: func(name string) bool { return name == "X-Tenant-Id" },
		HasBody: body != "", Media: media,
	}
	if found.Reads(media) {
		r.Body = []byte(body)
	}
	for i := 0; i+1 < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
		if header[i+1] == "" {
			r.Header.Del(header[i])
		}
	}
	if media == "multipart/form-data" {
		r.Boundary = "b"
	}
	var out []string
	for _, f := range found.Check(&r) {
		out = append(out, fmt.Sprintf("%s %s%s %v %s", f.In, f.Name, f.Pointer, f.Location, f.Type))
	}
	return out
}

func TestPathsAreFoundAsTheDocumentWritesThem(t *testing.T) {
	d := shop(t)
	for target, want := range map[string]string{
		"GET /items":                  "GET /items",
		"GET /items/":                 "GET /items", // frameworks redirect
		"HEAD /items":                 "GET /items",
		"GET /v1/items":               "GET /items", // below the server's path
		"GET /items/mine":             "GET /items/mine",
		"GET /items/%6Dine":           "GET /items/mine",
		"GET /items/17":               "GET /items/{item_id}",
		"GET /items/a%2Fb":            "GET /items/{item_id}",
		"PUT /items/17/photo.png":     "PUT /items/{item_id}/photo.{format}",
		"PUT /items/17/photo.":        "",
		"PUT /items/17/picture.png":   "",
		"GET /items/17/photo.png/x":   "",
		"DELETE /items/17":            "allow GET",
		"PATCH /items":                "allow GET, POST",
		"GET /":                       "",
		"GET //":                      "",
		"GET /items//":                "GET /items",
		"GET /v2/items":               "",
		"GET /items/17/photo.png/../": "",
	} {
		method, path, _ := strings.Cut(target, " ")
		f := d.Find(method, path)
		got := ""
		switch {
		case f.Operation != nil:
			got = f.Operation.Name
		case f.Allow != "":
			got = "allow " + f.Allow
		}
		if got != want {
			t.Errorf("%s is %q, want %q", target, got, want)
		}
	}
	if d.Operations != 7 {
		t.Errorf("%d operations", d.Operations)
	}
}

func TestParametersAreHeldToTheirSchemas(t *testing.T) {
	d := shop(t)
	for _, c := range []struct{ target, want string }{
		{"/items", ""},
		{"/items?limit=50", ""},
		{"/items?limit=%2B50", ""}, // Python's int("+50") accepts it
		{"/items?limit=0", "query limit [limit] minimum"},
		{"/items?limit=501", "query limit [limit] maximum"},
		{"/items?limit=many", "query limit [limit] type"},
		{"/items?limit=1.5", "query limit [limit] type"},
		{"/items?limit=0x10", "query limit [limit] type"},
		{"/items?limit=", "query limit [limit] type"},
		{"/items?limit=600&limit=5", ""}, // the last one counts, as in frameworks
		{"/items?q=12345", ""},
		{"/items?q=123456", "query q [q] maxLength"},
		{"/items?tag=a&tag=b", ""},
		{"/items?tag=a&tag=c", "query tag [tag 1] enum"},
		{"/items?tag=a&tag=b&tag=a", "query tag [tag] maxItems"},
		{"/items?ids=1,2,3", ""},
		{"/items?ids=1,x,3", "query ids [ids 1] type"},
		{"/items?new=true", ""},
		{"/items?new=ON", ""},
		{"/items?new=2", "query new [new] type"},
		{"/items?either=5", ""},
		{"/items?either=50", ""}, // the text "50"
		{"/items?filter[price]=1.5", ""},
		{"/items?filter[price]=x", "query filter [filter price] type"},
		{"/items?filter[size]=1", "query filter [filter price] missing"},
		{"/items?box=[1,2,3,4]", ""},
		{"/items?box=[1,2]", "query box [box] minItems"},
		{"/items?box=[1", "query box [box] json_invalid"},
		{"/items?unknown=1&;=%zz", ""},
		{"/items/17", ""},
		{"/items/x", "path item_id [item_id] type"},
		{"/items/99999999999999999999999999", ""},
	} {
		if got := strings.Join(check(t, d, "GET", c.target, "", ""), "; "); got != c.want {
			t.Errorf("%s: %q, want %q", c.target, got, c.want)
		}
	}
	for header, want := range map[[2]string]string{
		{"X-Trace", ""}:               "header X-Trace [X-Trace] missing",
		{"X-Trace", "zz"}:             "header X-Trace [X-Trace] pattern",
		{"Cookie", "session=5"}:       "",
		{"Cookie", "a=b; session=no"}: "cookie session [session] type",
	} {
		if got := strings.Join(check(t, d, "GET", "/items", "", "", header[:]...), "; "); got != want {
			t.Errorf("%v: %q, want %q", header, got, want)
		}
	}
}

func TestBodiesAreHeldToTheirSchemas(t *testing.T) {
	d := shop(t)
	var form bytes.Buffer
	w := multipart.NewWriter(&form)
	_ = w.SetBoundary("b")
	_ = w.WriteField("count", "12")
	file, _ := w.CreateFormFile("file", "x.bin")
	_, _ = file.Write([]byte{0, 255})
	_ = w.Close()
	for _, c := range []struct{ target, media, body, want string }{
		{"/items", "application/json", `{"name":"a","price":1}`, ""},
		{"/items", "", `{"name":"a","price":1}`, ""}, // FastAPI reads it as JSON
		{"/items", "application/json", `{"name":"a","price":1,"note":null,"tags":["x"]}`, ""},
		{"/items", "application/json", `{"name":"","price":0}`, "body #/name [name] minLength; body #/price [price] exclusiveMinimum"},
		{"/items", "application/json", `{"price":"x"}`, "body #/name [name] missing; body #/price [price] type"},
		{"/items", "application/json", `{"tags":[{},"x",[]],"price":0,"name":"","b":1,"a":1}`, "body #/a [a] extra_forbidden; body #/b [b] extra_forbidden; body #/name [name] minLength; body #/price [price] exclusiveMinimum; body #/tags/0 [tags 0] type; body #/tags/2 [tags 2] type"},
		{"/items", "application/json", `{"name":"a","price":1,"admin":true}`, "body #/admin [admin] extra_forbidden"},
		{"/items", "application/json", `{"name":"a","price":1,"a/~\u00e9":true}`, "body #/a~1~0%C3%A9 [a/~é] extra_forbidden"},
		{"/items", "application/json", `{"name":"a","price":1,"tags":["x",{}]}`, "body #/tags/1 [tags 1] type"},
		{"/items", "application/json", `{"name":"a","price":1,"look":"y"}`, ""}, // an unsupported pattern
		{"/items", "application/json", `{"name":`, "body # [] json_invalid"},
		{"/items", "application/json", `{} {}`, "body # [] json_invalid"},
		{"/items", "application/json", "", "body # [] missing"},
		{"/items", "text/xml", `<a/>`, "header Content-Type [Content-Type] media_type"},
		{"/form", "application/x-www-form-urlencoded", "count=5&agree=on&many=1&many=2", ""},
		{"/form", "application/x-www-form-urlencoded", "count=5&many=1&many=x", "body #/many/1 [many 1] type"},
		{"/form", "application/x-www-form-urlencoded", "agree=perhaps", "body #/agree [agree] type; body #/count [count] missing"},
		{"/form", "multipart/form-data", form.String(), "body #/count [count] maximum"},
		{"/form", "multipart/form-data", "--x", "body # [] form_invalid"},
		{"/form", "application/json", "{}", "header Content-Type [Content-Type] media_type"},
		{"/tree", "application/json", `{"children":[{"children":[{"children":1}]}]}`, "body #/children/0/children/0/children [children 0 children 0 children] type"},
	} {
		got := check(t, d, "POST", c.target, c.media, c.body)
		want := strings.Split(c.want, "; ")
		if c.want == "" {
			want = nil
		}
		if !slices.Equal(got, want) { // always in this order
			t.Errorf("%s %s: %q, want %q", c.target, c.body, got, want)
		}
	}
	if got := check(t, d, "PUT", "/items/1/photo.png", "image/png", "x"); got != nil {
		t.Errorf("a picture: %v", got)
	}
	if f := d.Find("PUT", "/items/1/photo.png"); f.Reads("image/png") {
		t.Error("a picture is read although nothing checks it")
	}
	if len(d.Warnings) != 1 || !strings.Contains(d.Warnings[0], "(?=x)") {
		t.Errorf("warnings %q", d.Warnings)
	}
}

// Version 3.0 has nullable, and its exclusiveMinimum is a boolean.
func TestVersion30HasItsOwnWords(t *testing.T) {
	d, err := Parse([]byte(`{"openapi":"3.0.2","info":{},"paths":{"/x":{"post":{"requestBody":{"content":{"application/json":{"schema":{
		"type":"object","properties":{"a":{"type":"integer","nullable":true,"minimum":0,"exclusiveMinimum":true},"b":{"type":"string","enum":["x"],"nullable":true}}}}}}}}}}`))
	if err != nil {
		t.Fatal(err)
	}
	for body, want := range map[string]int{`{"a":1}`: 0, `{"a":null,"b":null}`: 0, `{"a":0}`: 1, `{"b":"y"}`: 1, `{"a":"x"}`: 1} {
		if got := check(t, d, "POST", "/x", "application/json", body); len(got) != want {
			t.Errorf("%s: %q", body, got)
		}
	}
}

func TestWhatIsNoDocumentIsRefused(t *testing.T) {
	race.Skip(t)
	operation := func(schema string) string {
		return `{"openapi":"3.1.0","info":{},"paths":{"/x":{"get":{"parameters":[{"name":"a","in":"query","schema":` + schema + `}]}}}}`
	}
	for name, text := range map[string]string{
		"depth":            operation(strings.Repeat(`{"not":`, 300) + `{}` + strings.Repeat(`}`, 300)),
		"another version":  `{"swagger":"2.0"}`,
		"the next version": `{"openapi":"4.0.0"}`,
		"no paths":         `{"openapi":"3.1.0"}`,
		"no operations":    `{"openapi":"3.1.0","paths":{}}`,
		"no object":        `[]`,
		"no text":          "\x00",
		"a login page":     `<!doctype html><title>Log in</title>`,
		"size":             strings.Repeat(" ", MaxSize+1),
		"values":           "openapi: 3.1.0\npaths: {/x: {get: {}}}\nx-y: [" + strings.Repeat("a,", maxValues+1) + "a]",
		"schemas":          operation(`{"allOf":[` + strings.Repeat(`{"a":1},`, maxSchemas) + `{}]}`),
	} {
		if d, err := Parse([]byte(text)); err == nil {
			t.Errorf("%s: %d operations", name, d.Operations)
		}
	}
}

func FuzzCheck(f *testing.F) {
	d := shop(f)
	f.Add("POST", "/items", "", "application/json", `{"name":"a","price":1}`)
	f.Add("GET", "/items", "limit=1&tag=a&filter[price]=1&box=[1]", "", "")
	f.Add("POST", "/form", "", "multipart/form-data", "--b\r\nContent-Disposition: form-data; name=count\r\n\r\n1\r\n--b--")
	f.Add("POST", "/form", "", "application/x-www-form-urlencoded", "count=1e999&count=+1")
	f.Fuzz(func(t *testing.T, method, path, query, media, body string) {
		found := d.Find(method, path)
		if found.Operation == nil {
			return
		}
		r := Request{Query: query, Header: http.Header{"X-Trace": {query}, "Cookie": {query}}, HasBody: body != "", Media: media, Boundary: "b", Body: []byte(body)}
		for _, fault := range found.Check(&r) {
			if fault.In == "" || fault.Type == "" || fault.Detail == "" {
				t.Errorf("a fault without details: %+v", fault)
			}
		}
	})
}

func FuzzParse(f *testing.F) {
	text, err := os.ReadFile("testdata/shop.yaml")
	if err != nil {
		f.Fatal(err)
	}
	f.Add(text)
	f.Add([]byte(`{"openapi":"3.0.2","paths":{"/x":{"$ref":"#/paths/~1x"}}}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		if d, err := Parse(text); err == nil {
			d.Find("GET", "/items/1")
		}
	})
}

// A library uses a saved copy while a service is down, takes new documents, and keeps the previous one when a new
// one is not valid.
func TestALibraryKeepsDocumentsCurrent(t *testing.T) {
	var text, status atomic.Value
	text.Store(`{"openapi":"3.1.0","paths":{"/a":{"get":{}}}}`)
	status.Store(http.StatusOK)
	var asked atomic.Int64
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked.Add(1)
		w.WriteHeader(status.Load().(int))
		_, _ = w.Write([]byte(text.Load().(string)))
	}))
	defer service.Close()
	dir := t.TempDir()
	away := httptest.NewServer(http.NotFoundHandler())
	away.Close()
	from := Location{Service: "s", URLs: []string{away.URL + "/openapi.json", service.URL + "/openapi.json"}, Interval: time.Minute}
	l := NewLibrary(dir, nil)
	s, err := l.Open(from)
	if err != nil || s.Document() != nil {
		t.Fatal(err, s.Document())
	}
	l.Use(s)
	now := time.Now()
	refresh := func(after time.Duration) { l.refresh(context.Background(), now.Add(after)) }
	refresh(time.Second)
	if d := s.Document(); d == nil || d.Operations != 1 {
		t.Fatal("no document after a refresh")
	}
	if again, _ := l.Open(from); again != s {
		t.Error("the same location leads to another source")
	}
	before := asked.Load()
	refresh(2 * time.Second)
	if asked.Load() != before {
		t.Error("fetched before it was due")
	}
	text.Store(`{"openapi":"3.1.0","paths":{"/a":{"get":{},"put":{}}}}`)
	refresh(time.Hour)
	if n := s.Document().Operations; n != 2 {
		t.Errorf("%d operations of a new document", n)
	}
	right := text.Swap("<html>")
	for hours := range 2 { // the second time, the text is known
		refresh(time.Duration(2+hours) * time.Hour)
		if n := s.Document().Operations; n != 2 {
			t.Errorf("%d operations after an invalid document", n)
		}
		if states := metricsOf(l); states != "operations 2, failing 1, " {
			t.Errorf("%+v", states)
		}
	}
	text.Store(right)
	refresh(5 * time.Hour)
	if states := metricsOf(l); states != "operations 2, failing 0, " {
		t.Errorf("%+v after the valid document is back", states)
	}
	text.Store(`{"openapi":"3.1.0","paths":{}}` + strings.Repeat(" ", MaxSize))
	refresh(6 * time.Hour)
	if states := metricsOf(l); states != "operations 2, failing 1, " {
		t.Errorf("%+v after a document that is too large", states)
	}
	text.Store(right)
	refresh(7 * time.Hour)
	status.Store(http.StatusFound)
	refresh(8 * time.Hour)
	if states := metricsOf(l); states != "operations 2, failing 1, " {
		t.Errorf("%+v after a fetch that has failed", states)
	}

	// A new process starts while the service is down.
	service.Close()
	later, err := NewLibrary(dir, nil).Open(from)
	if err != nil || later.Document() == nil || later.Document().Operations != 2 {
		t.Errorf("the copy of an earlier run is not used: %v", err)
	}
}

func TestAFileIsReadAtOnceAndAgain(t *testing.T) {
	file := filepath.Join(t.TempDir(), "api.yaml")
	from := Location{Service: "s", File: file, Interval: time.Minute}
	l := NewLibrary("", nil)
	if _, err := l.Open(from); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a missing file: %v", err)
	}
	write := func(text string) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("openapi: 3.1.0")
	if _, err := l.Open(from); err == nil || !strings.Contains(err.Error(), file) {
		t.Errorf("a file that is not a document: %v", err)
	}
	write("openapi: 3.1.0\npaths: {/a: {get: {}}}")
	s, err := l.Open(from)
	if err != nil || s.Document().Operations != 1 {
		t.Fatal(err)
	}
	l.Use(s)
	write("openapi: 3.1.0\npaths: {/a: {get: {}, put: {}}}")
	l.refresh(context.Background(), time.Now().Add(time.Hour))
	if n := s.Document().Operations; n != 2 {
		t.Errorf("%d operations", n)
	}
	l.Use()
	if metricsOf(l) != "" {
		t.Error("an unused source is kept")
	}
}

func BenchmarkCheck(b *testing.B) {
	d := shop(b)
	large := `{"name":"a","price":1,"tags":[` + strings.Repeat(`"ten bytes!",`, 780) + `"x"]}`
	for name, c := range map[string]struct{ method, path, query, body string }{
		"path":       {"GET", "/items/17", "", ""},
		"query":      {"GET", "/items", "limit=50&q=abc&tag=a&new=true", ""},
		"body/60B":   {"POST", "/items", "", `{"name":"a lamp","price":12.5,"note":"as good as new","tags":["a"]}`},
		"body/10KiB": {"POST", "/items", "", large},
	} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			header := http.Header{"X-Trace": {"af"}}
			own := func(name string) bool { return name == "X-Tenant-Id" }
			for b.Loop() {
				found := d.Find(c.method, c.path)
				r := Request{Query: c.query, Header: header, IsGatewayField: own, HasBody: c.body != "", Media: "application/json", Body: []byte(c.body)}
				if faults := found.Check(&r); len(faults) > 0 {
					b.Fatal(faults)
				}
			}
		})
	}
}

func metricsOf(l *Library) (text string) {
	l.Collect(func(name string, value float64, _ ...string) {
		text += fmt.Sprintf("%s %v, ", strings.TrimPrefix(name, "sluice_openapi_"), value)
	})
	return text
}
