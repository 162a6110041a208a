package proxy

import (
	"net/http"
	"strings"
	"testing"
)

func TestWhatAServiceExposesStaysExposed(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header()["Access-Control-Expose-Headers"] = []string{"Upload-Offset, x-total", "ETag"}
	}), `
routes:
  - {path: /*, service: app, auth: none, cors: {origins: [https://app.example], expose: [X-Total, X-Page]}}
  - {path: /bare, service: app, auth: none, cors: {origins: [https://app.example], expose: []}}
`)
	for _, c := range []struct{ path, origin, want string }{
		{"/x", "https://app.example", "X-Total, X-Page, Upload-Offset, ETag"},
		{"/bare", "https://app.example", "Upload-Offset, x-total, ETag"},
		{"/x", "https://other.example", ""},
	} {
		a := g.get(c.path, "Origin: "+c.origin)
		if got := strings.Join(a.Header["Access-Control-Expose-Headers"], "\n"); got != c.want {
			t.Errorf("%s from %s: %q, want %q", c.path, c.origin, got, c.want)
		}
	}
}
