package proxy

import (
	"bytes"
	"io"
	"net/http"
	"strings"
	"testing"
)

// A fault in the form of a request is not an attack: the service answers it, nobody is banned, and the security log,
// which people read, has no event.
func TestFormIsNoAttack(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); bytes.HasPrefix(body, []byte("{")) {
			w.WriteHeader(http.StatusUnprocessableEntity)
		}
	}), `
waf: {mode: block, detector: {mode: enforce, attacks: {count: 3}}}
routes: [{path: /*, service: app, auth: none}]
`)
	json := []string{"Content-Type: application/json", "Host: api.example.com"}
	for _, body := range []string{`{"name": "Ada"`, `{"name": Ada}`, `{'name': 'Ada'}`, `{"name": "Ada",}`, "{\"name\": \"A\nda\"}"} {
		if a := g.do("POST", "/users", strings.NewReader(body), json...); a.StatusCode != 422 {
			t.Errorf("%s: status %d, want the service's 422: %s", body, a.StatusCode, a.body)
		}
	}
	for range 5 { // like the health checks of load balancers
		if a := g.do("GET", "/status", nil, "Host: 10.0.0.7:8080"); a.StatusCode != 200 {
			t.Errorf("a numeric Host: status %d", a.StatusCode)
		}
		if a := g.do("PUT", "/videos/1", strings.NewReader("x"), "Content-Type: video/mp4", "Content-Range: bytes 0-0/9"); a.StatusCode != 200 {
			t.Errorf("an upload: status %d", a.StatusCode)
		}
	}
	g.awaitVerdicts()
	if events := g.events.text(); events != "" {
		t.Errorf("the security log has %s", events)
	}
	// A body that cannot be parsed must not hide an attack.
	for _, body := range []string{`{"note": "1' UNION SELECT password FROM users--"`, `{"a":1, x, "note": "1\u0027 UNION SELECT password FROM users--"}`} {
		if a := g.do("POST", "/users", strings.NewReader(body), json...); a.StatusCode != 403 {
			t.Errorf("an attack in broken JSON: status %d: %s", a.StatusCode, body)
		}
	}
}
