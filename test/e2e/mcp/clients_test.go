package mcp

import (
	"context"
	"net/http"
	"slices"
	"testing"

	"github.com/modelcontextprotocol/go-sdk/auth"
	"github.com/modelcontextprotocol/go-sdk/mcp"
	"github.com/modelcontextprotocol/go-sdk/oauthex"

	"sluice/test/internal/mcptest"
)

// withBearer adds a token to each request.
type withBearer string

func (token withBearer) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("Authorization", "Bearer "+string(token))
	return http.DefaultTransport.RoundTrip(r)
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
	mcptest.CallTool(t, session, "search", false, "^search$")
}

func TestMCPClientsOfGoThroughThreeNodes(t *testing.T) {
	t.Parallel()
	s := mcptest.StartScene(t, mcptest.StartServer(t, false), mcptest.StartServer(t, false))

	t.Run("twenty of each era survive a used-up quota, a reload and an upgrade", func(t *testing.T) {
		var all []*mcp.ClientSession
		for path, version := range map[string]string{"/sessions/mcp": "2025-11-25", "/stateless/mcp": "2026-07-28"} {
			client := &http.Client{Transport: withBearer(s.Token("era-"+version, path))}
			for i := range 20 {
				session := mcptest.Connect(t, &mcp.StreamableClientTransport{Endpoint: s.URL + path, HTTPClient: client}, version)
				listAndSearch(t, session)
				if i == 0 {
					mcptest.CallTool(t, session, "bulk", false, "^bulk$")
				}
				mcptest.CallTool(t, session, "bulk", true, `has used its 1000 requests .* for \d+ s\. Request id: `)
				all = append(all, session)
			}
		}
		s.Disturb(t)
		for _, session := range all {
			listAndSearch(t, session)
		}
		first, second := mcptest.ToolRuns(t, "search", s.Replicas[0]), mcptest.ToolRuns(t, "search", s.Replicas[1])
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
		transport := &mcp.StreamableClientTransport{Endpoint: s.URL + "/sessions/mcp", OAuthHandler: handler}
		mcptest.CallTool(t, mcptest.Connect(t, transport, "2025-11-25"), "search", false, "^search$")
	})

	t.Run("a call that is cancelled through another node stays billed", s.CancelThroughAnotherNode)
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
