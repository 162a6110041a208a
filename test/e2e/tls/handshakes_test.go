package tls

import (
	"crypto/tls"
	"fmt"
	"net"
	"strings"
	"testing"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/catest"
	"sluice/test/internal/cli"
)

// TestAWrongCertificateLeavesATrace also checks that a stranger, who can do the same, fails no script.
func TestAWrongCertificateLeavesATrace(t *testing.T) {
	t.Parallel()
	const config = `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}", tls: {certificates: [{cert: "{{.Files.Cert}}", key: "{{.Files.Key}}"}]}}]
admin: {address: "{{.Admin}}"}
waf: {mode: off}
services: {app: {upstreams: ["http://127.0.0.1:1"]}}
routes: [{path: /*, service: app, auth: none}]
`
	files := testkit.WriteCertificates(t, t.TempDir(), "www.example")
	g := testkit.StartGateway(t, config, map[string]any{"Files": files})
	address, admin := strings.TrimPrefix(g.URL, "http://"), testkit.NewClient(t, g.AdminURL)
	client := &tls.Config{ServerName: "api.example", RootCAs: catest.PoolOf(t, files.CA)}
	fail := func() {
		must.Get(net.Dial("tcp", address)).Close() // a load balancer's check
		if _, err := tls.Dial("tcp", address, client); err == nil {
			t.Fatal("the client has accepted the certificate")
		}
	}
	metrics := func() string { return string(admin.Get("/metrics").Want(200).Body) }
	const signal = `sluice_alert_signal{kind="degraded",about="handshakes"} 1`

	for range 20 {
		fail()
	}
	testkit.Await(t, "both reasons are counted and the node is degraded", func() bool {
		const counted = `sluice_tls_handshakes_failed_total{listener=%q,reason=%q} 20`
		text := metrics()
		return strings.Contains(text, fmt.Sprintf(counted, address, "no_hello")) &&
			strings.Contains(text, fmt.Sprintf(counted, address, "client_alert")) &&
			strings.Contains(text, `sluice_degraded{what="handshakes"} 1`)
	})
	g.WaitOutput(`a client has rejected the TLS handshake.*127\.0\.0\.1.*bad certificate.*api\.example`, testkit.Timeout)
	problem := "handshakes: at " + address + ", most TLS handshakes fail (client_alert): clients reject the certificate"
	cli.Says(t, 0, []string{problem}, "status", "--config", g.Config)
	cli.Says(t, 0, nil, "status", "--ready", "--config", g.Config)
	admin.Get("/readyz").Want(200)
	if text := metrics(); strings.Contains(text, signal) {
		t.Errorf("the problem is a signal for alerts in its first minute:\n%s", text)
	}
}
