package proxy

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/telemetry/payload"
)

type payloadLines struct {
	mu    sync.Mutex
	lines []map[string]any
}

func (p *payloadLines) Write(line []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	v := map[string]any{}
	if err := json.Unmarshal(line, &v); err != nil {
		v["error"] = err.Error()
	}
	p.lines = append(p.lines, v)
}

func (p *payloadLines) next(t *testing.T) (line map[string]any) {
	t.Helper()
	testkit.Await(t, "a line is written", func() bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		if len(p.lines) == 0 {
			return false
		}
		line, p.lines = p.lines[0], p.lines[1:]
		return true
	})
	return line
}

func TestPayloadsAreCapturedOnTheirWay(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		w.Header().Set("Content-Type", "application/json")
		if r.URL.Path == "/chunks" {
			for range 3 {
				io.WriteString(w, `[1,"bob@example.com"]`)
				w.(http.Flusher).Flush()
			}
			return
		}
		w.Write(body)
	}), "routes:\n  - {path: /*, service: app, auth: none}\n  - {path: /private, service: app}\n")
	log := &g.payloads
	send := func(path, body string) {
		t.Helper()
		r, err := http.Post(g.server.URL+path, "application/json", strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(r.Body)
		r.Body.Close()
		if err != nil || r.StatusCode == 200 && path == "/echo" && string(got) != body {
			t.Fatalf("the answer is %q, %v", got, err)
		}
	}
	send("/echo", `{"password":"x"}`) // before any rule exists
	g.Gateway.deps.Payloads.Use([]payload.Rule{{Name: "all", Sample: 1, Until: time.Now().Add(time.Hour)}})

	big := `{"password":"hunter2","texts":["` + strings.Repeat(`harmless words","`, 20_000) + `"]}`
	send("/echo?token=abc", big)
	v := log.next(t)
	if v["request_bytes"] != float64(len(big)) || v["response_bytes"] != float64(len(big)) || v["request_cut"] != true || v["query"] != "token=[redacted:field]" {
		t.Errorf("big: %v %v %v %v", v["request_bytes"], v["response_bytes"], v["request_cut"], v["query"])
	}
	if s := v["request_body"].(string); !strings.HasPrefix(s, `{"password":"[redacted:field]","texts":["harmless words",`) {
		t.Errorf("%.100s", s)
	}
	send("/echo", `{"password":"hunter2"}`)
	if v := log.next(t); v["request_body"] != `{"password":"[redacted:field]"}` || v["response_body"] != v["request_body"] || v["request_cut"] != nil || v["response_cut"] != nil {
		t.Errorf("small: %v", v)
	}
	send("/chunks", "")
	if v := log.next(t); v["response_body"] != strings.Repeat(`[1,"b***@example.com"]`, 3) || v["request_body"] != nil {
		t.Errorf("chunks: %v", v)
	}
	send("/private", `{"secret":"1"}`) // refused before its body was read
	if v := log.next(t); v["status"] != 401.0 || v["route"] != "/private" || v["request_body"] != nil {
		t.Errorf("refused: %v", v)
	}
	g.Gateway.deps.Payloads.Use(nil)
	send("/echo", "{}")
	g.awaitVerdicts()
	if len(log.lines) != 0 {
		t.Error("captured without a rule")
	}
}

func TestACaptureHasWhatWasReadAndRespondedWithoutTheService(t *testing.T) {
	g := described(t, ", validate: enforce", `
  - {path: /private, service: app}
  - {path: /fixed, auth: none, respond: {status: 200, text: hello}}
waf: {mode: block}
`)
	g.deps.Payloads.Use([]payload.Rule{{Name: "all", Sample: 1, Until: time.Now().Add(time.Hour)}})
	for _, c := range []struct {
		path, name, response string
		read                 bool
	}{
		{"/api/items", "far too long", "#/name", true},
		{"/api/items", "<script>alert(1)</script>", `"status":403`, true},
		{"/api/items", "valid", "valid", true},
		{"/fixed", "valid", "hello", true},
		{"/private", "valid", `"status":401`, false},
	} {
		body := `{"password":"hunter2","name":"` + c.name + `"}`
		g.send("POST", c.path, "application/json", body)
		var want any
		if c.read {
			want = strings.Replace(body, "hunter2", "[redacted:field]", 1)
		}
		v := g.payloads.next(t)
		response, _ := v["response_body"].(string)
		isCut := v["request_cut"] != nil || v["response_cut"] != nil
		if v["request_body"] != want || !strings.Contains(response, c.response) || isCut {
			t.Errorf("%+v is captured as %v", c, v)
		}
	}
}

func TestACaptureOfErrorsHasTheBodiesOfAResponseThatBreaksOff(t *testing.T) {
	const item = `{"password":"hunter2"},`
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		w.Header().Set("Content-Type", "application/json")
		if r.URL.Path == "/fails" {
			w.WriteHeader(http.StatusInternalServerError)
		}
		// The long string leaves room in the line for what follows it, unless the response is only skimmed.
		io.WriteString(w, "["+item+`"`+strings.Repeat("x", 200<<10)+`","last"]`)
		if r.URL.Path == "/breaks" {
			w.(http.Flusher).Flush()
			panic(http.ErrAbortHandler)
		}
	}), "routes:\n  - {path: /*, service: app, auth: none}\n")
	g.deps.Payloads.Use([]payload.Rule{{Name: "errors", Status: "5xx", Sample: 1, Until: time.Now().Add(time.Hour)}})
	const begin = `[{"password":"[redacted:field]"},`
	for _, c := range []struct{ path, want string }{
		{"/works", ""}, {"/breaks", begin}, {"/fails", begin + `"[redacted:long]","last"]`},
	} {
		r, err := http.Post(g.server.URL+c.path, "application/json", strings.NewReader(`{"pin":"1"}`))
		if err != nil {
			t.Fatal(err)
		}
		io.Copy(io.Discard, r.Body)
		r.Body.Close()
		if c.want == "" {
			continue
		}
		v := g.payloads.next(t)
		if v["path"] != c.path || v["request_body"] != `{"pin":"[redacted:field]"}` || v["response_body"] != c.want {
			t.Errorf("%s is captured as %.200v", c.path, v)
		}
		if cut := v["response_cut"] == true; cut != (c.path == "/breaks") {
			t.Errorf("%s: response_cut is %v", c.path, cut)
		}
	}
}
