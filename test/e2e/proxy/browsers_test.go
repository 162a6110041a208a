package proxy

import (
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/test/internal/issuers"
)

// pagesConfig has no cors for routes whose service has its own CORS policy, and accepts tokens in every place.
const pagesConfig = `
node: {name: gw-1, data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
auth: {issuers: [{issuer: "{{.Issuer}}", audience: https://api.acme.example, leeway: 0s}]}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes:
  - {path: /*, service: app}
  - {path: /query/*, service: app, strip: /query, token_from: [query]}
  - {path: /cookie/*, service: app, strip: /cookie, token_from: [cookie], cors: {origins: ["{{.Page}}"], credentials: true}}
logs: {access: {file: "{{.Dir}}/access.log"}}
`

// pagesPage sends requests in each way that a page can, and reports the results to its server.
const pagesPage = `<!doctype html><title>page</title><script type="module">
const gateway = "GATEWAY", token = "TOKEN", brief = "BRIEF", told = {};
const socket = (path, protocols) => new Promise(done => {
  const s = new WebSocket(gateway.replace("http", "ws") + path, protocols);
  s.onmessage = m => done([s, s.protocol + ": " + m.data]);
  s.onerror = () => done([s, "refused"]);
});
const events = (path, init) => new Promise(done => {
  const s = new EventSource(gateway + path, init);
  s.onmessage = m => { s.close(); done(m.data); };
  s.onerror = () => { s.close(); done("refused"); };
});
const put = async (name, authorization) => {
  try {
    const r = await fetch(gateway + "/item", {method: "PUT", headers: {Authorization: authorization}});
    told[name] = r.status + " " + await r.text();
  } catch (e) { told[name] = e.name; }
};
await put("fetch", "Bearer " + token);
await put("fetch with a token that is wrong", "Bearer x");
const [ending] = await socket("/chat", ["bearer", brief]);
const end = new Promise(done => ending.onclose = e => done(e.code + " " + e.reason));
told["socket"] = (await socket("/chat", ["chat", "bearer", token]))[1];
told["socket of a token alone"] = (await socket("/chat", ["bearer", token]))[1];
told["socket without a token"] = (await socket("/chat", ["chat"]))[1];
told["socket by query"] = (await socket("/query/chat?access_token=" + token))[1];
told["events"] = await events("/events");
told["events by query"] = await events("/query/events?a=1&access_token=" + token);
document.cookie = "access_token=" + token + "; domain=app.example; path=/";
told["events by cookie"] = await events("/cookie/events", {withCredentials: true});
told["socket by cookie"] = (await socket("/cookie/chat"))[1];
told["token that expires"] = await end;
await fetch("/told", {method: "POST", body: JSON.stringify(told)});
</script>`

// TestAPageReachesItsServiceWithAToken uses Chromium and uvicorn. A page can send its token where it cannot set a
// header, and it can read why the gateway refuses a request.
func TestAPageReachesItsServiceWithAToken(t *testing.T) {
	t.Parallel()
	tokens := issuers.Start(t)
	results := make(chan string, 1)
	var gateway string
	var good string
	pages := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/":
			w.Header().Set("Content-Type", "text/html")
			brief := issuers.Token(t, tokens, issuer.Claims{Tenant: "acme", TTL: 10 * time.Second})
			io.WriteString(w, strings.NewReplacer("GATEWAY", gateway, "TOKEN", good, "BRIEF", brief).Replace(pagesPage))
		case "/told":
			body, _ := io.ReadAll(r.Body)
			results <- string(body)
		default:
			http.NotFound(w, r)
		}
	}))
	defer pages.Close()
	_, port, _ := net.SplitHostPort(pages.Listener.Addr().String())
	page, dir := "http://app.example:"+port, t.TempDir()
	app := testkit.StartASGI(t, filepath.Join(testkit.Root(t), "test", "testdata"), "pages:app")
	g := testkit.StartGateway(t, pagesConfig, map[string]any{"Upstream": app.URL, "Issuer": tokens.URL(), "Page": page, "Dir": dir})
	gateway = strings.Replace(g.URL, "127.0.0.1", "api.app.example", 1)
	good = issuers.Token(t, tokens, issuer.Claims{Tenant: "acme"})
	openPage(t, page+"/")

	var got map[string]string
	select {
	case text := <-results:
		if err := json.Unmarshal([]byte(text), &got); err != nil {
			t.Fatal(err)
		}
	case <-time.After(90 * time.Second):
		t.Fatal("the page reported no results")
	}
	for name, want := range map[string]string{
		"fetch":                   `200 {"tenant":"acme"}`,
		"socket":                  "chat: acme ['chat']",
		"socket of a token alone": "bearer: acme []",
		"socket without a token":  "refused",
		"socket by query":         ": acme []",
		"events":                  "refused",
		"events by query":         "acmea=1",
		"events by cookie":        "acme",
		"socket by cookie":        ": acme []",
		"token that expires":      "1008 the token has expired",
	} {
		if got[name] != want {
			t.Errorf("%s: %q, want %q", name, got[name], want)
		}
	}
	if wrong := got["fetch with a token that is wrong"]; !strings.HasPrefix(wrong, "401 ") {
		t.Errorf("the page cannot read why its token is refused: %s", wrong)
	}
	testkit.Eventually(t, testkit.Timeout, func() error {
		log, err := os.ReadFile(filepath.Join(dir, "access.log"))
		if err != nil {
			return err
		}
		if strings.Contains(string(log), good[len(good)-20:]) {
			t.Fatal("the access log has the token")
		}
		if !strings.Contains(string(log), "/cookie/events") {
			return errors.New("the last requests are not in the access log")
		}
		return nil
	})
}
