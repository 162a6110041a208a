package node

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/test/internal/bound"
	"sluice/test/internal/cli"
)

const securityOutputsConfig = `
node: {name: gw-1, data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
services: {app: {upstreams: ["{{.Hook}}"]}}
routes: [{path: /*, service: app, auth: none}]
logs:
  access: {file: "off"}
  outputs:
    siem: {type: syslog, url: "udp://{{.Syslog}}", streams: [security], format: cef}
    hook: {type: webhook, url: "{{.Hook}}/events", streams: [security], secret: 0123456789abcdef}
`

// TestSecurityToolsGetEvents adds a ban, sends a request that it refuses, and checks the events that a syslog
// receiver and a webhook get.
func TestSecurityToolsGetEvents(t *testing.T) {
	syslog, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer syslog.Close()
	hooks := make(chan string, 100)
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		mac := hmac.New(sha256.New, []byte("0123456789abcdef"))
		mac.Write([]byte(r.Header.Get("Webhook-Id") + "." + r.Header.Get("Webhook-Timestamp") + "."))
		mac.Write(body)
		if r.Header.Get("Webhook-Signature") != "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)) {
			t.Errorf("the signature in %v is wrong for %s", r.Header, body)
		}
		hooks <- string(body)
	}))
	defer hook.Close()
	g := testkit.StartGateway(t, securityOutputsConfig, map[string]any{"Syslog": syslog.LocalAddr().String(), "Hook": hook.URL})
	if out, code := cli.Combined(t, "ban", "create", "agent=sqlmap", "--for", "1h", "--reason", "a=b|c", "-c", g.Config); code != 0 {
		t.Fatalf("exit %d: %s", code, out)
	}
	r, _ := http.NewRequest("GET", g.URL+"/items", nil)
	r.Header.Set("User-Agent", "sqlmap/1.8")
	a, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	a.Body.Close()
	if a.StatusCode != 403 {
		t.Errorf("status %d", a.StatusCode)
	}

	syslog.SetReadDeadline(time.Now().Add(bound.Wait(30 * time.Second)))
	var messages []string
	for range 3 {
		b := make([]byte, 64<<10)
		n, _, err := syslog.ReadFrom(b)
		if err != nil {
			t.Fatal(err)
		}
		if message := string(b[:n]); !strings.Contains(message, "|audit|Operator action|") {
			messages = append(messages, message)
		}
	}
	if len(messages) != 2 {
		t.Fatalf("got %q, want two events beside one action of the operator", messages)
	}
	for i, want := range []string{
		"|ban_made|Ban made|9|cat=security ", "|ban|Request met a ban|7|cat=security ",
	} {
		message := messages[i]
		if !strings.HasPrefix(message, "<13") || !strings.Contains(message, " gw-1 sluice ") || !strings.Contains(message, want) ||
			!strings.Contains(message, ` reason=a\=b|c `) || !strings.Contains(message, "cs4Label=target cs4=agent\\=sqlmap") {
			t.Errorf("want %s in %q", want, message)
		}
	}
	var received string
	for deadline := time.After(bound.Wait(30 * time.Second)); !strings.Contains(received, `"kind":"ban",`) || !strings.Contains(received, `"kind":"ban_made"`); {
		select {
		case body := <-hooks:
			if !strings.HasPrefix(body, `{"type":"security","node":"gw-1","events":[{"time":`) {
				t.Errorf("%s", body)
			}
			received += body
		case <-deadline:
			t.Fatalf("the webhook received %q", received)
		}
	}
}
