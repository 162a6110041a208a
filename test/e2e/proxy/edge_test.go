package proxy

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/gateways"
	"sluice/test/internal/peers"
)

// TestMalformedRequestsNeverReachTheService sends requests that no client library would send.
func TestMalformedRequestsNeverReachTheService(t *testing.T) {
	var reached atomic.Int64
	up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		reached.Add(1)
		io.Copy(io.Discard, r.Body)
	}))
	defer up.Close()
	g := testkit.StartGateway(t, gateways.GuardedConfig, map[string]any{"Upstream": up.URL, "More": "", "Listener": "", "Listeners": ""})
	addr := strings.TrimPrefix(g.URL, "http://")
	for name, c := range map[string]struct{ request, status string }{
		"CL and TE":              {"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", "400"},
		"two lengths":            {"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\nContent-Length: 5\r\n\r\nabcde", "400"},
		"length list":            {"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 4, 5\r\n\r\nabcde", "400"},
		"negative length":        {"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: -1\r\n\r\n", "400"},
		"plus length":            {"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: +1\r\n\r\na", "400"},
		"obs-fold":               {"GET / HTTP/1.1\r\nHost: a\r\nX-A: b\r\n c\r\n\r\n", "400"},
		"space before the colon": {"GET / HTTP/1.1\r\nHost: a\r\nX-A : b\r\n\r\n", "400"},
		"NUL in a value":         {"GET / HTTP/1.1\r\nHost: a\r\nX-A: b\x00c\r\n\r\n", "400"},
		"bare CR in a value":     {"GET / HTTP/1.1\r\nHost: a\r\nX-A: b\rc\r\n\r\n", "400"},
		"no host":                {"GET / HTTP/1.1\r\n\r\n", "400"},
		"two hosts":              {"GET / HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n", "400"},
		"TE of another kind":     {"POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: xchunked\r\n\r\n0\r\n\r\n", "400"},
		"TE twice":               {"POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", "400"},
		"asterisk":               {"GET * HTTP/1.1\r\nHost: a\r\n\r\n", "400"},
		"authority form":         {"GET a:80 HTTP/1.1\r\nHost: a\r\n\r\n", "400"},
		"garbage":                {"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03\r\n\r\n", "400"},
		"version":                {"GET / HTTP/3.7\r\nHost: a\r\n\r\n", "505"},
		"encoded NUL":            {"GET /a%00b HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n", "400"},
		"hidden dot segment":     {"GET /a%2f..%2fb HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n", "400"},
		"malformed escape":       {"GET /a%zz HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n", "400"},
		"header too large":       {"GET / HTTP/1.1\r\nHost: a\r\nX-A: " + strings.Repeat("a", 80<<10) + "\r\n\r\n", "431"},
	} {
		t.Run(name, func(t *testing.T) {
			before := reached.Load()
			got := testkit.Raw(t, addr, c.request, testkit.Timeout)
			if !strings.HasPrefix(got, "HTTP/1.1 "+c.status+" ") && !strings.HasPrefix(got, "HTTP/1.0 "+c.status+" ") {
				t.Errorf("want %s, got %.200q", c.status, got)
			}
			if !strings.Contains(got, "application/problem+json") {
				t.Errorf("no problem+json in %.300q", got)
			}
			if reached.Load() != before {
				t.Error("the service was reached")
			}
		})
	}
	// Here the header is valid and the body is not. The service may get the request, but the gateway must not read
	// the data after the error as another request.
	for name, request := range map[string]string{
		"bad chunk size":            "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\nabc\r\n0\r\n\r\nGET /smuggled HTTP/1.1\r\nHost: a\r\n\r\n",
		"chunk longer than it says": "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nabc\r\n0\r\n\r\nGET /smuggled HTTP/1.1\r\nHost: a\r\n\r\n",
		"NUL in a chunk extension":  "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n1;a=\x00\r\na\r\n0\r\n\r\nGET /smuggled HTTP/1.1\r\nHost: a\r\n\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			got := testkit.Raw(t, addr, request, testkit.Timeout)
			if strings.Count(got, "HTTP/1.1 ") != 1 || !strings.HasPrefix(got, "HTTP/1.1 400 ") {
				t.Errorf("got %q", got)
			}
		})
	}
}

// TestGRPCShapedTraffic sends full-duplex HTTP/2 without TLS through the gateway.
func TestGRPCShapedTraffic(t *testing.T) {
	up, protocols := peers.StartGRPCEcho(t)
	g := testkit.StartGateway(t, strings.Replace(gateways.GuardedConfig, `{upstreams: ["{{.Upstream}}"]}`, peers.GRPCService, 1),
		map[string]any{"Upstream": up.URL, "More": "", "Listener": "", "Listeners": ""})
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	transport := &http.Transport{Protocols: protocols}
	defer transport.CloseIdleConnections()
	feed, resp := peers.CallGRPC(t, ctx, transport, g.URL)
	go func() { io.WriteString(feed, "two"); feed.Close() }()
	rest, err := io.ReadAll(resp.Body)
	if err != nil || string(rest) != "TWO" || resp.Trailer.Get("Grpc-Status") != "0" {
		t.Errorf("%q, %v, trailer %v", rest, err, resp.Trailer)
	}
}
