package admin

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"

	"sluice/internal/testkit/long"
	"sluice/internal/testkit/race"
	"sluice/node/admin/api"
)

// A page that points its own name at the listener can read nothing and try no token.
func TestTheListenerRespondsOnlyToItsOwnNames(t *testing.T) {
	s, _ := newServer(t, new(bool))
	for host, own := range map[string]bool{
		"127.0.0.1:9090": true, "[::1]:9090": true, "[fe80::1%25eth0]:9090": true, "10.1.2.3": true, "localhost:9090": true, "LOCALHOST": true,
		"gateway-1:9090": true, "sluice.gateways.svc.cluster.local:9090": true, "sluice.gateways.svc": true, "gw.internal": true, "": true,
		"example.com:9090": true, "example.com.": true, "a.ops.example.org": true,
		"evil.example:9090": false, "example.com.evil.example": false, "127.0.0.1.evil.example": false, "ops.example.org": false, "xops.example.org": false,
	} {
		for _, path := range []string{"/metrics", "/api/v1/status", "/nothing", "/readyz"} {
			r := httptest.NewRequest("GET", path, nil)
			r.Host = host
			r.Header.Set("Authorization", "Bearer wrong")
			w := httptest.NewRecorder()
			s.ServeHTTP(w, r)
			if refused := w.Code == http.StatusMisdirectedRequest; refused != (!own && path != "/readyz") {
				t.Errorf("Host %q, %s: %d", host, path, w.Code)
			}
		}
	}
	if n := s.failures.Load(); n == 0 || n > 14 {
		t.Errorf("%d tokens were looked at; want those of own names", n)
	}
}

// The cost of a body grows only with its size. Each body is just above a limit, or as large as a body may be.
// The memory limit is far above what is needed, and far below what a body once needed.
func TestTheCostOfABodyIsBoundedByItsSize(t *testing.T) {
	long.Test(t)
	race.Skip(t)
	s, _ := newServer(t, new(bool))
	members := func(n int, name, value string) string {
		var b strings.Builder
		for i := range n {
			fmt.Fprintf(&b, `,"%s%d":%s`, name, i, value)
		}
		return b.String()
	}
	for name, c := range map[string]struct {
		path, body string
		status     int
	}{
		"nested lists":        {"/api/v1/tenants/x", `{"name":` + strings.Repeat("[", api.MaxDepth) + strings.Repeat("]", api.MaxDepth) + `}`, 400},
		"far too nested":      {"/api/v1/tenants/x", strings.Repeat(`{"a":`, 800_000), 400},
		"a quote, not nested": {"/api/v1/tenants/x", `{"notes":"` + strings.Repeat(`[{\"`, api.MaxDepth+1) + `"}`, 201},
		"unknown members":     {"/api/v1/tenants/x", `{"name":"x"` + members(200_000, "m", "1") + `}`, 422},
		"odd characters":      {"/api/v1/tenants/x", `{"name":"x"` + members(100_000, `\u0007`, `"\u0007"`) + `}`, 422},
		"unknown routes":      {"/api/v1/tenants/y", `{"routes":{"x":{"requests":1}` + members(99, "r", `{"requests":1}`) + `}}`, 422},
		"a long name":         {"/api/v1/tenants/x", `{"` + strings.Repeat("n", 4_000_000) + `":1}`, 422},
		"networks that are none": {
			"/api/v1/address-lists/x", `{"reason":"r","networks":["x"` + strings.Repeat(`,"10.0.0.x"`, 19_999) + `]}`, 422,
		},
		"too many values": {"/api/v1/address-lists/x", `{"networks":[1` + strings.Repeat(",1", api.MaxValues) + `]}`, 400},
		"too large":       {"/api/v1/tenants/x", `{"notes":"` + strings.Repeat("n", api.MaxBody) + `"}`, 413},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		w := send(t, s, "PUT", c.path, "Bearer "+token, c.body)
		runtime.ReadMemStats(&after)
		if w.Code != c.status {
			t.Errorf("%s: %d, want %d: %.300s", name, w.Code, c.status, w.Body)
		}
		if w.Body.Len() > 64<<10 {
			t.Errorf("%s: a response of %d bytes", name, w.Body.Len())
		}
		if took := after.TotalAlloc - before.TotalAlloc; took > 1<<30 {
			t.Errorf("%s: %d MB allocated for a body of %d KB", name, took>>20, len(c.body)>>10)
		}
	}
}

func TestBodiesAreReadInTheUsualEncodings(t *testing.T) {
	s, _ := newServer(t, new(bool))
	for name, c := range map[string]struct {
		body   string
		status int
		said   string // part of the response
	}{
		"byte-order mark":             {"\uFEFF" + `{"name":"Müller"}`, 201, "Müller"},
		"ISO-8859-1":                  {"{\"name\":\"M\xfcller\"}", 400, "not UTF-8"},
		"UTF-16":                      {"\xff\xfe{\x00}\x00", 400, "not UTF-8"},
		"an emoji as two escapes":     {`{"name":"\ud83d\ude00"}`, 201, "😀"},
		"a bell":                      {`{"name":"ring\u0007"}`, 422, "U+0007"},
		"DEL":                         {"{\"name\":\"x\x7f\"}", 422, "U+007F"},
		"a control character of C1":   {`{"name":"x\u0085y"}`, 422, "U+0085"},
		"a noncharacter":              {`{"name":"x\uffff"}`, 422, "U+FFFF"},
		"lines and tabs in the notes": {`{"notes":"a\r\n\tb"}`, 201, `a\r\n\tb`},
	} {
		w := send(t, s, "PUT", "/api/v1/tenants/t-"+fmt.Sprint(len(name)), "Bearer "+token, c.body)
		if w.Code != c.status || !strings.Contains(w.Body.String(), c.said) || !json.Valid(w.Body.Bytes()) {
			t.Errorf("%s: %d %s; want %d and %q", name, w.Code, w.Body, c.status, c.said)
		}
	}
}
