package mcptest

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"sluice/internal/testkit"
)

func Connect(t *testing.T, transport *mcp.StreamableClientTransport, version string) *mcp.ClientSession {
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

func CallTool(t *testing.T, session *mcp.ClientSession, name string, isError bool, pattern string) {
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

// CancelThroughAnotherNode waits for the server's error, as a client would that wants a refund.
func (s *mcpScene) CancelThroughAnotherNode(t *testing.T) {
	const path = "/sessions/mcp"
	options := []testkit.Option{
		testkit.Bearer(s.Token("impatient", path)), testkit.Header("Accept", "application/json, text/event-stream"),
	}
	send := func(node int, message string) (*testkit.Response, error) {
		body := testkit.Body("application/json", []byte(`{"jsonrpc": "2.0", `+message+`}`))
		return testkit.NewClient(t, s.Nodes[node].URL).Try(http.MethodPost, path, append(slices.Clip(options), body)...)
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
	testkit.Await(t, "the tool runs", func() bool { return ToolRuns(t, "wait", s.Replicas...) == 1 })
	post(1, `"method": "notifications/cancelled", "params": {"requestId": 1}`, http.StatusAccepted)
	t.Logf("the cancelled call has ended with: %q", <-ended)

	// With 100 for the cancelled call and 600 for bulk, 300 are left. A refund would leave 400.
	post(0, `"id": 2, "method": "tools/call", "params": {"name": "bulk"}`, http.StatusOK)
	last := post(0, `"id": 3, "method": "tools/call", "params": {"name": "search"}`, http.StatusOK)
	if got := last.Header.Get("RateLimit"); !strings.Contains(got, `"tenant";r=299;`) {
		t.Errorf("RateLimit: %s, want 299 left", got)
	}
}
