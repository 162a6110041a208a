package proxy

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// namedReplica starts a replica that answers with its name and sets a cookie of its own.
func namedReplica(t *testing.T, name string) *httptest.Server {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Set-Cookie", "session=of-the-service")
		w.Header().Set("X-After", "kept")
		io.WriteString(w, name)
	}))
	t.Cleanup(s.Close)
	return s
}

func TestACookieKeepsAClientAtItsEndpoint(t *testing.T) {
	replicas := map[string]*httptest.Server{"a": namedReplica(t, "a"), "b": namedReplica(t, "b")}
	service := fmt.Sprintf("{upstreams: [%q, %q], balance: round_robin, sticky: route}", replicas["a"].URL, replicas["b"].URL)
	g, otherNode := forwardFixture(t, service), forwardFixture(t, service)

	first := g.get("/")
	cookies := first.Cookies()
	if len(cookies) != 2 || cookies[0].Name != "session" || cookies[1].Name != "route" || first.Header.Get("X-After") != "kept" {
		t.Fatalf("the first answer has %v", first.Header)
	}
	if second := g.get("/"); second.body == first.body {
		t.Errorf("two new clients both got %s", first.body)
	}
	cookie := "Cookie: x=1; route=" + cookies[1].Value
	for _, node := range []*fixture{g, g, g, otherNode, otherNode} {
		if a := node.get("/", cookie); a.body != first.body || len(a.Cookies()) != 1 {
			t.Errorf("the client of %s got %s, and %v", first.body, a.body, a.Cookies())
		}
	}
	for _, value := range []string{"", "zzz", "0", replicas["a"].URL, strings.Repeat("f", 100)} {
		if a := g.get("/", "Cookie: route="+value); a.StatusCode != 200 || len(a.Cookies()) != 2 {
			t.Errorf("the cookie %q: %d, %v; want a new one", value, a.StatusCode, a.Cookies())
		}
	}

	replicas[first.body].Close()
	moved := g.get("/", cookie)
	if c := moved.Cookies(); moved.StatusCode != 200 || len(c) != 2 || c[1].Value == cookies[1].Value {
		t.Errorf("after its endpoint has gone, the client gets %d and %v", moved.StatusCode, c)
	}
	replicas[moved.body].Close()
	if a := g.get("/"); a.StatusCode != 502 || len(a.Cookies()) != 0 {
		t.Errorf("without an endpoint: %d, %v", a.StatusCode, a.Cookies())
	}
}
