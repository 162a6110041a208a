package proxy

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/must"
)

func TestMCPListeningStreamsOutlastTheIdleTimeout(t *testing.T) {
	const event = `data: {"jsonrpc":"2.0","method":"notifications/tools/list_changed"}` + "\n\n"
	changed := make(chan struct{})
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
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
		response := must.Get(http.DefaultTransport.RoundTrip(r))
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
}
