package tls

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"sluice/internal/testkit"
)

// openssl runs the command, which is how most people make certificates.
func openssl(t *testing.T, dir string, args ...string) {
	t.Helper()
	c := exec.Command("openssl", args...)
	c.Dir = dir
	if out, err := c.CombinedOutput(); err != nil {
		t.Fatalf("openssl %s: %v %s", args[0], err, out)
	}
}

// issueWithOpenSSL makes an authority, certificates that it signs, and a revocation list with the last of them.
func issueWithOpenSSL(t *testing.T, dir string, subjects map[string]string, revoked string) {
	t.Helper()
	key := []string{"-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"}
	openssl(t, dir, append([]string{"req", "-x509", "-days", "2", "-subj", "/CN=test authority", "-keyout", "ca-key.pem", "-out", "ca.pem"}, key...)...)
	for name, subject := range subjects {
		openssl(t, dir, append([]string{"req", "-subj", subject, "-addext", "subjectAltName=DNS:localhost,IP:127.0.0.1", "-keyout", name + "-key.pem", "-out", name + ".csr"}, key...)...)
		openssl(t, dir, "x509", "-req", "-in", name+".csr", "-CA", "ca.pem", "-CAkey", "ca-key.pem", "-CAcreateserial", "-copy_extensions", "copyall", "-days", "1", "-out", name+".pem")
	}
	const settings = "[ca]\ndefault_ca=d\n[d]\ndatabase=index.txt\ncrlnumber=crlnumber\ndefault_md=sha256\ndefault_crl_days=1\n"
	for name, text := range map[string]string{"index.txt": "", "crlnumber": "01\n", "ca.cnf": settings} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	openssl(t, dir, "ca", "-config", "ca.cnf", "-cert", "ca.pem", "-keyfile", "ca-key.pem", "-revoke", revoked+".pem")
	openssl(t, dir, "ca", "-config", "ca.cnf", "-cert", "ca.pem", "-keyfile", "ca-key.pem", "-gencrl", "-out", "crl.pem")
}

// TestCertificatesOnBothSides: curl presents a certificate to the gateway, and the gateway one of its own to a service
// that asks for it.
func TestCertificatesOnBothSides(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	issueWithOpenSSL(t, dir, map[string]string{
		"ann": "/O=acme/CN=ann", "gone": "/O=acme/CN=gone", "server": "/CN=localhost", "gateway": "/CN=the gateway",
	}, "gone")
	authority, err := os.ReadFile(filepath.Join(dir, "ca.pem"))
	if err != nil {
		t.Fatal(err)
	}
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(authority)
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, "server.pem"), filepath.Join(dir, "server-key.pem"))
	if err != nil {
		t.Fatal(err)
	}
	up := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		json.NewEncoder(w).Encode(map[string]any{
			"gateway": r.TLS.PeerCertificates[0].Subject.CommonName, "tenant": r.Header["X-Tenant-Id"],
			"subject": r.Header["X-Auth-Subject"], "certificate": len(r.Header["Client-Cert"]) == 1 && strings.HasPrefix(r.Header["Client-Cert"][0], ":MII"),
			"chain": r.Header["Client-Cert-Chain"],
		})
	}))
	up.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, ClientCAs: trusted, ClientAuth: tls.RequireAndVerifyClientCert}
	up.StartTLS()
	defer up.Close()

	own, net := testkit.FreeAddr(t), testkit.FreeAddr(t)
	listener := fmt.Sprintf(`tls: {certificates: [{cert: "%[1]s/server.pem", key: "%[1]s/server-key.pem"}],
    client: {ca: "%[1]s/ca.pem", crl: "%[1]s/crl.pem", tenant: organization, subject: common_name}}`, dir)
	testkit.StartGateway(t, `
node: {data_dir: "{{.Dir}}/data", drain_timeout: 3s}
listeners: [{address: "{{.Listen}}"}, {address: "{{.Own}}", {{.TLS}}}, {address: "{{.Net}}", {{.TLS}}}]
admin: {address: "{{.Admin}}"}
services:
  app: {upstreams: ["{{.Upstream}}"], tls: {ca: "{{.Certs}}/ca.pem", cert: "{{.Certs}}/gateway.pem", key: "{{.Certs}}/gateway-key.pem"}}
routes: [{path: /*, service: app}]
logs: {access: {file: "{{.Dir}}/access.log"}}
`, map[string]any{"Upstream": up.URL, "Own": own, "Net": net, "TLS": listener, "Certs": dir})

	curl := func(address, who, version string) (string, error) {
		args := []string{"-s", "--cacert", dir + "/ca.pem", version, "-H", "Client-Cert: :forged:", "-H", "Client-Cert-Chain: :forged:",
			"-H", "X-Tenant-ID: other", "-H", "X-Auth-Subject: root", "https://" + address + "/x"}
		if who != "" {
			args = append(args, "--cert", dir+"/"+who+".pem", "--key", dir+"/"+who+"-key.pem")
		}
		out, err := exec.Command("curl", args...).Output()
		return strings.TrimSpace(string(out)), err
	}
	const want = `{"certificate":true,"chain":null,"gateway":"the gateway","subject":["ann"],"tenant":["acme"]}`
	for _, address := range []string{own, net} {
		for _, version := range []string{"--http1.1", "--http2"} {
			if got, err := curl(address, "ann", version); err != nil || got != want {
				t.Errorf("%s %s: %v, got %s, want %s", address, version, err, got, want)
			}
		}
		for _, who := range []string{"", "gone"} {
			if got, err := curl(address, who, "--http1.1"); err == nil {
				t.Errorf("%s: the certificate %q was accepted: %s", address, who, got)
			}
		}
	}
}
