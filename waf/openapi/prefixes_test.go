package openapi

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sluice/internal/must"
)

func TestAPrefixIsLiteralOnlyWhileEachUpstreamShowsThatItIsNoRoot(t *testing.T) {
	const listed = `{"openapi": "3.1.0", "paths": {"/orders/{id}": {"get": {}}, "/{a}/{b}/{c}": {"get": {}}}}`
	type state struct {
		name, document string
		status         int // of the second upstream, below the prefix
		body           string
		want           bool
	}
	var now atomic.Pointer[state]
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c := now.Load()
		switch {
		case r.URL.Path == "/a/doc" && c.document != "":
			io.WriteString(w, c.document)
		case r.URL.Path == "/b/orders/doc" && r.Header.Get("X-Forwarded-Prefix") == "/orders":
			w.WriteHeader(c.status)
			io.WriteString(w, c.body)
		default:
			http.NotFound(w, r)
		}
	}))
	defer service.Close()
	dir := t.TempDir() // with a copy of the document from the second case on
	for _, c := range []state{
		{"an invalid id", listed, 422, "", true},
		{"an order", listed, 200, `{"id": "doc"}`, true},
		{"a hidden root", listed, 200, listed, false},
		{"a middleware", listed, 401, "", false},
		{"a login page", listed, 200, "<html>", false},
		{"a failure", listed, 503, "", false},
		{"a stale document", "", 404, "", false},
		{"a server", `{"servers": [{"url": "/orders"}], ` + listed[1:], 404, "", false},
		{"a template", strings.Replace(listed, "orders", "{kind}", 1), 404, "", false},
	} {
		library := NewLibrary(dir, nil)
		s := must.Get(library.Open(Location{Service: "s", URLs: []string{service.URL + "/a/doc", service.URL + "/b/doc"}}))
		library.Use(s)
		library.SetStripped(s, []string{"/orders"})
		if s.TakesLiterally("/orders", "/7") {
			t.Errorf("%s: the prefix is literal before the first fetch", c.name)
		}
		for _, step := range []state{{"at first", listed, 404, "", true}, c} {
			now.Store(&step)
			library.refresh(t.Context(), time.Now().Add(time.Hour))
			if got := s.TakesLiterally("/orders", "/7"); got != step.want {
				t.Errorf("%s: got %v, want %v", step.name, got, step.want)
			}
			if s.TakesLiterally("/orders", "/7/8") || s.TakesLiterally("/orders", "") {
				t.Errorf("%s: a path counts that is not listed with the prefix", step.name)
			}
		}
	}
}
