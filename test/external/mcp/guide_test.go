package mcp

import (
	"context"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/issuers"
	"sluice/test/internal/mcptest"
)

// aroundMCPGuide is what the guide's example takes for granted.
const aroundMCPGuide = `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
auth: {issuers: [{issuer: "{{.Issuer}}", audience: unused, tier_claim: "{{.TierClaim}}"}]}
tiers: {standard: {requests: 1000}, premium: {requests: 1000, per: 30d}}
logs: {access: {file: "off"}}
`

// mcpGuideScene is a gateway with the guide's first example, before a server that is mounted in FastAPI.
type mcpGuideScene struct {
	*testkit.Gateway
	issuer *issuer.Issuer
	server string
}

// mcpGuidePart returns the first group of a pattern in the guide.
func mcpGuidePart(t *testing.T, pattern string) string {
	page := must.Get(os.ReadFile(filepath.Join(testkit.Root(t), "docs/guides/mcp.md")))
	found := regexp.MustCompile(pattern).FindSubmatch(page)
	if found == nil {
		t.Fatalf("the guide has no %s", pattern)
	}
	return string(found[1])
}

func firstMCPExample(t *testing.T) string { return mcpGuidePart(t, "(?s)```yaml\n(.*?)```") }

// startMCPGuideScene changes only the port in the example. kind is an argument of mounted.py.
func startMCPGuideScene(t *testing.T, kind, example string) *mcpGuideScene {
	address := testkit.FreeAddr(t)
	_, port, _ := strings.Cut(address, ":")
	s := &mcpGuideScene{issuer: issuers.Start(t), server: "http://" + address}
	testkit.Start(t, testkit.Command{
		Path: mcpTool(t, "bin/python"), Args: []string{mcpScript(t, "mounted.py"), port, kind},
		Env: []string{"FASTMCP_CHECK_FOR_UPDATES=off"},
	}).WaitReady(s.server + "/ran")
	config := aroundMCPGuide + strings.ReplaceAll(example, ":8000", ":"+port)
	s.Gateway = testkit.StartGateway(t, config, map[string]any{"Issuer": s.issuer.URL(), "TierClaim": issuer.TierClaim})
	return s
}

// token returns a token as Auth0 issues it to an agent whose user may delete, but has granted only reading.
func (s *mcpGuideScene) token(t *testing.T) string {
	return issuers.Token(t, s.issuer, issuer.Claims{
		Tenant: "acme", Tier: "premium", Audience: []string{"https://api.acme.example/mcp"},
		Permissions: []string{"items:read", "items:delete"}, Extra: map[string]any{"scope": "items:read"},
	})
}

// publicClient reaches the gateway under any name, and reaches nothing else.
type publicClient struct {
	http.Transport
	token string
}

func (c *publicClient) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("Authorization", "Bearer "+c.token)
	return c.Transport.RoundTrip(r)
}

func (s *mcpGuideScene) publicClient(t *testing.T) *http.Client {
	c := &publicClient{token: s.token(t)}
	c.DialContext = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, strings.TrimPrefix(s.URL, "http://"))
	}
	t.Cleanup(c.CloseIdleConnections)
	return &http.Client{Transport: c}
}

const publicMCP = "http://api.acme.example/mcp"

// ping returns the first response to a message under the public name, without following a redirect.
func (s *mcpGuideScene) ping(t *testing.T, url string) *http.Response {
	message := strings.NewReader(`{"jsonrpc": "2.0", "id": 1, "method": "ping"}`)
	r := must.Get(http.NewRequestWithContext(t.Context(), http.MethodPost, url, message))
	r.Header.Set("Content-Type", "application/json")
	response := must.Get(s.publicClient(t).Transport.RoundTrip(r))
	response.Body.Close()
	return response
}

func TestMCPGuideWorksWithServersMountedInFastAPI(t *testing.T) {
	example := firstMCPExample(t)
	withoutRedirect := example + "    " + mcpGuidePart(t, "`(request: .*?)`") + "\n"
	for _, c := range []struct{ name, kind, example, location string }{
		{"FastMCP", "fastmcp", example, "/mcp/"},
		{"the official SDK", "sdk", example, "/mcp/"},
		{"FastMCP without the redirect", "fastmcp", withoutRedirect, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := startMCPGuideScene(t, c.kind, c.example)
			if out, code := cli.Combined(t, "check", s.Config); code != 0 || strings.Contains(out, "warning") {
				t.Errorf("check: exit %d: %s", code, out)
			}
			if got := s.ping(t, publicMCP).Header.Get("Location"); got != c.location {
				t.Fatalf("Location is %q, want %q", got, c.location)
			}
			s.playRules(t)
			s.playOtherClients(t)
		})
	}
}

// playRules tries each rule of the example with the Go client, under the public name.
func (s *mcpGuideScene) playRules(t *testing.T) {
	transport := &mcp.StreamableClientTransport{Endpoint: publicMCP, HTTPClient: s.publicClient(t)}
	session := mcptest.Connect(t, transport, "2025-11-25")
	mcptest.CallTool(t, session, "search", false, "^search$")
	for range 10 {
		mcptest.CallTool(t, session, "export", false, "^export$")
	}
	mcptest.CallTool(t, session, "export", true, "10 requests per day")

	indirect := &mcp.CallToolParams{Name: "call_tool", Arguments: map[string]any{"name": "delete_all"}}
	if result, err := session.CallTool(t.Context(), indirect); err != nil || !result.IsError {
		t.Errorf("call_tool: %+v, %v; want a rejection", result, err)
	}
	if _, err := session.CallTool(t.Context(), &mcp.CallToolParams{Name: "delete_all"}); err == nil {
		t.Error("delete_all gets no challenge")
	}
	if n := mcptest.ToolRuns(t, "delete_all", s.server); n > 0 {
		t.Errorf("delete_all has run %d times", n)
	}
}

func (s *mcpGuideScene) playOtherClients(t *testing.T) {
	script := mcpTool(t, "guide.mjs") // Node looks for packages beside the script
	testkit.CopyProgram(t, mcpScript(t, "guide.mjs"), script)
	node, python := mcpTool(t, "bin/node"), mcpTool(t, "bin/python")
	for _, command := range [][]string{
		{node, script, "sdk"}, {node, script, "client"}, {python, mcpScript(t, "guide.py")},
	} {
		args := append(command[1:], s.URL+"/mcp", s.token(t))
		out, err := exec.CommandContext(t.Context(), command[0], args...).CombinedOutput()
		if err != nil || !strings.Contains(string(out), "finished") {
			t.Errorf("%v: %v: %s", command, err, out)
		}
	}
}

func TestMCPExplainNamesTheHostThatTheOfficialServerRejects(t *testing.T) {
	s := startMCPGuideScene(t, "sdk", strings.Replace(firstMCPExample(t), `, host: "localhost:8000"`, "", 1))
	response := s.ping(t, publicMCP+"/")
	out, _ := cli.Combined(t, "explain", response.Header.Get("X-Request-Id"), "-c", s.Config)
	if response.StatusCode != http.StatusMisdirectedRequest || !strings.Contains(out, "add host: localhost:8000") {
		t.Errorf("status %d, want 421 and the remedy in:\n%s", response.StatusCode, out)
	}
}
