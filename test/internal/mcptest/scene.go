// Package mcptest has servers and clients of the official Go SDK of MCP, and three gateways between them.
package mcptest

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/drill"
	"sluice/test/internal/issuers"
)

// StartServer starts a server of the official Go SDK, and returns its URL. Each tool returns its name, but wait
// ends only when it is cancelled. /ran has the number of runs of each.
func StartServer(t *testing.T, stateless bool) string {
	var mu sync.Mutex // guards ran
	ran := map[string]int{}
	server := mcp.NewServer(&mcp.Implementation{Name: "test", Version: "1"}, nil)
	for _, name := range []string{"search", "bulk", "wait", "delete_all"} {
		run := func(ctx context.Context, _ *mcp.CallToolRequest) (*mcp.CallToolResult, error) {
			mu.Lock()
			ran[name]++
			mu.Unlock()
			if name == "wait" {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			return &mcp.CallToolResult{Content: []mcp.Content{&mcp.TextContent{Text: name}}}, nil
		}
		server.AddTool(&mcp.Tool{Name: name, InputSchema: json.RawMessage(`{"type": "object"}`)}, run)
	}
	mux := http.NewServeMux()
	mux.Handle("/mcp", mcp.NewStreamableHTTPHandler(func(*http.Request) *mcp.Server { return server },
		&mcp.StreamableHTTPOptions{Stateless: stateless}))
	mux.HandleFunc("/ran", func(w http.ResponseWriter, _ *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		json.NewEncoder(w).Encode(ran)
	})
	s := httptest.NewServer(mux)
	t.Cleanup(func() {
		for session := range server.Sessions() {
			session.Close()
		}
		s.Close()
	})
	return s.URL
}

// ToolRuns returns how often some servers have run a tool.
func ToolRuns(t *testing.T, tool string, servers ...string) (sum int) {
	for _, server := range servers {
		var ran map[string]int
		testkit.NewClient(t, server).Get("/ran").Want(http.StatusOK).JSON(&ran)
		sum += ran[tool]
	}
	return sum
}

// mcpScene is three nodes behind a balancer that takes them in turn. /sessions/mcp leads to two replicas that keep
// sessions, and /stateless/mcp to two that have none. A tenant can afford one call of bulk.
type mcpScene struct {
	*drill.Cluster
	URL      string   // of the balancer
	Replicas []string // those with sessions
	changes  int
}

const mcpSceneRoute = `, {path: /%[1]s/mcp, strip: /%[1]s, service: %[1]s, mcp: {audience: "%[2]s/%[1]s/mcp",
  tools: {bulk: {cost: 600, tiers: [plan]}, wait: {cost: 100, tiers: [plan]},
    "delete_*": {require: ["items:delete"]}}}}`

func StartScene(t *testing.T, replicas ...string) *mcpScene {
	s := &mcpScene{Replicas: replicas}
	var turn atomic.Int64
	proxy := &httputil.ReverseProxy{
		Transport: &http.Transport{DisableKeepAlives: true},
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(must.Get(url.Parse(s.Nodes[turn.Add(1)%3].URL)))
			r.Out.Host = r.In.Host
		},
	}
	balancer := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// Otherwise net/http closes the request's body when the response begins. If the transport has not seen the
		// body's end by then, it cuts the response off.
		must.Do(http.NewResponseController(w).EnableFullDuplex())
		proxy.ServeHTTP(w, r)
	}))
	s.URL = "http://" + balancer.Listener.Addr().String()
	s.Cluster = drill.Start(t, drill.Options{
		Nodes: 3, Partition: "strict", More: "\n  plan: {requests: 1000, per: 30d}",
		Routes: fmt.Sprintf(mcpSceneRoute, "sessions", s.URL) + fmt.Sprintf(mcpSceneRoute, "stateless", s.URL),
		Services: fmt.Sprintf(", sessions: {upstreams: [%q, %q]}, stateless: {upstreams: [%q, %q]}",
			replicas[0], replicas[1], StartServer(t, true), StartServer(t, true)),
	})
	balancer.Start()
	t.Cleanup(func() {
		balancer.CloseClientConnections()
		balancer.Close()
	})
	return s
}

// Token returns the token of a tenant for an endpoint.
func (s *mcpScene) Token(tenant, path string) string {
	return issuers.Token(s.T, s.Issuer, issuer.Claims{Tenant: tenant, Tier: "plan", Audience: []string{s.URL + path}})
}

// Disturb reloads a changed configuration on every node, and then replaces its process.
func (s *mcpScene) Disturb(t *testing.T) {
	s.changes++
	for _, m := range s.Nodes {
		m.Edit(t, "hot", drill.HotLimit+s.changes)
		for _, command := range [][]string{{"reload"}, {"reload", "--upgrade"}} {
			if out, code := cli.Combined(t, append(command, "-c", m.Config)...); code != 0 {
				t.Errorf("%s: exit %d: %s", command, code, out)
			}
		}
	}
}
