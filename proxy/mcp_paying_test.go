package proxy

import (
	"net/http"
	"strings"
	"sync"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
)

func TestMCPChargesACallThatFailsBesideAnotherWithItsID(t *testing.T) {
	const failure = `events&outcome="error":{"code":-32603}`
	for name, c := range map[string]struct {
		session      bool
		query, other string // other is the message in flight
		want         string
	}{
		"a call":          {true, failure, toolCall("other"), "plan 3/10"},
		"a free message":  {true, failure, rpc("ping", "{}"), "plan 2/10"},
		"another id":      {true, failure, strings.Replace(toolCall("other"), "7", "8", 1), "plan 1/10"},
		"no session":      {false, failure, toolCall("other"), "plan 1/10"},
		"a status of 500": {true, "500", toolCall("other"), "plan 1/10"},
	} {
		t.Run(name, func(t *testing.T) {
			a := newAgent(t)
			fields := []string{"Content-Type: application/json", a.credential}
			if c.session {
				session := a.post("/mcp", rpc("initialize", "{}"), 200).Header.Get("Mcp-Session-Id")
				fields = append(fields, "Mcp-Session-Id: "+session)
			}
			ended := make(chan struct{})
			go func() {
				defer close(ended)
				a.do(http.MethodPost, "/mcp?wait", strings.NewReader(c.other), fields...)
			}()
			<-a.server.waiting
			a.do(http.MethodPost, "/mcp?"+c.query, strings.NewReader(toolCall("search")), fields...)
			a.server.release <- struct{}{}
			<-ended
			testkit.Await(t, "both have ended", func() bool { return a.serving.Load() == 0 })

			a.post("/mcp?"+failure, toolCall("search"), 200, fields[2:]...) // a later use of the id is harmless
			short := map[bool]string{true: "tenant 5/1000, ", false: "tenant 4/1000, "}[strings.Contains(c.other, "tools/call")]
			a.has(short + c.want)
		})
	}
}

func TestMCPChargesACallThatFailsAfterItsClientSentItAnError(t *testing.T) {
	const failure, charged, refunded = `outcome="error":{"code":-32603}`, "tenant 2/1000, plan 2/10", "tenant 2/1000"
	for name, c := range map[string]struct{ query, response, want string }{
		"an error":            {"ask=0&" + failure, `"id":0,"error":{}`, charged},
		"another spelling":    {"ask=0&" + failure, `"id":"0","error":{}`, charged},
		"a text as id":        {`ask="a"&outcome="result":{"isError":true}`, `"id":"a","error":{}`, charged},
		"no roots":            {"ask=0&for=roots/list&" + failure, `"id":0,"error":{}`, refunded},
		"a result":            {"ask=0&" + failure, `"id":0,"result":{}`, refunded},
		"another request":     {"ask=0&" + failure, `"id":7,"error":{}`, refunded},
		"a broken connection": {"ask=0&reset", `"id":0,"error":{}`, refunded},
	} {
		t.Run(name, func(t *testing.T) {
			a := newAgent(t)
			fields := []string{"Content-Type: application/json", a.credential}
			var call sync.WaitGroup
			call.Go(func() {
				a.do(http.MethodPost, "/mcp?wait&events&"+c.query, strings.NewReader(toolCall("search")), fields...)
			})
			<-a.server.waiting
			a.do(http.MethodPost, "/mcp", strings.NewReader(`{"jsonrpc":"2.0",`+c.response+`}`), fields...)
			a.server.release <- struct{}{}
			call.Wait()
			a.awaitVerdicts()
			a.has(c.want)
		})
	}
}

func TestMCPGivesBackARedirectAndAConfirmation(t *testing.T) {
	a := newAgent(t).as(issuer.Claims{Tenant: "globex", Tier: "pro"})
	for range 3 {
		a.post("/mcp?307", toolCall("export"), 307)
		a.post(`/mcp?outcome="result":{"resultType":"input_required"}`, toolCall("export"), 200)
	}
	hasText(t, a.post("/mcp", toolCall("export"), 200).Header.Get("RateLimit"), `"tenant";r=920;`, `"tool:export";r=1;`)
	if got, want := a.billed(), "tools/call export 4/0/3 20"; got != want {
		t.Errorf("usage: %s\nwant:  %s", got, want)
	}
}

func TestMCPLimitBoundsWhatNoCallHasEarned(t *testing.T) {
	a := newAgent(t) // the limit of /plain is 2
	for range 5 {
		a.post("/plain", rpc("initialize", "{}"), 200)
		a.post("/plain", rpc("tools/list", "{}"), 200)
		a.post("/plain", toolCall("other"), 200)
	}
	a.post("/plain", rpc("ping", "{}"), 200)
	a.post("/plain?307", toolCall("other"), 307)
	a.has("tenant 5/1000, plan 5/10")

	a.post("/plain?500", toolCall("other"), 500) // earns nothing
	a.post("/plain", rpc("ping", "{}"), 429)
	a.post("/plain?307", toolCall("other"), 307)
	a.has("tenant 7/1000, plan 5/10")
}

func TestMCPRecordsTheOutcomeBesideTheStatus(t *testing.T) {
	for query, want := range map[string]any{
		"events":                                           nil,
		`outcome="result":{}`:                              nil,
		`events&outcome="result":{}`:                       nil,
		`outcome="result":{"isError":true}`:                "call_error",
		`outcome="error":{"message":"no","code":-32602}`:   "call_error",
		`outcome="error":{"code":0}`:                       "call_error",
		`events&outcome="error":{"code":-32603}`:           "failed",
		`events&chunked&outcome="method":"ping"`:           "failed",
		`outcome="result":{"resultType":"input_required"}`: "input_required",
	} {
		a := newAgent(t)
		got := a.post("/mcp?"+query, toolCall("search"), 200)
		lines := a.lines()
		if line := lines[len(lines)-1]; line["outcome"] != want || line["status"] != 200.0 {
			t.Errorf("%s is logged as %v, want the outcome %v", query, line, want)
		}
		if added := strings.Contains(got.body, `"code":502`); added != strings.Contains(query, "ping") {
			t.Errorf("%s: the client gets %s", query, got.body)
		}
	}
}
