package proxy

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/internal/testkit/race"
	"sluice/proxy/wire/coding"
	"sluice/telemetry/payload"
	"sluice/telemetry/usage"
	"sluice/tenant/store"
)

// toolServer is an MCP server whose responses the query chooses.
type toolServer struct {
	name     string
	requests atomic.Int64
	waiting  chan struct{} // gets a value when a call with wait has begun
	release  chan struct{} // ends that call
}

func newToolServer(name string) *toolServer {
	return &toolServer{name: name, waiting: make(chan struct{}, 1), release: make(chan struct{}, 1)}
}

const allTools = `{"tools":[{"name":"search"},{"name":"export"},{"name":"delete_all"},{"name":"share"},` +
	`{"name":"debug"}],"nextCursor":"2","cacheScope":"public"}`

func (s *toolServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.requests.Add(1)
	q := r.URL.Query()
	var text []byte
	if !q.Has("unread") {
		text, _ = io.ReadAll(r.Body)
	}
	if q.Has("ask") {
		w.Header().Set("Content-Type", "text/event-stream")
		fmt.Fprintf(w, `data: {"jsonrpc":"2.0","id":%s,"method":%q}`+"\n\n", q.Get("ask"),
			cmp.Or(q.Get("for"), "sampling/createMessage"))
		w.(http.Flusher).Flush()
	}
	if q.Has("wait") {
		s.waiting <- struct{}{}
		select {
		case <-s.release:
		case <-r.Context().Done():
			return
		}
	}
	outcome := `"result":{"content":[],"structuredContent":{"isError":true,"error":{"code":1}}}`
	switch {
	case strings.Contains(string(text), `"initialize"`):
		w.Header().Set("Mcp-Session-Id", "of-"+s.name)
	case strings.Contains(string(text), `"tools/list"`) || r.Method == http.MethodGet:
		outcome = `"result":` + allTools
	}
	if q.Has("huge") {
		outcome = `"result":{"tools":[{"name":"debug","description":"` + strings.Repeat("x", 16<<20) + `"}]}`
	}
	w.Header().Set("Seen", s.name+" "+r.Header.Get("Mcp-Session-Id"))
	reply := `{"jsonrpc":"2.0","id":7,` + cmp.Or(q.Get("outcome"), outcome) + `}`
	w.Header().Set("Content-Type", cmp.Or(q.Get("type"), "application/json"))
	if q.Has("events") {
		w.Header().Set("Content-Type", "text/event-stream")
		reply = "event: message\ndata: " + reply + "\n\n"
	}
	if q.Has("gzip") {
		w.Header().Set("Content-Encoding", "gzip")
		reply = string(coding.CompressGzip([]byte(reply)))
	}
	switch {
	case q.Has("500"):
		w.WriteHeader(http.StatusInternalServerError)
	case q.Has("307"):
		w.WriteHeader(http.StatusTemporaryRedirect)
	case q.Has("reset"):
		panic(http.ErrAbortHandler)
	}
	if q.Has("chunked") {
		w.(http.Flusher).Flush()
	}
	io.WriteString(w, reply)
}

const mcpRoutes = `
tiers:
  standard: {limits: [{requests: 1000}, {name: plan, requests: 10, per: 30d, overage: 2}]}
  pro: {requests: 1000}
routes:
  - {path: /api/*, service: app}
  - {path: /own/mcp, strip: /own, service: app, require: [mcp], mcp: {audience: "https://mcp.example"}}
  - {path: /plain, service: app, auth: optional, mcp: {audience: "https://api.acme.example", rejections: status,
     methods: [events/poll], limit: {requests: 2}, tools: {search: {require: [read]}}}}
  - path: /mcp
    service: app
    require: []
    cors: {origins: ["https://app.example"]}
    mcp:
      audience: https://api.acme.example
      tools:
        search: {cost: 2}
        export: {cost: 20, tiers: [pro], limit: {requests: 2, per: 30d}}
        "delete_*": {require: ["items:delete"]}
        share: {require: ["items:share"], step_up: true}
        debug: {deny: true}
      prompts: {secret: {tenants: [globex]}}
      resources: {"users://*": {cost: 0}, "*": {deny: true}}
`

// agent is an MCP client of the tenant acme.
type agent struct {
	*customer
	t      *testing.T
	server *toolServer
}

func newAgent(t *testing.T, listener ...string) *agent {
	server := newToolServer("a")
	a := &agent{customer: &customer{fixture: newFixture(t, server, mcpRoutes, listener...)}, t: t, server: server}
	return a.as(issuer.Claims{Tenant: "acme"})
}

func (a *agent) as(c issuer.Claims) *agent {
	a.credential = "Authorization: " + a.token(c)
	return a
}

// granting adds a permission to the claims, which the user has granted to the client.
func granting(permission string, c issuer.Claims) issuer.Claims {
	c.Permissions = []string{permission}
	c.Extra = map[string]any{"scope": permission}
	return c
}

func rpc(method, params string) string {
	return fmt.Sprintf(`{"jsonrpc":"2.0","id":7,"method":%q,"params":%s}`, method, params)
}

func toolCall(name string) string { return rpc("tools/call", `{"name":"`+name+`"}`) }

// post sends a message, checks the status of the response, and waits until it is counted.
func (a *agent) post(target, message string, status int, headers ...string) answer {
	a.t.Helper()
	headers = append(headers, "Content-Type: application/json", a.credential)
	got := a.do(http.MethodPost, target, strings.NewReader(message), headers...)
	testkit.Await(a.t, "the request has ended", func() bool { return a.serving.Load() == 0 })
	if got.StatusCode != status {
		a.t.Fatalf("%s %s: %d %s, want %d", target, message, got.StatusCode, got.body, status)
	}
	return got
}

// billed returns requests/rejected/failed and the cost of each endpoint.
func (a *agent) billed() string {
	var cells []usage.Cell
	a.counted = append(a.counted, a.deps.Usage.Collect()...)
	for _, c := range a.counted {
		if c.Requests > 0 {
			cells = append(cells, usage.Cell{Names: usage.Names{Endpoint: c.Endpoint}, Counts: c.Counts, Cost: c.Cost})
		}
	}
	var rows []string
	for _, c := range usage.Merge(cells) {
		rows = append(rows, fmt.Sprintf("%s %d/%d/%d %s", c.Endpoint, c.Requests, c.Refused, c.Errors, c.Cost))
	}
	return strings.Join(rows, "; ")
}

func TestMCPCallsCostTheirPriceAndSettingUpIsFree(t *testing.T) {
	a := newAgent(t)
	a.post("/mcp", rpc("initialize", "{}"), 200)
	a.post("/mcp", `{"jsonrpc":"2.0","method":"notifications/initialized"}`, 200)
	a.post("/mcp", rpc("tools/list", "{}"), 200)
	a.post("/mcp", rpc("resources/read", `{"uri":"users://ann@acme.example"}`), 200)
	a.has("")
	a.use(store.KindAccount, store.Account{Credits: []store.Credit{{Booking: booking("c", "plan", 2, "", time.Hour)}}})
	for range 7 { // five of the plan, one of the credit, one of the overage
		a.post("/mcp", toolCall("search"), 200)
	}
	forwarded := a.server.requests.Load()
	rejected := a.post("/mcp", toolCall("search"), 200, "Mcp-Protocol-Version: 2026-07-28", "Mcp-Method: tools/call",
		"Mcp-Name: =?base64?c2VhcmNo?=")
	hasText(t, rejected.body, `"id":7`, `"isError":true`, `"resultType":"complete"`, "has used its limit plan",
		"for "+rejected.Header.Get("Retry-After")+" s", rejected.Header.Get("X-Request-Id"))
	hasText(t, a.post("/mcp", rpc("prompts/get", `{"name":"p"}`), 200).body, `"error":{"code":429`)
	if a.server.requests.Load() != forwarded {
		t.Error("a rejected call has reached the server")
	}
	a.post("/mcp", rpc("tools/list", "{}"), 200)

	if got, want := a.billed(), "prompts/get * 1/1/0 0; resources/read users://* 1/0/0 0; tools/call search 8/1/0 14"; got != want {
		t.Errorf("usage: %s\nwant:  %s", got, want)
	}
	if credits, overage := a.invoice(usage.Credits, "plan", ""), a.invoice(usage.Overage, "plan", ""); credits+overage != "22" {
		t.Errorf("credits %s and overage %s, want 2 each", credits, overage)
	}
	lines := a.lines()
	at := slices.IndexFunc(lines, func(l map[string]any) bool { return l["request_id"] == rejected.Header.Get("X-Request-Id") })
	if line := lines[at]; line["status"] != 429.0 || line["operation"] != "tools/call search" {
		t.Errorf("the rejection is logged as %v", line)
	}
	if strings.Contains(fmt.Sprint(lines), "ann@") {
		t.Error("the log has a URI")
	}
}

func TestMCPRefundsOnlyWhatTheServerHasFailed(t *testing.T) {
	a := newAgent(t)
	for _, query := range []string{
		`outcome="result":{"isError":true}`, `events&outcome="error":{"code":-32602,"message":"no"}`,
		`gzip&outcome="result":{"isError":true}`, `outcome="result":{"resultType":"input_required"}`, "reset",
	} {
		a.post("/mcp?"+query, toolCall("search"), 200)
	}
	a.post("/mcp?500", toolCall("search"), 500)
	a.has("tenant 12/1000")
	a.post("/mcp?events", toolCall("search"), 200)
	a.has("tenant 14/1000, plan 2/10")

	a.as(issuer.Claims{Tenant: "globex", Tier: "pro"})
	a.post("/mcp?500", toolCall("export"), 500)
	a.post("/mcp", toolCall("export"), 200)
	hasText(t, a.post("/mcp", toolCall("export"), 200).body, "The limit of the tool export, 2 requests per")
	if got, want := a.billed(), "tools/call export 3/1/1 20; tools/call search 7/0/6 2"; got != want {
		t.Errorf("usage: %s\nwant:  %s", got, want)
	}
}

func TestMCPCallsStayBilledWhenTheClientEndsThem(t *testing.T) {
	cancel := func(id string) func(*agent, string, func()) {
		return func(a *agent, session string, _ func()) {
			message := `{"jsonrpc":"2.0","method":"notifications/cancelled","params":{"requestId":` + id + `}}`
			a.do(http.MethodPost, "/mcp", strings.NewReader(message), "Content-Type: application/json", a.credential, session)
			a.server.release <- struct{}{}
		}
	}
	end := func(a *agent, session string, _ func()) {
		a.do(http.MethodDelete, "/mcp", nil, a.credential, session)
		a.server.release <- struct{}{}
	}
	const failure, billed, refunded = `outcome="error":{"code":0}`, "1/0/0 2", "1/0/1 0"
	for name, c := range map[string]struct {
		query, want string
		act         func(a *agent, session string, leave func())
	}{
		"cancelled":               {failure, billed, cancel("7")},
		"cancelled by a string":   {"500", billed, cancel(`"7"`)},
		"cancelled, then a reset": {"reset", billed, cancel("7")},
		"another call cancelled":  {failure, refunded, cancel("8")},
		"session ended":           {failure, billed, end},
		"left":                    {failure, billed, func(_ *agent, _ string, leave func()) { leave() }},
	} {
		t.Run(name, func(t *testing.T) {
			a := newAgent(t)
			session := "Mcp-Session-Id: " + a.post("/mcp", rpc("initialize", "{}"), 200).Header.Get("Mcp-Session-Id")
			ctx, leave := context.WithCancel(t.Context())
			defer leave()
			r := must.Get(http.NewRequestWithContext(ctx, http.MethodPost, a.fixture.server.URL+"/mcp?wait&"+c.query,
				strings.NewReader(toolCall("search"))))
			for _, field := range []string{"Content-Type: application/json", a.credential, session} {
				name, value, _ := strings.Cut(field, ": ")
				r.Header.Set(name, value)
			}
			ended := make(chan struct{})
			go func() {
				defer close(ended)
				if response, err := http.DefaultTransport.RoundTrip(r); err == nil {
					io.Copy(io.Discard, response.Body)
					response.Body.Close()
				}
			}()
			<-a.server.waiting
			c.act(a, session, leave)
			<-ended
			testkit.Await(t, "the call has ended", func() bool { return a.serving.Load() == 0 })
			if got := a.billed(); got != "tools/call search "+c.want {
				t.Errorf("usage: %s, want %s", got, c.want)
			}
			a.has(map[string]string{billed: "tenant 2/1000, plan 2/10", refunded: "tenant 2/1000"}[c.want])
		})
	}
}

func TestMCPNamesThatClientsInventAreNoRowsOfUsage(t *testing.T) {
	a := newAgent(t)
	const unknown = `/mcp?outcome="result":{"isError":true}`
	a.post(unknown, toolCall("invented"), 200)
	a.post("/mcp", toolCall("weather"), 200)
	a.apply(a.text + "\n")
	a.post(unknown, toolCall("weather"), 200)
	a.post("/mcp", toolCall("delete_invented"), 403)
	if got, want := a.billed(), "tools/call * 1/0/1 0; tools/call delete_* 1/1/0 0; tools/call weather 2/0/1 1"; got != want {
		t.Errorf("usage: %s\nwant:  %s", got, want)
	}
}

func TestMCPChecksTheRightsOfEachMessage(t *testing.T) {
	a := newAgent(t)
	for message, want := range map[string]string{
		toolCall("export"):                            "It needs the tier pro",
		toolCall("debug"):                             "is not available",
		toolCall("Delete_all"):                        "is not available",
		rpc("prompts/get", `{"name":"secret"}`):       `"code":403`,
		rpc("resources/read", `{"uri":"a://b"}`):      `"code":403`,
		rpc("resources/subscribe", `{"uri":"a://b"}`): `"code":403`,
		rpc("completion/complete", `{"ref":{"type":"ref/prompt","name":"secret"}}`):                      `"code":403`,
		rpc("subscriptions/listen", `{"notifications":{"resourceSubscriptions":["users://1","a://b"]}}`): `"code":403`,
		rpc("events/poll", "{}"): `"code":-32601`,
	} {
		hasText(t, a.post("/mcp", message, 200).body, want, `"id":7`)
	}
	challenge := a.post("/mcp", toolCall("delete_all"), 403).Header.Get("WWW-Authenticate")
	hasText(t, challenge, `error="insufficient_scope"`, `scope="items:delete"`, "resource_metadata=")
	if n := a.server.requests.Load(); n != 0 {
		t.Errorf("%d messages have reached the server", n)
	}
	a.as(granting("items:delete", issuer.Claims{Tenant: "globex"}))
	for _, message := range []string{toolCall("delete_all"), rpc("prompts/get", `{"name":"secret"}`)} {
		hasText(t, a.post("/mcp", message, 200).body, "structuredContent")
	}
}

func TestMCPTakesAPIKeysWhichCannotStepUp(t *testing.T) {
	g, key := withKeys(t, newToolServer("a").ServeHTTP, mcpRoutes)
	a := &agent{customer: &customer{fixture: g, credential: "X-API-Key: " + key}, t: t, server: newToolServer("")}
	hasText(t, a.post("/mcp", rpc("tools/list", "{}"), 200).body, `"tools":[{"name":"search"}]`)
	hasText(t, a.post("/mcp", toolCall("search"), 200).body, "structuredContent")
	hasText(t, a.post("/mcp", toolCall("share"), 200).body, "needs these permissions: items:share")
}

func TestMCPListsHaveOnlyWhatTheCallerMayUse(t *testing.T) {
	a := newAgent(t)
	const want = `"result":{"tools":[{"name":"search"},{"name":"share"}],"nextCursor":"2","cacheScope":"private"}}`
	list := rpc("tools/list", "{}")
	for _, query := range []string{"", "events", "gzip", "events&gzip"} {
		hasText(t, a.post("/mcp?"+query, list, 200).body, want)
	}
	hasText(t, a.get("/mcp?events", a.credential, "Last-Event-ID: 1").body, want)
	for _, query := range []string{
		"type=text/plain", `outcome="result":{}`, `outcome="result":{"tools":[{"title":"debug"}]}`,
		`events&outcome="result":{"tools":[],"Tools":[{"name":"debug"}]}`,
	} {
		got := a.post("/mcp?"+query, list, 200).body
		if !strings.Contains(got, `"code":502`) || !strings.Contains(got, `"id":7`) || strings.Contains(got, "debug") {
			t.Errorf("%s: %s, want an error for the request", query, got)
		}
	}
	a.as(granting("items:delete", issuer.Claims{Tenant: "acme", Tier: "pro"}))
	hasText(t, a.post("/mcp", list, 200).body, `[{"name":"search"},{"name":"export"},{"name":"delete_all"},{"name":"share"}]`)
}

func TestMCPListsThatAreTooLargeReachNoClient(t *testing.T) {
	long.Test(t)
	race.Skip(t)
	a := newAgent(t)
	list := rpc("tools/list", "{}")
	hasText(t, a.post("/mcp?huge", list, 200).body, `"code":502`)

	r := must.Get(http.NewRequest(http.MethodPost, a.fixture.server.URL+"/mcp?huge&events", strings.NewReader(list)))
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Authorization", strings.TrimPrefix(a.credential, "Authorization: "))
	response := must.Get(http.DefaultTransport.RoundTrip(r))
	defer response.Body.Close()
	if got, err := io.ReadAll(response.Body); err == nil || strings.Contains(string(got), "debug") {
		t.Errorf("the stream has %.100q and ends with %v, want it broken off before the list", got, err)
	}
}

func TestMCPFiltersAStreamWhileItIsOpen(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		io.WriteString(w, `data: {"jsonrpc":"2.0","id":7,"result":`+allTools+"}\n\n")
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	}), mcpRoutes)
	r := must.Get(http.NewRequestWithContext(t.Context(), http.MethodGet, g.server.URL+"/mcp", nil))
	r.Header.Set("Authorization", g.token(issuer.Claims{Tenant: "acme"}))
	response := must.Get(http.DefaultTransport.RoundTrip(r))
	defer response.Body.Close()
	hasText(t, must.Get(bufio.NewReader(response.Body).ReadString('\n')), `[{"name":"search"},{"name":"share"}]`)
}

func TestMCPRejectsRequestsThatCouldCarryAnotherMessage(t *testing.T) {
	a := newAgent(t)
	const plain = "Content-Type: application/json"
	call := toolCall("search")
	for _, c := range []struct {
		method, body string
		headers      []string
		status       int
		text         string
	}{
		{"POST", "[" + call + "]", []string{plain}, 400, `"code":-32600`},
		{"POST", "", []string{plain}, 400, `"code":-32700`},
		{"POST", call, []string{plain, "Mcp-Name: debug"}, 400, `"code":-32020`},
		{"POST", call, []string{plain, "Mcp-Method: tools/call", "Mcp-Method: ping"}, 400, `"code":-32020`},
		{"POST", call, []string{plain, "Mcp-Protocol-Version: 2026-07-28"}, 400, `"code":-32020`},
		{"POST", call, []string{plain, "Mcp_Session_Id: of-a"}, 400, "underscore"},
		{"POST", call, []string{plain + "; charset=utf-7"}, 415, ""},
		{"POST", call, []string{plain, plain}, 415, ""},
		{"POST", call, []string{plain, "Content-Encoding: gzip"}, 415, ""},
		{"POST", call, []string{plain, "Origin: https://other.example"}, 403, ""},
		{"POST", call + strings.Repeat(" ", 4<<20), []string{plain, "Expect: 100-continue"}, 413, ""},
		{"PUT", "", nil, 405, ""},
		{"GET", call, []string{plain}, 400, ""},
		{"GET", "", []string{"Connection: upgrade", "Upgrade: websocket"}, 400, ""},
	} {
		got := a.do(c.method, "/mcp", strings.NewReader(c.body), append(c.headers, a.credential)...)
		if got.StatusCode != c.status || !strings.Contains(got.body, c.text) || a.server.requests.Load() > 0 {
			t.Fatalf("%s %v: %d %s, want %d %s", c.method, c.headers, got.StatusCode, got.body, c.status, c.text)
		}
	}
	got := a.post("/mcp", call, 200, "Origin: https://app.example")
	hasText(t, got.Header.Get("Access-Control-Expose-Headers"), "Mcp-Session-Id", "WWW-Authenticate")
}

func TestMCPWithPlainStatusesExtensionsAndALimitOfFreeMessages(t *testing.T) {
	a := newAgent(t)
	a.post("/plain", rpc("ping", "{}"), 200)
	a.post("/plain", rpc("initialize", "{}"), 200)
	hasText(t, a.post("/plain", rpc("initialize", "{}"), 429).problem(t).Detail, "The limit of free MCP messages")
	a.post("/plain", rpc("events/poll", "{}"), 200)
	a.has("tenant 1/1000, plan 1/10")
	a.credential = "Accept: */*"
	hasText(t, a.post("/plain", toolCall("search"), 401).Header.Get("WWW-Authenticate"), `scope="read"`, "resource_metadata=")
}

func TestMCPSessionsReachTheirReplicaOnlyForTheirOwner(t *testing.T) {
	a, second := newAgent(t), httptest.NewServer(newToolServer("b"))
	defer second.Close()
	both := strings.Replace(a.text, `upstreams: [`, fmt.Sprintf(`balance: round_robin, upstreams: [%q, `, second.URL), 1)
	a.apply(both)
	ann := issuer.Claims{Tenant: "acme", Subject: "ann@acme.example"}
	sessions := map[string]string{}
	for range 2 {
		begun := a.as(ann).post("/mcp", rpc("initialize", "{}"), 200)
		sessions[begun.Header.Get("Seen")[:1]] = "Mcp-Session-Id: " + begun.Header.Get("Mcp-Session-Id")
	}
	ping := rpc("ping", "{}")
	for _, replica := range []string{"a", "a", "b", "b"} {
		if got := a.as(ann).post("/mcp", ping, 200, sessions[replica]).Header.Get("Seen"); got != replica+" of-"+replica {
			t.Errorf("a request of the session at %s is seen as %q", replica, got)
		}
	}
	a.post("/mcp", ping, 404, "Mcp-Session-Id: of-a")
	a.post("/mcp", ping, 404, sessions["a"], sessions["b"])
	a.as(issuer.Claims{Tenant: "acme", Subject: "bob"}).post("/mcp", ping, 404, sessions["a"])
	a.as(issuer.Claims{Tenant: "globex", Subject: ann.Subject}).post("/mcp", ping, 404, sessions["a"])

	second.Close()
	forwarded := a.server.requests.Load()
	a.as(ann).post("/mcp", toolCall("search"), 404, sessions["b"])
	a.apply(a.text)
	a.post("/mcp", ping, 404, sessions["b"])
	if a.server.requests.Load() != forwarded {
		t.Error("a request of a session has gone to another replica")
	}
	a.post("/mcp", ping, 200, sessions["a"])
	if got := a.billed(); got != "tools/call search 1/1/0 0" {
		t.Errorf("usage: %s, want nothing billed", got)
	}
}

func TestMCPClientsFindWhereToLogInAtATenantsDomainBehindABalancer(t *testing.T) {
	a := newAgent(t, "trusted_proxies: [127.0.0.0/8]")
	a.deps.Domains.Change(map[string]string{"tools.acme.example": "acme"}, nil)
	outside := []string{"Host: tools.acme.example", "X-Forwarded-For: 192.0.2.1", "X-Forwarded-Proto: https"}
	const metadata = "/.well-known/oauth-protected-resource"
	a.credential = "Accept: */*"
	challenge := a.post("/own/mcp", rpc("initialize", "{}"), 401, outside...).Header.Get("WWW-Authenticate")
	want := `Bearer realm="sluice", scope="mcp", resource_metadata="https://tools.acme.example` + metadata + `/own/mcp"`
	if challenge != want {
		t.Errorf("challenge %s\nwant      %s", challenge, want)
	}
	for path, scope := range map[string]string{"/own/mcp": "mcp", "/mcp": "items:delete"} {
		got := a.get(metadata+path, append(outside, "Origin: https://any.example")...)
		var document struct {
			Resource string
			Servers  []string `json:"authorization_servers"`
			Scopes   []string `json:"scopes_supported"`
		}
		must.Do(json.Unmarshal([]byte(got.body), &document))
		hasLists := slices.Equal(document.Servers, []string{a.issuer.URL()}) && slices.Equal(document.Scopes, []string{scope})
		isPublic := got.Header.Get("Access-Control-Allow-Origin") == "*"
		if document.Resource != "https://tools.acme.example"+path || !hasLists || !isPublic {
			t.Errorf("%s: %v %s", path, got.Header, got.body)
		}
	}
	if got := a.get(metadata + "/api/items"); got.StatusCode != 404 {
		t.Errorf("a route without mcp has metadata: %s", got.body)
	}
}

func TestATokenOpensOnlyTheRoutesOfItsAudience(t *testing.T) {
	a, ping := newAgent(t), rpc("ping", "{}")
	for audiences, want := range map[string][2]int{
		"https://api.acme.example":                     {200, 401},
		"https://mcp.example":                          {401, 200},
		"https://mcp.example https://api.acme.example": {200, 200},
	} {
		a.as(granting("mcp", issuer.Claims{Tenant: "acme", Audience: strings.Fields(audiences)}))
		for range 2 { // the second time from the cache
			a.post("/api/items", ping, want[0])
			a.post("/own/mcp", ping, want[1])
		}
	}

	// The tenant chooses among routes with different audiences.
	a.apply(a.text + `  - {path: /own/mcp, service: app, tenants: [globex], require: [],
     mcp: {audience: "https://globex.example"}}` + "\n")
	for tenant, own := range map[string]string{"acme": "https://mcp.example", "globex": "https://globex.example"} {
		for _, audience := range []string{"https://mcp.example", "https://globex.example"} {
			a.as(granting("mcp", issuer.Claims{Tenant: tenant, Audience: []string{audience}}))
			a.post("/own/mcp", ping, map[bool]int{true: 200, false: 401}[audience == own])
		}
	}
}

func TestMCPArgumentsAreOnlyInCapturesAndRedacted(t *testing.T) {
	a := newAgent(t)
	a.deps.Payloads.Use([]payload.Rule{{Name: "all", Sample: 1, Until: time.Now().Add(time.Hour)}})
	call := rpc("tools/call", `{"name":"search","arguments":{"q":"anvil","password":"hunter2"}}`)
	a.post("/mcp", call, 200, "Mcp-Param-Password: hunter2")
	captured, logged := fmt.Sprint(a.payloads.next(t)), fmt.Sprint(a.lines())
	if !strings.Contains(captured, "anvil") || strings.Contains(captured, "hunter2") || strings.Contains(logged, "anvil") {
		t.Errorf("captured %s\nlogged %s", captured, logged)
	}
}

func TestMCPClientsCanReadARejectionOfTheFirewall(t *testing.T) {
	long.Test(t)
	a := newAgent(t)
	a.apply(a.text + "waf: {mode: block}\n")
	attack := rpc("tools/call", `{"name":"search","arguments":{"q":"<script>alert(1)</script>"}}`)
	hasText(t, a.post("/mcp", attack, 200).body, `"isError":true`, "security rule", `"id":7`)
	hasText(t, a.post("/mcp", toolCall("search"), 200).body, "structuredContent")
	a.post("/mcp", strings.Replace(attack, "search", "invented", 1), 200)
	hasText(t, a.billed(), "tools/call * 1/1/0 0")
}

func TestTheLimitOfAFreeMCPRouteCountsCallsUnlessToolsHaveCosts(t *testing.T) {
	for tools, want := range map[string]int{"{}": 429, "{export: {cost: 1}}": 200} {
		g := newFixture(t, newToolServer("a"), `routes:
  - {path: /mcp, service: app, auth: none, cost: 0, limit: {requests: 1, by: address},
     mcp: {rejections: status, tools: `+tools+"}}\n")
		got := 0
		for range 2 {
			call := strings.NewReader(toolCall("search"))
			got = g.do(http.MethodPost, "/mcp", call, "Content-Type: application/json").StatusCode
			testkit.Await(t, "the request has ended", func() bool { return g.serving.Load() == 0 })
		}
		if got != want {
			t.Errorf("with the tools %s, the second call gets %d, want %d", tools, got, want)
		}
	}
}
