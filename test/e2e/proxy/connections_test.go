package proxy

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/catest"
	"sluice/test/internal/gateways"
)

const connectionsConfig = `
node: {data_dir: "{{.Dir}}/data"}
listeners:
  - {address: "{{.Listen}}"{{.Listener}}}
  - {address: "{{.Secure}}", tls: {certificates: [{cert: "{{.Dir}}/api.pem", key: "{{.Dir}}/api-key.pem"}]}{{.Listener}}}
admin: {address: "{{.Admin}}"}
services:
  app: {upstreams: ["{{.Upstream}}"]}
routes:
  - {path: /*, service: app, auth: none}
logs: {access: {file: "{{.Dir}}/access.log"}, security: {file: "{{.Dir}}/security.log"}}
waf: {bans: [{target: 203.0.113.66, reason: "an attacker", until: 2999-01-01T00:00:00Z}]}
`

// namesClients starts a service that returns the client address that the gateway forwards.
func namesClients(t *testing.T) string {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, r.Header.Get("X-Forwarded-For"))
	}))
	t.Cleanup(s.Close)
	return s.URL
}

func startForConnections(t *testing.T, listener string) (g *testkit.Gateway, secure string) {
	dir := t.TempDir()
	secure = testkit.FreeAddr(t)
	catest.WriteCert(t, dir, "api", 1, "api.example")
	return testkit.StartGateway(t, connectionsConfig, map[string]any{"Dir": dir, "Secure": secure, "Upstream": namesClients(t), "Listener": listener}), secure
}

// wantLogged waits until the security log contains text. The log is written asynchronously.
func wantLogged(t *testing.T, g *testkit.Gateway, text string) {
	t.Helper()
	testkit.Eventually(t, testkit.Timeout, func() error {
		log, err := os.ReadFile(filepath.Join(g.Dir, "security.log"))
		if err == nil && !bytes.Contains(log, []byte(text)) {
			err = fmt.Errorf("the security log has no %s: %s", text, log)
		}
		return err
	})
}

// TestPROXYHeadersNameTheClient has HAProxy send PROXY headers of both versions, before plain HTTP and before TLS
// with HTTP/1.1 and HTTP/2.
func TestPROXYHeadersNameTheClient(t *testing.T) {
	t.Parallel()
	g, secure := startForConnections(t, ", proxy_protocol: true, trusted_proxies: [127.0.0.1/32]")
	plain := strings.TrimPrefix(g.URL, "http://")
	dir := g.Dir
	ports := [4]string{testkit.FreeAddr(t), testkit.FreeAddr(t), testkit.FreeAddr(t), testkit.FreeAddr(t)}
	config := fmt.Sprintf(`
defaults
  mode tcp
  timeout connect 5s
  timeout client 30s
  timeout server 30s
listen v1
  bind %s
  server g %s send-proxy
listen v2
  bind %s
  server g %s send-proxy-v2
listen tls1
  bind %s
  server g %s send-proxy
listen tls2
  bind %s
  server g %s send-proxy-v2
`, ports[0], plain, ports[1], plain, ports[2], secure, ports[3], secure)
	if err := os.WriteFile(filepath.Join(dir, "haproxy.cfg"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	testkit.Start(t, testkit.Command{Path: "/usr/sbin/haproxy", Args: []string{"-db", "-f", filepath.Join(dir, "haproxy.cfg")}, Dir: dir})
	testkit.Eventually(t, testkit.Timeout, func() error {
		c, err := net.Dial("tcp", ports[3])
		if err == nil {
			c.Close()
		}
		return err
	})
	// curl connects from 127.0.0.2, so HAProxy must name that address.
	for i, port := range ports {
		scheme := "http"
		if i >= 2 {
			scheme = "https"
		}
		for _, version := range []string{"--http1.1", "--http2"} {
			out, err := exec.Command("curl", "-sSk", version, "--interface", "127.0.0.2", scheme+"://"+port+"/").CombinedOutput()
			if err != nil || string(out) != "127.0.0.2" {
				t.Errorf("%s %s through HAProxy: %q, %v", port, version, out, err)
			}
		}
	}
	// The PROXY header has priority over an X-Forwarded-For of the client.
	raw := testkit.Raw(t, plain, "PROXY TCP4 203.0.113.7 10.0.0.1 1024 80\r\nGET / HTTP/1.1\r\nHost: a\r\nX-Forwarded-For: 1.2.3.4\r\nConnection: close\r\n\r\n", testkit.Timeout)
	if !strings.HasSuffix(raw, "203.0.113.7") {
		t.Errorf("a client behind a balancer that claims another address: %s", raw)
	}
	raw = testkit.Raw(t, plain, "PROXY TCP4 203.0.113.66 10.0.0.1 1024 80\r\nGET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n", testkit.Timeout)
	if !strings.HasPrefix(raw, "HTTP/1.1 403") {
		t.Errorf("a banned client behind a balancer: %s", raw)
	}
	if raw := testkit.Raw(t, plain, "GET / HTTP/1.1\r\nHost: a\r\n\r\n", testkit.Timeout); raw != "" {
		t.Errorf("without a header: %s", raw)
	}
	metrics := string(testkit.NewClient(t, g.AdminURL).Get("/metrics").Want(200).Body)
	if want := `sluice_connections_refused_total{listener="` + plain + `",reason="proxy_header"} 1`; !strings.Contains(metrics, want) {
		t.Errorf("the metrics have no %s", want)
	}
	wantLogged(t, g, `"kind":"connection","action":"refuse","rule":"proxy_header"`)
}

// TestUntrustedPROXYHeadersAreRefused sends a PROXY header from an address that is not trusted.
func TestUntrustedPROXYHeadersAreRefused(t *testing.T) {
	t.Parallel()
	g, _ := startForConnections(t, ", proxy_protocol: true, trusted_proxies: [192.0.2.0/24]")
	plain := strings.TrimPrefix(g.URL, "http://")
	if raw := testkit.Raw(t, plain, "PROXY TCP4 203.0.113.7 10.0.0.1 1024 80\r\nGET / HTTP/1.1\r\nHost: a\r\n\r\n", testkit.Timeout); !strings.HasPrefix(raw, "HTTP/1.1 400") {
		t.Errorf("%s", raw)
	}
	if got := g.Client(t).Get("/").Want(200); string(got.Body) != "127.0.0.1" {
		t.Errorf("%s", got.Body)
	}
}

// TestConnectionsPerAddressAreLimited opens as many connections as an address may have, with and without TLS. Further
// ones are refused, and other addresses are served.
func TestConnectionsPerAddressAreLimited(t *testing.T) {
	t.Parallel()
	g, secure := startForConnections(t, ", connections: {per_address: 5}")
	plain := strings.TrimPrefix(g.URL, "http://")
	var held []net.Conn
	for i := range 5 {
		addr := plain
		if i%2 == 0 {
			addr = secure
		}
		c, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		held = append(held, c)
	}
	curl := func(args ...string) string {
		out, _ := exec.Command("curl", append([]string{"-sk", "-o", "/dev/null", "-w", "%{http_code}"}, args...)...).Output() // a reset is 000
		return string(out)
	}
	// The gateway may not have accepted the last connection yet.
	testkit.Eventually(t, testkit.Timeout, func() error {
		if got := curl("http://" + plain + "/"); got != "000" {
			return fmt.Errorf("a sixth connection gets %s", got)
		}
		return nil
	})
	if got := curl("https://" + secure + "/"); got != "000" {
		t.Errorf("on the other listener: %s", got)
	}
	if got := curl("--interface", "127.0.0.2", "https://"+secure+"/"); got != "200" {
		t.Errorf("another address: %s", got)
	}
	held[0].Close()
	testkit.Eventually(t, testkit.Timeout, func() error {
		if got := curl("http://" + plain + "/"); got != "200" {
			return fmt.Errorf("after one has ended: %s", got)
		}
		return nil
	})
	wantLogged(t, g, `"rule":"per_address"`)
	g.WaitOutput("connections refused", testkit.Timeout)
	if gateways.Metric(t, g, `sluice_connections_refused_total{listener="`+plain+`",reason="per_address"}`) == 0 {
		t.Error("the reset connections are not counted")
	}
}
