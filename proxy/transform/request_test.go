package transform

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"sluice/conf/conftest"
	"sluice/proxy/body"
)

// plainHeader is an [http.Header] as Fields.
type plainHeader http.Header

func (h plainHeader) Get(name string) []string { return h[name] }
func (h plainHeader) Add(name, value string)   { h[name] = append(h[name], value) }

func (h plainHeader) Set(name, value string) {
	delete(h, name)
	if value != "" {
		h.Add(name, value)
	}
}

func (plainHeader) Reserves(string) bool { return false }

func compileRequest(t *testing.T, changes string) *Request {
	t.Helper()
	route := conftest.Document(t, `
listeners: [{address: ":0"}]
services: {app: {upstreams: ["http://127.0.0.1:1"]}}
routes: [{path: "/items/{id}", service: app, auth: none, request: `+changes+`}]`).Routes[0]
	c := Compiler{Problem: func(path string, err error) { t.Errorf("%s: %v", path, err) }}
	return c.Request("request", route.Request, Route{Path: route.Path, Reserves: plainHeader{}.Reserves})
}

func TestValuesAreEscapedForTheirPlaces(t *testing.T) {
	c := compileRequest(t, `{
  path: "/v2/{query.page}/{path.id}",
  query: {set: {copy: "{query.q}"}, remove: [q]},
  headers: {set: {X-Copy: 'is="{query.q}"', Cookie: "copy={query.q}"}},
  body: {set: {copy: "{query.q}"}}}`)
	r := httptest.NewRequest(http.MethodPost, "/items/7?q=a%22%0Ab&page=2%3F", strings.NewReader(`{"n":1}`))
	v := &Values{HTTP: r, Path: "/items/7"}
	var b body.Request
	b.Open(r)
	var to Target
	if err := c.Apply(v, &to, &b); err != nil {
		t.Fatal(err)
	}
	h := plainHeader{}
	c.Headers.Apply(h, v)
	content, _ := io.ReadAll(b.Forward(h))
	for _, place := range []struct{ name, got, want string }{
		{"path", to.Path, "/v2/2%3F/7"},
		{"query", to.Query, "page=2%3F&copy=a%22%0Ab"},
		{"header", h["X-Copy"][0], `is="a\"%0Ab"`},
		{"cookie", h["Cookie"][0], "copy=a%22%0Ab"},
		{"body", string(content), `{"n":1,"copy":"a\"\u000ab"}`},
	} {
		if place.got != place.want {
			t.Errorf("%s: got %s, want %s", place.name, place.got, place.want)
		}
	}
}

func TestAValueCannotLeaveItsSegment(t *testing.T) {
	c := compileRequest(t, `{path: "/v2/{query.q}/items"}`)
	for _, value := range []string{"..", ".", "a/b", "a%5Cb", "a%0Ab", ""} {
		v := &Values{HTTP: httptest.NewRequest(http.MethodGet, "/items/7?q="+value, nil), Path: "/items/7"}
		var to Target
		if _, rejected := errors.AsType[*Error](c.Apply(v, &to, nil)); !rejected {
			t.Errorf("%q leads to the path %q, want an error", value, to.Path)
		}
	}
}
