package proxy

import (
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/test/internal/catest"
	"sluice/test/internal/cli"
	"sluice/test/internal/issuers"
)

const behindBalancersConfig = `
node: {data_dir: "{{.Dir}}/data"}
listeners:
  - {address: "{{.Listen}}", redirect: https, trusted_proxies: [127.0.0.1]}
  - {address: "{{.RealIP}}", redirect: https, trusted_proxies: [127.0.0.1], trusted_headers: [X-Real-IP, X-Forwarded-Proto]}
  - {address: "{{.Own}}", redirect: https, trusted_proxies: [127.0.0.1], proxy_protocol: true}
  - {address: "{{.NetHTTP}}", redirect: https, trusted_proxies: [127.0.0.1], proxy_protocol: true, engine: nethttp}
admin: {address: "{{.Admin}}"}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes: [{path: /*, service: app, auth: none}]
`

// Each balancer has a plain port, N0, and one with TLS, N1, which both lead to the same listener.
const (
	balancersHAProxy = `
defaults
  timeout connect 5s
  timeout client 30s
  timeout server 30s
listen http
  mode http
  bind {{.A0}}
  bind {{.A1}} ssl crt both.pem
  option forwardfor
  http-request set-header X-Forwarded-Proto %[ssl_fc,iif(https,http)]
  server g {{.Listen}}
listen own
  bind {{.B0}}
  bind {{.B1}} ssl crt both.pem
  server g {{.Own}} send-proxy-v2-ssl
listen nethttp
  bind {{.C0}}
  bind {{.C1}} ssl crt both.pem
  server g {{.NetHTTP}} send-proxy-v2-ssl
`
	balancersNginx = `
daemon off; master_process off; pid nginx.pid; error_log stderr;
events {}
http {
  access_log off;
  client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
  ssl_certificate both.pem; ssl_certificate_key both.pem;
  proxy_set_header X-Real-IP $remote_addr;
  proxy_set_header X-Forwarded-Proto $scheme;
  server { listen {{.D0}}; listen {{.D1}} ssl; location / { proxy_pass http://{{.RealIP}}; } }
  server { listen {{.E0}}; listen {{.E1}} ssl; location / { proxy_pass http://{{.Listen}}; } }
}
`
)

// TestBehindBalancersThatEndTLS has HAProxy and nginx send both of their ports to a listener that redirects.
func TestBehindBalancersThatEndTLS(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.Header.Get("X-Real-IP"), " by ", r.Header.Get("X-Forwarded-Proto"), " ")
	}))
	defer service.Close()
	vars := map[string]any{"Dir": dir, "Upstream": service.URL}
	for name := range strings.FieldsSeq("Listen RealIP Own NetHTTP A0 A1 B0 B1 C0 C1 D0 D1 E0 E1") {
		vars[name] = testkit.FreeAddr(t)
	}
	g := testkit.StartGateway(t, behindBalancersConfig, vars)
	catest.WriteCert(t, dir, "api", 1, "api.example")
	cert, _ := os.ReadFile(filepath.Join(dir, "api.pem")) // the balancers report what is missing
	key, _ := os.ReadFile(filepath.Join(dir, "api-key.pem"))
	testkit.WriteTemplate(t, filepath.Join(dir, "both.pem"), string(cert)+string(key), nil)
	testkit.WriteTemplate(t, filepath.Join(dir, "haproxy.cfg"), balancersHAProxy, vars)
	testkit.WriteTemplate(t, filepath.Join(dir, "nginx.conf"), balancersNginx, vars)
	testkit.Start(t, testkit.Command{Path: "/usr/sbin/haproxy", Args: []string{"-db", "-f", "haproxy.cfg"}, Dir: dir})
	testkit.Start(t, testkit.Command{Path: "/usr/sbin/nginx", Args: []string{"-e", "stderr", "-p", dir, "-c", "nginx.conf"}})
	for _, last := range []string{"C1", "E1"} {
		testkit.Eventually(t, testkit.Timeout, func() error {
			c, err := net.Dial("tcp", vars[last].(string))
			if err == nil {
				c.Close()
			}
			return err
		})
	}
	ask := func(from, scheme, port string, more ...string) string {
		args := append(more, "-sSk", "-w", "%{http_code}", "--interface", from, fmt.Sprint(scheme, "://", vars[port]))
		out, _ := exec.Command("curl", args...).CombinedOutput() // the output has the error
		return string(out)
	}
	forged := []string{"-H", "X-Forwarded-For: 6.6.6.6", "-H", "X-Real-IP: 6.6.6.6", "-H", "X-Forwarded-Proto: https"}
	for _, balancer := range []string{"A", "B", "C", "D"} {
		if got := ask("127.0.0.2", "https", balancer+"1", forged...); got != "127.0.0.2 by https 200" {
			t.Errorf("%s, by https: %s", balancer, got)
		}
		if got := ask("127.0.0.2", "http", balancer+"0", forged...); got != "308" {
			t.Errorf("%s, by http: %s", balancer, got)
		}
	}

	for _, from := range []string{"127.0.0.2", "127.0.0.3", "127.0.0.4"} {
		if got := ask(from, "https", "E1"); got != "127.0.0.1 by https 200" {
			t.Errorf("with X-Real-IP that nobody named: %s", got)
		}
	}
	testkit.Eventually(t, testkit.Timeout, func() error {
		if out, _, _ := cli.Run(t, "status", "-c", g.Config); !strings.Contains(out, "only in X-Real-IP") {
			return fmt.Errorf("the status is %s", out)
		}
		return nil
	})
}

const ownAuthorityConfig = `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
{{.Trust}}
auth: {issuers: [{issuer: "{{.Issuer}}", audience: "{{.Audience}}", jwks_url: "{{.Inside}}/keys"}]}
services: {app: {upstreams: ["{{.Inside}}"]}}
routes: [{path: /*, service: app}, {path: /open, service: app, auth: none}]
alerts: {webhooks: [{name: inside, url: "{{.Inside}}/hook"}]}
`

func TestOneSettingTrustsTheAuthorityOfACompany(t *testing.T) {
	t.Parallel()
	dir, tokens := t.TempDir(), issuers.Start(t)
	catest.WriteCert(t, dir, "inside", 1, "localhost")
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, "inside.pem"), filepath.Join(dir, "inside-key.pem"))
	if err != nil {
		t.Fatal(err)
	}
	inside := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Write(tokens.JWKS()) }))
	inside.TLS, inside.Config.ErrorLog = &tls.Config{Certificates: []tls.Certificate{pair}}, log.New(io.Discard, "", 0)
	inside.StartTLS()
	defer inside.Close()
	start := func(trust string) *testkit.Gateway {
		return testkit.StartGateway(t, ownAuthorityConfig, map[string]any{
			"Trust": trust, "Issuer": tokens.URL(), "Audience": issuers.Audience, "Inside": strings.Replace(inside.URL, "127.0.0.1", "localhost", 1),
		})
	}
	bearer := testkit.Bearer(issuers.Token(t, tokens, issuer.Claims{Tenant: "acme"}))

	g := start("trusted_ca: " + filepath.Join(dir, "inside.pem"))
	g.Client(t).Get("/x", bearer).Want(200)
	if out, errs, code := cli.Run(t, "alert", "test", "-c", g.Config); code != 0 {
		t.Errorf("the webhook: %s%s", out, errs)
	}

	g = start("")
	g.Client(t).Get("/x", bearer).Want(503)
	g.Client(t).Get("/open").Want(502)
	g.WaitOutput("key set cannot be obtained.*trusted_ca", testkit.Timeout)
	g.WaitOutput("upstream accepts no connections.*trusted_ca", testkit.Timeout)
	if out, errs, _ := cli.Run(t, "alert", "test", "-c", g.Config); !strings.Contains(out+errs, "trusted_ca") {
		t.Errorf("the webhook without the setting: %s%s", out, errs)
	}
}

const importedKeysConfig = `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
auth: {api_keys: {header: apikey}}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes: [{path: /*, service: app, token_from: ["query:apikey"], require: [partners]}]
`

func TestTheKeysOfKongGoOnWorking(t *testing.T) {
	t.Parallel()
	const key = "mR4t9ZkQ2vX7bN1cL8sD5fG3hJ6pW0yA"
	g := testkit.StartGateway(t, importedKeysConfig, map[string]any{"Upstream": namesClients(t)})
	file := filepath.Join(t.TempDir(), "kong.yaml")
	testkit.WriteTemplate(t, file, `
consumers:
  - {username: "not a tenant", keyauth_credentials: [{key: another}]}
  - {username: acme, acls: [{group: partners}], keyauth_credentials: [{key: `+key+`, ttl: 86400}]}
`, nil)
	for _, want := range []string{"1 imported, 0 existed already", "0 imported, 1 existed already"} {
		out, errs, code := cli.Run(t, "key", "import", file, "-c", g.Config)
		if code != 1 || !strings.Contains(errs, want) || !strings.Contains(errs, "not a tenant") || strings.Contains(out+errs, key) {
			t.Errorf("exit %d: %s%s; want %s", code, out, errs, want)
		}
	}
	await := func(status int) {
		t.Helper()
		testkit.Await(t, fmt.Sprint("the status ", status), func() bool {
			return g.Client(t).Get("/x", testkit.Header("apikey", key)).Status == status
		})
		g.Client(t).Get("/x?apikey=" + key).Want(status)
	}
	await(200)
	if out, errs, code := cli.Run(t, "key", "delete", key, "--reason", "leaked", "-c", g.Config); code != 0 {
		t.Fatalf("exit %d: %s%s", code, out, errs)
	}
	await(401)
}
