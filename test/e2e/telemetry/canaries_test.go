package telemetry

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/node/admin"
)

const canariesConfig = `
node: {name: gw-1, data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}", token: "the-operator's-own-token-0123456789"}
limits: {anonymous: {requests: 1, per: 1h}}
waf: {mode: {{.Mode}}}
traces: {otlp: "{{.Receiver}}", sample: 100%}
logs:
  level: debug
  access: {file: "{{.Dir}}/access.log"}
  security: {file: "{{.Dir}}/security.log"}
  payload: {file: "{{.Dir}}/payload.log", capture: {all: {sample: 100%, until: {{.Until}}}}}
  outputs:
    loki: {type: loki, url: "{{.Receiver}}/loki", streams: [access, security, payload]}
    otel: {type: otlp, url: "{{.Receiver}}", streams: [access, security, payload]}
    search: {type: elasticsearch, url: "{{.Receiver}}/es", streams: [access, security, payload]}
services:
  app: {upstreams: ["{{.Upstream}}"], retry: {attempts: 2, on: [connect, 502]}}
  dead: {upstreams: ["http://127.0.0.1:9"]}
routes:
  - {name: echo, path: /echo/*, service: app, auth: none, cost: 0}
  - {name: fails, path: /fails/*, service: app, auth: none, cost: 0}
  - {name: broken, path: /broken/*, service: app, auth: none, cost: 0}
  - {name: dead, path: /dead/*, service: dead, auth: none, cost: 0}
  - {name: small, path: /small/*, service: app, auth: none, cost: 0, max_body: 16B}
  - {name: limited, path: /limited/*, service: app, auth: none}
  - {name: keyed, path: /keyed/*, service: app}
`

// canary is a secret that is planted in requests. One that only a field's name marks as secret is sent only in such
// fields.
type canary struct{ kind, text string }

var canaryKinds = []canary{
	{"jwt", "eyJhbGciOiJSUzI1NiIsImtpZCI6ImNhbmFyeSJ9.eyJzdWIiOiJjYW5hcnl8MSIsImV4cCI6MTc5NTQzMTYwMH0.c2lnbmF0dXJlLW9mLWEtY2FuYXJ5LXdoaWNoLWlzLWxvbmctZW5vdWdo"},
	{"api key", "slc_live_C4n4ryQz7Rk2Wm9Xp5Tv8Bd3"},
	{"cloud key", "AKIAC4N4RYQ7ZP2WKX5B"},
	{"entropy", "q7ZpX2mK9vR4tB8wL3nD6yH1sF5"},
	{"card", "4539578763621486"},
	{"iban", "DE89370400440532013000"},
	{"email", "canary.person@birds.example"},
	{"phone", "+49 171 5557734"},
}

// password is a secret that only the name of its field marks.
const password = "yellow-feather-77"

// attackName is the position of a secret that is the name of a parameter with an attack.
const attackName = "name of an attack"

// unlabelledJSON is the position of a secret in JSON that is declared as text. Redaction has to recognise the JSON.
const unlabelledJSON = "json as text"

// harmless is not a secret. It shows that the text around the secrets was logged.
const harmless = "harmless-42"

type canaryRequest struct {
	position string
	method   string
	path     string // after the prefix of the route
	query    string
	header   http.Header
	body     string
}

func canaryRequests() (all []canaryRequest) {
	put := func(p canaryRequest) {
		if p.method == "" {
			p.method = http.MethodPost
		}
		if p.header == nil {
			p.header = http.Header{}
		}
		all = append(all, p)
	}
	typed := func(kind string) http.Header { return http.Header{"Content-Type": {kind}} }
	asJSON := func(v any) string {
		b, err := json.Marshal(v)
		if err != nil {
			panic(err)
		}
		return string(b)
	}
	for _, c := range append(canaryKinds, canary{"password", password}) {
		s, name := c.text, "note"
		if c.kind == "password" {
			name = "password"
		}
		put(canaryRequest{position: "query", method: "GET", query: url.Values{name: {s}, "keep": {harmless}}.Encode()})
		put(canaryRequest{position: "json", header: typed("application/json"), body: asJSON(map[string]any{name: s, "keep": harmless})})
		put(canaryRequest{position: "nested", header: typed("application/json"), body: asJSON(map[string]any{"keep": harmless, "a": []any{map[string]any{"b": map[string]any{name: s}}}})})
		put(canaryRequest{position: "json in a string", header: typed("application/json"), body: asJSON(map[string]any{"keep": harmless, "event": asJSON(map[string]any{name: s})})})
		put(canaryRequest{position: "form", header: typed("application/x-www-form-urlencoded"), body: url.Values{"keep": {harmless}, name: {s}}.Encode()})
		var form bytes.Buffer
		w := multipart.NewWriter(&form)
		_ = w.WriteField("keep", harmless) // writes to memory do not fail
		_ = w.WriteField(name, s)
		_ = w.Close()
		put(canaryRequest{position: "multipart", header: typed(w.FormDataContentType()), body: form.String()})
		put(canaryRequest{position: "header", method: "GET", header: http.Header{"Authorization": {"Bearer " + s}, "Cookie": {"session=" + s}, "X-Api-Key": {s}, "Proxy-Authorization": {"Basic " + s}}})
		put(canaryRequest{position: "xml", header: typed("text/xml"), body: `<a:user keep="` + harmless + `"><s:` + name + ` type="plain">` + s + `</s:` + name + `></a:user>`})
		put(canaryRequest{position: unlabelledJSON, header: typed("text/plain"), body: strings.Replace(asJSON(map[string]any{name: s, "keep": harmless}), "o", `\u006f`, 1)})
		if c.kind == "password" {
			continue
		}
		put(canaryRequest{position: "other header", method: "GET", header: http.Header{"X-Note": {"see " + s}, "User-Agent": {"bird/1 (" + s + ")"}, "Referer": {"https://h.example/?n=" + url.QueryEscape(s)}}})
		put(canaryRequest{position: attackName, method: "GET", query: url.QueryEscape(s) + "=%27+OR+1%3D1--+%3Cscript%3Ealert(1)%3C/script%3E"})
		put(canaryRequest{position: "name in json", header: typed("application/json"), body: asJSON(map[string]any{"keep": harmless, s: 1})})
		put(canaryRequest{position: "name in a form", header: typed("application/x-www-form-urlencoded"), body: url.Values{"keep": {harmless}, s: {"1"}}.Encode()})
		var names bytes.Buffer
		w = multipart.NewWriter(&names)
		_ = w.WriteField("keep", harmless) // writes to memory do not fail
		_ = w.WriteField(s, "1")
		_ = w.Close()
		put(canaryRequest{position: "name in multipart", header: typed(w.FormDataContentType()), body: names.String()})
		put(canaryRequest{position: "path", method: "GET", path: url.PathEscape(s)})
		put(canaryRequest{position: "text", header: typed("text/plain"), body: "keep " + harmless + " and call " + s + " now"})
	}
	for _, c := range canaryKinds {
		switch c.kind {
		case "card": // a client also chooses methods and header names
			put(canaryRequest{position: "method", method: c.text})
			put(canaryRequest{position: "header's name", method: "GET", header: http.Header{c.text: {"1"}}})
		case "api key", "cloud key":
			put(canaryRequest{position: "request id", method: "GET", header: http.Header{"X-Request-Id": {c.text}}})
		}
	}
	return all
}

// leakCollector records all that sluice sends to outputs and collectors.
type leakCollector struct {
	mu  sync.Mutex
	got bytes.Buffer
}

func (c *leakCollector) receive(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	c.mu.Lock()
	c.got.Write(body)
	c.mu.Unlock()
	if strings.HasPrefix(r.URL.Path, "/es") {
		io.WriteString(w, `{"errors":false,"items":[]}`)
	}
}

func (c *leakCollector) all() []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	return bytes.Clone(c.got.Bytes())
}

// echoSecrets is a service that leaks: it returns all that it receives.
func echoSecrets(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	if strings.HasPrefix(r.URL.Path, "/broken") {
		c, _, err := w.(http.Hijacker).Hijack()
		if err == nil { // the gateway's error quotes this answer
			fmt.Fprintf(c, "HTTP/1.1 200 OK\r\nbroken header %s %s\r\n\r\n", r.Header.Get("X-Note"), body)
			c.Close()
		}
		return
	}
	h := w.Header()
	h.Set("Content-Type", r.Header.Get("Content-Type"))
	for _, name := range []string{"Authorization", "X-Api-Key", "X-Note"} {
		if v := r.Header.Get(name); v != "" {
			h.Set(name, v)
			h.Add("Set-Cookie", "session="+v)
		}
	}
	if strings.HasPrefix(r.URL.Path, "/fails") {
		w.WriteHeader(http.StatusInternalServerError)
	}
	w.Write(body)
}

// TestSecretsDoNotLeak sends secrets in every part of requests, to every endpoint and with every error. It then looks
// for them in all that sluice writes, sends and answers.
func TestSecretsDoNotLeak(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"detect", "block"} {
		t.Run(mode, func(t *testing.T) { t.Parallel(); checkNoCanary(t, mode) })
	}
}

func checkNoCanary(t *testing.T, mode string) {
	app := httptest.NewServer(http.HandlerFunc(echoSecrets))
	t.Cleanup(app.Close)
	var sent leakCollector
	receiver := httptest.NewServer(http.HandlerFunc(sent.receive))
	t.Cleanup(receiver.Close)
	g := testkit.StartGateway(t, canariesConfig, map[string]any{
		"Upstream": app.URL, "Receiver": receiver.URL, "Mode": mode, "Until": time.Now().Add(time.Hour).UTC().Format(time.RFC3339),
	})
	const operator = "Bearer the-operator's-own-token-0123456789"
	client := &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	t.Cleanup(client.CloseIdleConnections)
	ask := func(method, to, body string, header http.Header) (int, string) {
		r, err := http.NewRequest(method, to, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		r.Header = header.Clone()
		resp, err := client.Do(r)
		if err != nil {
			t.Fatalf("%s %s: %v", method, to, err)
		}
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		if err != nil {
			t.Fatal(err)
		}
		return resp.StatusCode, string(text)
	}

	statuses, n := map[int]int{}, 0
	var ids []string
	for _, p := range canaryRequests() {
		for _, to := range []string{"/echo/", "/fails/", "/broken/", "/dead/", "/small/", "/limited/", "/keyed/", "/nothing/", "/healthz/", "/echo/%zz"} {
			n++
			if p.position != "request id" {
				p.header.Set("X-Request-Id", fmt.Sprint("canary-", n))
			}
			ids = append(ids, fmt.Sprint("canary-", n))
			target := g.URL + to + p.path + "?" + p.query
			if strings.Contains(to, "%zz") { // the client library refuses a malformed URL
				raw := p.method + " " + to + p.path + "?" + p.query + " HTTP/1.1\r\nHost: h\r\nConnection: close\r\nContent-Length: 0\r\nX-Note: " + p.header.Get("X-Note") + "\r\n\r\n"
				testkit.Raw(t, strings.TrimPrefix(g.URL, "http://"), raw, testkit.Timeout)
				continue
			}
			status, _ := ask(p.method, target, p.body, p.header)
			statuses[status]++
			if refused := status == http.StatusForbidden; to == "/echo/" && refused != (mode == "block" && p.position == attackName) {
				t.Errorf("%s answers %d to %s %s?%s", to, status, p.position, p.path, p.query)
			}
		}
	}
	for _, want := range []int{200, 404, 413, 429, 401, 500, 502} {
		if statuses[want] == 0 {
			t.Errorf("no answer of %d: %v", want, statuses)
		}
	}

	// When the last request is in the logs, all others are, too.
	ask("GET", g.URL+"/echo/?last=yes", "", http.Header{"X-Request-Id": {"the-last-one"}})
	dir := g.Dir
	for _, log := range []string{"access.log", "payload.log"} {
		testkit.Eventually(t, testkit.Timeout, func() error {
			text, err := os.ReadFile(filepath.Join(dir, log))
			if err == nil && !bytes.Contains(text, []byte("the-last-one")) {
				err = fmt.Errorf("%s is not written yet", log)
			}
			return err
		})
	}
	testkit.Eventually(t, testkit.Timeout, func() error {
		if c := bytes.Count(sent.all(), []byte("the-last-one")); c < 6 {
			return fmt.Errorf("the last line was sent %d times", c)
		}
		return nil
	})

	outputs := map[string][]byte{"outputs": sent.all()}
	var said bytes.Buffer
	header := http.Header{"Authorization": {operator}}
	var document struct {
		Paths map[string]map[string]any
	}
	if err := json.Unmarshal(admin.Document(), &document); err != nil {
		t.Fatal(err)
	}
	asked := 0
	for path, methods := range document.Paths {
		if methods["get"] == nil || strings.HasSuffix(path, "follow") || strings.HasSuffix(path, "stream") || strings.HasSuffix(path, "events") {
			continue
		}
		path = strings.NewReplacer("{id}", "canary-1", "{name}", "all", "{log}", "payload", "{kind}", "payload").Replace(path)
		if strings.Contains(path, "{") {
			continue
		}
		ctx := time.AfterFunc(20*time.Second, client.CloseIdleConnections)
		_, text := ask("GET", g.AdminURL+path, "", header)
		ctx.Stop()
		asked++
		said.WriteString(text)
	}
	for _, log := range []string{"access", "security", "payload"} {
		status, text := ask("GET", g.AdminURL+"/api/v1/logs/"+log+"?limit=200", "", header)
		if status != 200 {
			t.Errorf("log %s: %d", log, status)
		}
		said.WriteString(text)
	}
	explained := 0
	for _, id := range ids {
		status, text := ask("GET", g.AdminURL+"/api/v1/requests/"+id, "", header)
		if status == 200 {
			explained++
		}
		said.WriteString(text)
	}
	if explained < len(ids)/2 || asked < 10 {
		t.Errorf("only %d of %d requests explained, %d resources asked", explained, len(ids), asked)
	}
	for _, p := range canaryRequests() { // wrong credentials, until the login throttle refuses them
		for _, to := range []string{"/api/v1/status", "/api/v1/tenants", "/nothing", "/metrics", "/readyz"} {
			_, text := ask(p.method, g.AdminURL+to+"?"+p.query, p.body, p.header)
			said.WriteString(text)
		}
	}
	_, metrics := ask("GET", g.AdminURL+"/metrics", "", header)
	outputs["admin API"], outputs["metrics"] = said.Bytes(), []byte(metrics)
	g.Stop() // so that the database and the operational log are complete
	outputs["operational log"] = []byte(g.Output())
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || d.Type() != 0 {
			return err
		}
		text, err := os.ReadFile(path)
		outputs[strings.TrimPrefix(path, dir+"/")] = text
		return err
	})
	if err != nil {
		t.Fatal(err)
	}

	payloads := outputs["payload.log"]
	if c := bytes.Count(payloads, []byte(harmless)); c < 100 {
		t.Errorf("the text that is not secret was logged %d times", c)
	}
	found := 0
	for name, text := range outputs {
		for _, c := range append(canaryKinds, canary{"password", password}) {
			for _, form := range []string{c.text, url.QueryEscape(c.text), url.PathEscape(c.text)} {
				if i := bytes.Index(text, []byte(form)); i >= 0 {
					found++
					t.Errorf("%s has the %s: …%s…", name, c.kind, text[max(0, i-300):min(len(text), i+100)])
					break
				}
			}
		}
	}
	if blocked := bytes.Count(outputs["security.log"], []byte(`"action":"block"`)); (blocked > 0) != (mode == "block") {
		t.Errorf("mode %s: the security log has %d blocks", mode, blocked)
	}
	t.Logf("%d requests with %d positions of secrets: %d found in %d outputs", n, len(canaryRequests()), found, len(outputs))
}
