package proxy

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
)

// realtime responds to each message with sound, a delta, and a usage of 400 tokens in two frames.
func realtime(w http.ResponseWriter, r *http.Request) {
	c, err := websocket.Accept(w, r, &websocket.AcceptOptions{CompressionMode: websocket.CompressionContextTakeover})
	if err != nil {
		return
	}
	defer c.CloseNow()
	ctx := context.WithoutCancel(r.Context())
	c.Write(ctx, websocket.MessageText, []byte(`{"type":"session.created","session":{"model":"voice"}}`))
	for {
		_, asked, err := c.Read(ctx)
		if err != nil {
			return
		}
		if string(asked) == "wait" {
			continue
		}
		c.Write(ctx, websocket.MessageBinary, []byte("\xff"+`{"usage":{"input_tokens":9999}}`))
		c.Write(ctx, websocket.MessageText, []byte(`{"type":"response.output_text.delta","delta":"twelve bytes"}`))
		if string(asked) == "never end" {
			continue
		}
		message, err := c.Writer(ctx, websocket.MessageText)
		if err != nil {
			return
		}
		io.WriteString(message, `{"response":{"output":"`+strings.Repeat("word ", 200)+`","usage":{"input_tokens":3`)
		io.WriteString(message, `00,"output_tokens":100,"input_token_details":{"cached_tokens":50}}}}`)
		message.Close()
	}
}

// talk opens a WebSocket, and asks until the connection ends or all is said. It returns the status of its end.
func (f *fixture) talk(mode websocket.CompressionMode, said ...string) websocket.StatusCode {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(f.t.Context(), testkit.Timeout)
	defer cancel()
	c, _, err := websocket.Dial(ctx, f.server.URL, &websocket.DialOptions{ // Dial has closed it
		CompressionMode: mode, HTTPHeader: http.Header{"Authorization": {f.token(issuer.Claims{Tenant: "acme"})}},
	})
	if err != nil {
		f.t.Fatal(err)
	}
	defer c.CloseNow()
	for _, text := range said {
		c.Write(ctx, websocket.MessageText, []byte(text))
		for range 3 { // one of the first three is that of the session
			if _, _, err := c.Read(ctx); err != nil {
				return websocket.CloseStatus(err)
			}
		}
	}
	return websocket.StatusNormalClosure
}

func TestAWebSocketIsChargedForEachResponse(t *testing.T) {
	for name, mode := range map[string]websocket.CompressionMode{
		"plain": websocket.CompressionDisabled, "compressed": websocket.CompressionContextTakeover,
		"each message compressed alone": websocket.CompressionNoContextTakeover,
	} {
		t.Run(name, func(t *testing.T) {
			g := newFixture(t, http.HandlerFunc(realtime),
				"routes: [{path: /*, service: app, limit: {budget: 5000, cost: {from: usage}}}]\n")
			g.talk(mode, "one", "two", "never end")
			g.spent("acme", "", 803)
			g.usageReport(1, "tenant", `acme: 1 served, {"cost":{"tokens":803,"units":1},"estimated":{"tokens":3},`+
				`"estimated_requests":1,"tokens":{"voice":{"cache_read":100,"cache_write":0,"input":500,"output":203}}}`)
		})
	}
}

func TestAWebSocketEndsWithItsBudget(t *testing.T) {
	for name, c := range map[string]struct{ configuration, byTier, overage string }{
		"of a route": {"routes: [{path: /*, service: app, limit: {budget: 700, cost: {from: usage}}}]\n", "", ""},
		"with overage": {`tiers: {standard: {limits: [{requests: 9}, {name: ai, budget: 300, unit: tokens, overage: 400, per: month}]}}
routes: [{path: /*, service: app, cost: {from: usage, quota: false}}]
`, `"by_tier":{"standard":{"overage":{"ai":400}}},`, `"overage":{"ai":400},`},
	} {
		t.Run(name, func(t *testing.T) {
			g := newFixture(t, http.HandlerFunc(realtime), c.configuration)
			if got := g.talk(websocket.CompressionDisabled, "one", "two", "wait"); got != websocket.StatusPolicyViolation {
				t.Errorf("the connection ends with %v", got)
			}
			g.usageReport(1, "tenant", `acme: 1 served, {`+c.byTier+`"cost":{"tokens":800,"units":1},`+c.overage+
				`"tokens":{"voice":{"cache_read":100,"cache_write":0,"input":500,"output":200}}}`)
		})
	}
}
