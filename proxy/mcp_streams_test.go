package proxy

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/proxy/upstream"
)

func TestMCPListeningStreamsOutlastTheIdleTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const event = `data: {"jsonrpc":"2.0","method":"notifications/tools/list_changed"}` + "\n\n"
		changed := make(chan struct{})
		g := newSimulatedFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			io.Copy(io.Discard, r.Body)
			w.Header().Set("Content-Type", "text/event-stream")
			w.(http.Flusher).Flush()
			select {
			case <-changed:
				io.WriteString(w, event)
			case <-r.Context().Done():
			}
		}), mcpRoutes)
		g.apply(strings.Replace(g.text, "upstreams:", "timeout: {idle: 50ms}, upstreams:", 1))
		open := func(method, path, message string) io.Reader {
			r := must.Get(http.NewRequestWithContext(t.Context(), method, g.server.URL+path, strings.NewReader(message)))
			r.Header.Set("Authorization", g.token(issuer.Claims{Tenant: "acme"}))
			r.Header.Set("Content-Type", "application/json")
			response := must.Get(g.network.transport.RoundTrip(r))
			t.Cleanup(func() { response.Body.Close() })
			return response.Body
		}
		listening := map[string]io.Reader{
			"GET":                  open(http.MethodGet, "/mcp", ""),
			"subscriptions/listen": open(http.MethodPost, "/mcp", rpc("subscriptions/listen", "{}")),
		}

		// These begin later, and only the timeout ends them.
		io.Copy(io.Discard, open(http.MethodPost, "/mcp", toolCall("search")))
		io.Copy(io.Discard, open(http.MethodGet, "/api/events", ""))

		close(changed)
		for name, stream := range listening {
			if got, err := io.ReadAll(stream); err != nil || string(got) != event {
				t.Errorf("%s: %q, %v; want the event", name, got, err)
			}
		}
	})
}

func TestMCPADrainedReplicaKeepsItsSessionsAndGetsNoNewOnes(t *testing.T) {
	a, second := newAgent(t), httptest.NewServer(newToolServer("b"))
	defer second.Close()
	session := "Mcp-Session-Id: " + a.post("/mcp", rpc("initialize", "{}"), 200).Header.Get("Mcp-Session-Id")
	both := fmt.Sprintf(`balance: round_robin, upstreams: [%q, `, second.URL)
	a.apply(strings.Replace(a.text, `upstreams: [`, both, 1))
	a.deps.Upstreams.Drain([]upstream.EndpointName{{Service: "app", URL: a.upstream.URL}})
	for _, message := range []string{`{"jsonrpc":"2.0","id":1,"result":{"action":"accept"}}`, toolCall("search")} {
		if got := a.post("/mcp", message, 200, session).Header.Get("Seen"); got != "a of-a" {
			t.Errorf("%s is seen as %q, want it in its session", message, got)
		}
		if got := a.post("/mcp", rpc("initialize", "{}"), 200).Header.Get("Seen"); got != "b" {
			t.Errorf("a new session begins at %q, want b", got)
		}
	}
}

func TestMCPUnknownMethodsDoNotEndASession(t *testing.T) {
	a := newAgent(t)
	session := "Mcp-Session-Id: " + a.post("/mcp", rpc("initialize", "{}"), 200).Header.Get("Mcp-Session-Id")
	const notification = `{"jsonrpc":"2.0","method":"notifications/acme/focused"}`
	if got := a.post("/mcp", notification, 202, session); got.body != "" {
		t.Errorf("202 has the body %s", got.body)
	}
	hasText(t, a.post("/plain", notification, 400, session).body, `"code":-32601`)
	hasText(t, a.post("/mcp", rpc("acme/focus", "{}"), 200, session).body, `"code":-32601`)
	if n := a.server.requests.Load(); n != 1 {
		t.Errorf("%d messages have reached the server, want only initialize", n)
	}
	if line := a.lines()[1]; line["status"] != 400.0 {
		t.Errorf("the notification is logged as %v", line)
	}
}
