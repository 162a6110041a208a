//go:build integration

package test

import (
	"context"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/modelcontextprotocol/go-sdk/auth"
	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/modelcontextprotocol/go-sdk/oauthex"

	"sluice/internal/testkit"
)

// withBearer adds a token to each request.
type withBearer string

func (token withBearer) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("Authorization", "Bearer "+string(token))
	return http.DefaultTransport.RoundTrip(r)
}

func connectMCP(t *testing.T, transport *mcp.StreamableClientTransport, version string) *mcp.ClientSession {
	t.Helper()
	client := mcp.NewClient(&mcp.Implementation{Name: "test", Version: "1"}, nil)
	session, err := client.Connect(t.Context(), transport, &mcp.ClientSessionOptions{ProtocolVersion: version})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { session.Close() })
	if got := session.InitializeResult().ProtocolVersion; got != version {
		t.Fatalf("the client speaks %s, want %s", got, version)
	}
	return session
}

func callTool(t *testing.T, session *mcp.ClientSession, name string, isError bool, pattern string) {
	t.Helper()
	result, err := session.CallTool(t.Context(), &mcp.CallToolParams{Name: name})
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	text := result.Content[0].(*mcp.TextContent).Text
	if result.IsError != isError || !regexp.MustCompile(pattern).MatchString(text) {
		t.Fatalf("%s: isError %v, %q; want %v, %s", name, result.IsError, text, isError, pattern)
	}
}

func listAndSearch(t *testing.T, session *mcp.ClientSession) {
	t.Helper()
	list, err := session.ListTools(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, tool := range list.Tools {
		names = append(names, tool.Name)
	}
	if want := []string{"bulk", "search", "wait"}; !slices.Equal(names, want) {
		t.Fatalf("tools %v, want %v", names, want)
	}
	callTool(t, session, "search", false, "^search$")
}

func TestMCPClientsOfGoThroughThreeNodes(t *testing.T) {
	t.Parallel()
	s := startMCPScene(t, startMCPServer(t, false), startMCPServer(t, false))

	t.Run("twenty of each era survive a used-up quota, a reload and an upgrade", func(t *testing.T) {
		var all []*mcp.ClientSession
		for path, version := range map[string]string{"/sessions/mcp": "2025-11-25", "/stateless/mcp": "2026-07-28"} {
			client := &http.Client{Transport: withBearer(s.token("era-"+version, path))}
			for i := range 20 {
				session := connectMCP(t, &mcp.StreamableClientTransport{Endpoint: s.url + path, HTTPClient: client}, version)
				listAndSearch(t, session)
				if i == 0 {
					callTool(t, session, "bulk", false, "^bulk$")
				}
				callTool(t, session, "bulk", true, `has used its 1000 requests .* for \d+ s\. Request id: `)
				all = append(all, session)
			}
		}
		s.disturb(t)
		for _, session := range all {
			listAndSearch(t, session)
		}
		first, second := toolRuns(t, "search", s.replicas[0]), toolRuns(t, "search", s.replicas[1])
		if first == 0 || second == 0 || first+second != 40 {
			t.Errorf("the replicas have run %d and %d calls, want some each and 40 in all", first, second)
		}
	})

	t.Run("one logs in by discovery alone", func(t *testing.T) {
		handler, err := auth.NewAuthorizationCodeHandler(&auth.AuthorizationCodeHandlerConfig{
			PreregisteredClient: &oauthex.ClientCredentials{ClientID: "agent"},
			RedirectURL:         "http://127.0.0.1/callback", AuthorizationCodeFetcher: logInAsAnn,
			AcceptUnadvertisedIss: true,
		})
		if err != nil {
			t.Fatal(err)
		}
		transport := &mcp.StreamableClientTransport{Endpoint: s.url + "/sessions/mcp", OAuthHandler: handler}
		callTool(t, connectMCP(t, transport, "2025-11-25"), "search", false, "^search$")
	})

	t.Run("a call that is cancelled through another node stays billed", s.cancelThroughAnotherNode)
}

// logInAsAnn is the user's browser. It does not follow the redirect to the client.
func logInAsAnn(ctx context.Context, args *auth.AuthorizationArgs) (*auth.AuthorizationResult, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, args.URL+"&login_hint=ann", nil)
	if err != nil {
		return nil, err
	}
	response, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	back, err := response.Location()
	if err != nil {
		return nil, err
	}
	q := back.Query()
	return &auth.AuthorizationResult{Code: q.Get("code"), State: q.Get("state"), Iss: q.Get("iss")}, nil
}

// cancelThroughAnotherNode waits for the server's error, as a client would that wants a refund.
func (s *mcpScene) cancelThroughAnotherNode(t *testing.T) {
	const path = "/sessions/mcp"
	options := []testkit.Option{
		testkit.Bearer(s.token("impatient", path)), testkit.Header("Accept", "application/json, text/event-stream"),
	}
	send := func(node int, message string) (*testkit.Response, error) {
		body := testkit.Body("application/json", []byte(`{"jsonrpc": "2.0", `+message+`}`))
		return testkit.NewClient(t, s.nodes[node].URL).Try(http.MethodPost, path, append(slices.Clip(options), body)...)
	}
	post := func(node int, message string, status int) *testkit.Response {
		t.Helper()
		response, err := send(node, message)
		if err != nil {
			t.Fatal(err)
		}
		return response.Want(status)
	}
	begun := post(0, `"id": 0, "method": "initialize", "params": {"protocolVersion": "2025-11-25", "capabilities": {},
		"clientInfo": {"name": "test", "version": "1"}}`, http.StatusOK)
	options = append(options, testkit.Header("Mcp-Session-Id", begun.Header.Get("Mcp-Session-Id")))
	post(1, `"method": "notifications/initialized"`, http.StatusAccepted)

	ended := make(chan string, 1)
	go func() {
		response, err := send(0, `"id": 1, "method": "tools/call", "params": {"name": "wait"}`)
		if err != nil {
			ended <- err.Error()
			return
		}
		ended <- string(response.Body)
	}()
	testkit.Await(t, "the tool runs", func() bool { return toolRuns(t, "wait", s.replicas...) == 1 })
	post(1, `"method": "notifications/cancelled", "params": {"requestId": 1}`, http.StatusAccepted)
	t.Logf("the cancelled call has ended with: %q", <-ended)

	// With 100 for the cancelled call and 600 for bulk, 300 are left. A refund would leave 400.
	post(0, `"id": 2, "method": "tools/call", "params": {"name": "bulk"}`, http.StatusOK)
	last := post(0, `"id": 3, "method": "tools/call", "params": {"name": "search"}`, http.StatusOK)
	if got := last.Header.Get("RateLimit"); !strings.Contains(got, `"tenant";r=299;`) {
		t.Errorf("RateLimit: %s, want 299 left", got)
	}
}
