package proxy

import (
	"context"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/internal/must"
	"sluice/internal/testkit/long"
	"sluice/proxy/outcome"
)

// Real sockets keep a fake clock from advancing, so all clients wait together, once. A longer wait changes no result.
func TestAClientThatHasWaitedInVainDoesNotPay(t *testing.T) {
	long.Test(t)
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	unfinished, upload := io.Pipe()
	context.AfterFunc(ctx, func() { upload.CloseWithError(ctx.Err()) })
	call := func() io.Reader { return strings.NewReader(toolCall("other")) }
	cases := []struct {
		name, target string
		content      io.Reader
		then         string // a further MCP message
		charged      bool
	}{
		{name: "no body", target: "/api/x?wait"},
		{name: "a body", target: "/api/x?wait", content: call()},
		{name: "a long body", target: "/api/x?wait", content: io.MultiReader(strings.NewReader(paddedNote("", 2<<20)))},
		{name: "half a body", target: "/api/x?wait&unread", content: io.MultiReader(call(), unfinished), charged: true},
		{name: "a response has begun", target: "/api/x?wait&ask=1", charged: true},
		{name: "a call", target: "/mcp?wait", content: call()},
		{name: "a cancelled call", target: "/mcp?wait", content: call(), charged: true,
			then: `{"jsonrpc":"2.0","method":"notifications/cancelled","params":{"requestId":7}}`},
	}
	var agents []*agent
	var clients sync.WaitGroup
	for _, c := range cases {
		a := newAgent(t)
		agents = append(agents, a)
		r := must.Get(http.NewRequestWithContext(ctx, http.MethodPost, a.fixture.server.URL+c.target, c.content))
		r.Header.Set("Authorization", strings.TrimPrefix(a.credential, "Authorization: "))
		r.Header.Set("Content-Type", "application/json")
		clients.Go(func() {
			if resp, err := http.DefaultTransport.RoundTrip(r); err == nil {
				io.Copy(io.Discard, resp.Body)
				resp.Body.Close()
			}
		})
		<-a.server.waiting
		if c.then != "" {
			a.do(http.MethodPost, "/mcp", strings.NewReader(c.then), "Content-Type: application/json", a.credential)
		}
	}
	time.Sleep(outcome.Patience)
	leave()
	clients.Wait()
	for i, a := range agents {
		a.awaitVerdicts()
		close(a.server.release)
		used, counted := "tenant 1/1000", " 1/0/1 0"
		if cases[i].charged {
			used, counted = "tenant 1/1000, plan 1/10", " 1/0/0 1"
		}
		a.has(used)
		if got := a.billed(); !strings.Contains(got, counted) {
			t.Errorf("%s: usage is %s, want%s", cases[i].name, got, counted)
		}
	}
}
