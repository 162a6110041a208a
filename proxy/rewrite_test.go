package proxy

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
)

// RFC 9110 §7.8: the server chooses one of the protocols.
func TestAServiceChoosesAmongTheProtocolsOffered(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Connection", "Upgrade")
		w.Header().Set("Upgrade", "second")
		w.WriteHeader(http.StatusSwitchingProtocols)
		conn, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer conn.Close()
		fmt.Fprint(conn, r.Header.Get("Upgrade"))
	}), apiRoutes)
	client := rawClient{t: t, address: strings.TrimPrefix(g.server.URL, "http://")}
	a := client.send("GET /public/x HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: first, second\r\n\r\n")
	if a.StatusCode != http.StatusSwitchingProtocols || a.Header.Get("Upgrade") != "second" {
		t.Fatalf("%s, %v", a.Status, a.Header)
	}
	if said, err := io.ReadAll(bufio.NewReader(client.r)); string(said) != "first, second" || err != nil {
		t.Errorf("the service was offered %q, %v", said, err)
	}
}

func TestViaNamesTheGateway(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), apiRoutes)
	plain := g.text
	g.apply(strings.Replace(plain, "upstreams:", "via: true, upstreams:", 1))
	if via := g.get("/public/x").seen(t)["Via"]; len(via) != 1 || via[0] != "1.1 sluice" {
		t.Errorf("Via: %q", via)
	}
	if via := g.get("/public/x", "Via: 1.0 fred", "Via: 1.1 cdn.test").seen(t)["Via"]; len(via) != 1 || via[0] != "1.0 fred, 1.1 cdn.test, 1.1 sluice" {
		t.Errorf("Via behind others: %q", via)
	}
	g.apply(plain)
	if via := g.get("/public/x", "Via: 1.0 fred").seen(t)["Via"]; len(via) != 1 || via[0] != "1.0 fred" {
		t.Errorf("by default: %q", via)
	}
}

func TestHeadersOfARouteReplaceThoseOfTheGateway(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), strings.Replace(apiRoutes, "routes:", `routes:
  - path: /set/*
    service: app
    auth: none
    set_headers: {X-Forwarded-Host: public.test, x-request-id: fixed, Via: "", X-Plain: a}
`, 1))
	got := g.get("/set/x", "X-Plain: b").seen(t)
	for name, want := range map[string][]string{"X-Forwarded-Host": {"public.test"}, "X-Request-Id": {"fixed"}, "Via": nil, "X-Plain": {"a"}} {
		if !slices.Equal(got[name], want) {
			t.Errorf("%s: %q, want %q", name, got[name], want)
		}
	}
}
