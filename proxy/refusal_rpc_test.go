package proxy

import (
	"net/http"
	"strings"
	"testing"

	"sluice/waf/bans"
)

// The expected values are from gRPC's PROTOCOL-HTTP2 and PROTOCOL-WEB and from the Connect protocol. A limit gives
// status 8 and not 14, which would make clients call again at once.
func TestCallersOfGRPCAreRefusedInTheirProtocol(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), `
limits: {anonymous: {requests: 1}}
cors: {origins: [https://app.example]}
routes:
  - {path: /shop.Items/Get, service: app}
  - {path: /shop.Items/Once, service: app, auth: none}
`)
	if a := g.do("POST", "/shop.Items/Once", nil, "Content-Type: application/grpc"); a.StatusCode != 200 || a.Header.Get("Grpc-Status") != "" {
		t.Fatalf("%d %v", a.StatusCode, a.Header)
	}
	for _, c := range []struct{ media, path, status, word string }{
		{"application/grpc", "/shop.Items/Get", "16", ""},
		{"application/grpc+proto", "/shop.Items/Once", "8", ""},
		{"application/grpc", "/shop.Other/Get", "12", ""},
		{"application/grpc-web+proto", "/shop.Items/Once", "8", ""},
		{"application/grpc-web-text", "/shop.Items/Get", "16", ""},
		{"application/connect+proto", "/shop.Items/Once", "", "resource_exhausted"},
		{"application/proto", "/shop.Items/Once", "", "resource_exhausted"},
		{"application/json; charset=utf-8", "/shop.Items/Get", "", "unauthenticated"},
	} {
		a := g.do("POST", c.path, strings.NewReader("x"), "Content-Type: "+c.media, "Connect-Protocol-Version: 1", "Origin: https://app.example")
		h := a.Header
		switch {
		case c.status != "":
			if a.StatusCode != 200 || h.Get("Grpc-Status") != c.status || h.Get("Grpc-Message") == "" || a.body != "" || !strings.HasPrefix(h.Get("Content-Type"), "application/grpc") {
				t.Errorf("%+v: %d %v %q", c, a.StatusCode, h, a.body)
			}
			if strings.Contains(c.media, "-web") && !strings.Contains(strings.Join(h.Values("Access-Control-Expose-Headers"), ","), "Grpc-Status") {
				t.Errorf("%+v: a page cannot read the status: %v", c, h)
			}
		case strings.HasPrefix(c.media, "application/connect+"):
			if a.StatusCode != 200 || h.Get("Content-Type") != c.media || !strings.HasPrefix(a.body, "\x02\x00\x00\x00"+string(rune(len(a.body)-5))) || !strings.Contains(a.body, `{"error":{"code":"`+c.word) {
				t.Errorf("%+v: %d %q", c, a.StatusCode, a.body)
			}
		case a.StatusCode < 400 || h.Get("Content-Type") != "application/json" || !strings.HasPrefix(a.body, `{"code":"`+c.word+`","message":"`):
			t.Errorf("%+v: %d %v %s", c, a.StatusCode, h, a.body)
		}
	}
	if a := g.get("/shop.Items/Get?connect=v1&encoding=json&message=e30"); !strings.HasPrefix(a.body, `{"code":"unauthenticated"`) {
		t.Errorf("Connect by GET: %s", a.body)
	}
	put(t, g.deps.Bans, bans.Banned, bans.Block, "127.0.0.0/8")
	if a := g.do("POST", "/shop.Items/Once", nil, "Content-Type: application/grpc"); a.Header.Get("Grpc-Status") != "7" {
		t.Errorf("a ban: %v", a.Header)
	}
	// The log has the status that others get, so that alerts and the detector count these requests, too.
	statuses := map[float64]bool{}
	for _, line := range g.lines() {
		statuses[line["status"].(float64)] = true
	}
	for _, want := range []float64{401, 403, 404, 429} {
		if !statuses[want] {
			t.Errorf("no line of the access log has the status %v", want)
		}
	}
}
