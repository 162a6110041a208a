//go:build integration

package test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"

	"sluice/internal/testkit"
)

// pebble is Let's Encrypt's ACME server for tests, with a DNS server of its own. Every configuration of a test with
// acme must have its url, or that of nobody on this machine: the default is Let's Encrypt itself.
type pebble struct {
	url    string                                // of the directory
	ca     string                                // file that verifies the certificate of url
	root   string                                // file that verifies the issued certificates
	pinned string                                // hash of the key of the intermediate authority, as Chromium takes it
	dns    string                                // address of its DNS server
	manage func(path string, body []byte) []byte // calls its management interface; without a body, by GET

	mu    sync.Mutex
	hosts []net.IP // guarded by mu; where every name leads, in turn
	asked int      // guarded by mu
}

// Credentials for authorities that open no account without them.
const eabKeyID, eabKey = "kid-1", "zWNDZM6eQGHWpSRTPal5eIUYFTu7EajVIoguysqZ9wG44nMEtx3MUAsUDkMTQ12W"

// startPebble starts an authority whose certificates are valid for some seconds. It asks for challenges at the ports,
// and with eab for credentials.
func startPebble(t *testing.T, seconds int, eab bool, httpPort, tlsPort string) *pebble {
	t.Helper()
	p := new(pebble)
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	names := &dns.Server{Listener: socket, Handler: dns.HandlerFunc(p.resolve)}
	go names.ActivateAndServe() // ends with Shutdown
	t.Cleanup(func() { names.Shutdown() })
	p.dns = socket.Addr().String()
	p.start(t, seconds, eab, httpPort, tlsPort)
	return p
}

// start starts the authority for the DNS server p.dns. Its profile is called short.
func (p *pebble) start(t *testing.T, seconds int, eab bool, httpPort, tlsPort string) {
	t.Helper()
	dir := t.TempDir()
	writeCert(t, dir, "pebble", 1, "localhost")
	address, management := testkit.FreeAddr(t), testkit.FreeAddr(t)
	config := filepath.Join(dir, "pebble.json")
	testkit.WriteTemplate(t, config, `{"pebble": {
  "listenAddress": "{{.Address}}", "managementListenAddress": "{{.Management}}", "certificate": "{{.Dir}}/pebble.pem", "privateKey": "{{.Dir}}/pebble-key.pem",
  "httpPort": {{.HTTP}}, "tlsPort": {{.TLS}}, "keyAlgorithm": "ecdsa", "caaIdentities": ["pebble.test"],
  "externalAccountBindingRequired": {{.EAB}}, "externalAccountMACKeys": {"{{.KeyID}}": "{{.Key}}"}, "profiles": {"short": {"validityPeriod": {{.Seconds}}}}}}`, map[string]any{
		"Address": address, "Management": management, "Dir": dir, "HTTP": httpPort, "TLS": tlsPort, "Seconds": seconds,
		"EAB": eab, "KeyID": eabKeyID, "Key": eabKey,
	})
	process := testkit.Start(t, testkit.Command{
		Path: "go", Args: []string{"tool", "pebble", "-config", config, "-dnsserver", p.dns},
		Env: []string{"PEBBLE_VA_NOSLEEP=1", "PEBBLE_AUTHZREUSE=0"}, // ask at once, and for each certificate
	})
	p.url, p.ca, p.root = "https://"+local(address)+"/dir", filepath.Join(dir, "pebble.pem"), filepath.Join(dir, "root.pem")
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: poolOf(t, p.ca)}}}
	p.manage = func(path string, body []byte) (text []byte) {
		t.Helper()
		defer client.CloseIdleConnections()
		process.Eventually(testkit.Timeout, func() (err error) { // it may have to be built
			var resp *http.Response
			if url := "https://" + local(management) + path; body == nil {
				resp, err = client.Get(url)
			} else {
				resp, err = client.Post(url, "application/json", bytes.NewReader(body))
			}
			if err != nil {
				return err
			}
			defer resp.Body.Close()
			text, err = io.ReadAll(resp.Body)
			return err
		})
		return text
	}
	replace(t, p.root, p.manage("/roots/0", nil))
	block, _ := pem.Decode(p.manage("/intermediates/0", nil))
	intermediate, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	key := sha256.Sum256(intermediate.RawSubjectPublicKeyInfo)
	p.pinned = base64.StdEncoding.EncodeToString(key[:])
}

func local(address string) string { return strings.Replace(address, "127.0.0.1", "localhost", 1) }

func poolOf(t *testing.T, file string) *x509.CertPool {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(text)
	return pool
}

func (p *pebble) leadTo(hosts ...net.IP) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.hosts = hosts
}

// resolve answers for every name with another node each time.
func (p *pebble) resolve(w dns.ResponseWriter, question *dns.Msg) {
	answer := new(dns.Msg).SetReply(question)
	if q := question.Question[0]; q.Qtype == dns.TypeA {
		p.mu.Lock()
		p.asked++
		host := p.hosts[p.asked%len(p.hosts)]
		p.mu.Unlock()
		answer.Answer = []dns.RR{&dns.A{Hdr: dns.RR_Header{Name: q.Name, Rrtype: dns.TypeA, Class: dns.ClassINET}, A: host}}
	}
	w.WriteMsg(answer) // pebble asks again
}

const acmeNode = `
node: {name: "{{.Name}}", data_dir: "{{.Dir}}/data", drain_timeout: 3s}
listeners:
  - {address: "{{.Host}}:{{.HTTP}}", redirect: https}
{{- if not .Released}}
  - address: "{{.Host}}:{{.TLS}}"
    tls: {acme: {email: ops@gateway.test, domains: [api.gateway.test, www.gateway.test], url: "{{.URL}}", ca: "{{.CA}}", resolvers: ["{{.DNS}}"]{{.EAB}}}}
{{- end}}
admin: {address: "{{.Admin}}"}
cluster: {bind: "{{.Gossip}}", join: ["{{.Seed}}"], secret: "{{.Secret}}"}
limits: {anonymous: {requests: 10000000, per: 1h}}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes: [{path: /*, service: app, auth: none}]
logs: {access: {file: "off"}}
`

// acmeCluster has nodes with the same ports, each on a loopback address of its own, and their authority.
type acmeCluster struct {
	*pebble
	nodes         []*testkit.Gateway
	hosts         []net.IP
	plain, secure string         // the ports
	roots         *x509.CertPool // of the issued certificates
}

// newACMEHosts chooses the addresses and ports of three nodes.
func newACMEHosts(t *testing.T, config, upstream string) *acmeCluster {
	t.Helper()
	c := &acmeCluster{plain: strconv.Itoa(testkit.FreePorts(t, 1)), secure: strconv.Itoa(testkit.FreePorts(t, 1))}
	c.nodes = testkit.NewCluster(t, testkit.ClusterOptions{
		Nodes: 3, Config: config, OwnHosts: true,
		Vars: map[string]any{"HTTP": c.plain, "TLS": c.secure, "Upstream": upstream},
	}).Nodes
	for _, g := range c.nodes {
		c.hosts = append(c.hosts, net.ParseIP(g.Host))
	}
	return c
}

// newACMECluster starts an authority whose certificates are valid for some seconds, and a service.
func newACMECluster(t *testing.T, seconds int, eab bool) *acmeCluster {
	t.Helper()
	up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "hello") }))
	t.Cleanup(up.Close)
	c := newACMEHosts(t, acmeNode, up.URL)
	c.pebble = startPebble(t, seconds, eab, c.plain, c.secure)
	vars := map[string]any{"URL": c.url, "CA": c.ca, "DNS": c.dns, "Released": false, "EAB": ""}
	if eab {
		vars["EAB"] = ", eab: {key_id: " + eabKeyID + ", mac_key: " + eabKey + "}"
	}
	for _, g := range c.nodes {
		maps.Copy(g.Vars, vars)
	}
	c.leadTo(c.hosts...)
	c.roots = poolOf(t, c.root)
	return c
}

func (c *acmeCluster) address(i int) string { return net.JoinHostPort(c.hosts[i].String(), c.secure) }

// serial connects to a node as a client that verifies everything, and returns the certificate's serial number.
func (c *acmeCluster) serial(i int, name string) (string, error) {
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: patience}, "tcp", c.address(i), &tls.Config{RootCAs: c.roots, ServerName: name})
	if err != nil {
		return "", err
	}
	defer conn.Close()
	return conn.ConnectionState().PeerCertificates[0].SerialNumber.String(), nil
}

// steadyClients request one name from a node all the time.
type steadyClients struct {
	stop             context.CancelFunc
	all              sync.WaitGroup
	requests, failed atomic.Int64
	firstError       atomic.Value
	serials          *sync.Map // of the certificates that they have seen, shared by all nodes
}

// send starts a client that keeps its connection, and one that connects anew for each request.
func (c *steadyClients) send(root *x509.CertPool, name, address string) {
	ctx, cancel := context.WithCancel(context.Background())
	c.stop = cancel
	for _, keep := range []bool{true, false} {
		transport := &http.Transport{
			DisableKeepAlives: !keep,
			DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
				return new(net.Dialer).DialContext(ctx, network, address)
			},
			TLSClientConfig: &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(s tls.ConnectionState) error { return c.verify(root, s) }},
		}
		client := &http.Client{Transport: transport, Timeout: patience}
		c.all.Go(func() {
			defer transport.CloseIdleConnections()
			for ctx.Err() == nil {
				c.requests.Add(1)
				if err := getOK(client, "https://"+name+"/"); err != nil {
					c.failed.Add(1)
					c.firstError.CompareAndSwap(nil, err)
				}
				time.Sleep(2 * time.Millisecond) // leave the processor to the other tests
			}
		})
	}
}

// verify does what clients do, except that it ignores the expiry: a slow machine may renew a certificate of some seconds
// too late.
func (c *steadyClients) verify(root *x509.CertPool, s tls.ConnectionState) error {
	leaf, chain := s.PeerCertificates[0], x509.NewCertPool()
	for _, x := range s.PeerCertificates[1:] {
		chain.AddCert(x)
	}
	c.serials.Store(leaf.SerialNumber.String(), true)
	_, err := leaf.Verify(x509.VerifyOptions{Roots: root, Intermediates: chain, DNSName: s.ServerName, CurrentTime: leaf.NotBefore})
	return err
}

func getOK(client *http.Client, url string) error {
	resp, err := client.Get(url)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && (resp.StatusCode != http.StatusOK || string(body) != "hello") {
		err = fmt.Errorf("%s: %q", resp.Status, body)
	}
	return err
}

func (c *steadyClients) end() {
	c.stop()
	c.all.Wait()
}

// TestCertificatesByACME obtains and renews certificates on three nodes under load, while one of them is killed and
// another one upgraded.
func TestCertificatesByACME(t *testing.T) {
	t.Parallel()
	c := newACMECluster(t, 9, false)
	var serials sync.Map
	nodes, clients := c.nodes, make([]steadyClients, len(c.nodes))
	c.leadTo(c.hosts[0]) // until the others listen, too
	nodes[0].Start()
	nodes[1].Launch()
	nodes[2].Launch()
	for i, node := range nodes {
		node.AwaitReady()
		for _, name := range []string{"api.gateway.test", "www.gateway.test"} {
			node.Eventually(testkit.Timeout, func() error {
				_, err := c.serial(i, name)
				return err
			})
		}
		clients[i].serials = &serials
		clients[i].send(c.roots, "api.gateway.test", c.address(i))
	}
	c.leadTo(c.hosts...)
	seen := func() (n int) {
		serials.Range(func(_, _ any) bool { n++; return true })
		return n
	}
	awaitRenewal := func(before int) {
		t.Helper()
		testkit.Eventually(t, testkit.Timeout, func() error {
			if n := seen(); n <= before {
				return fmt.Errorf("clients have seen %d certificates, as before", n)
			}
			return nil
		})
	}
	awaitRenewal(seen())
	clients[0].end() // as a load balancer stops sending to a node that has died
	c.leadTo(c.hosts[1:]...)
	nodes[0].Kill()
	nodes[2].Signal(syscall.SIGHUP)
	sinceKill := seen()
	for _, client := range []struct {
		name string
		args []string
		want string
	}{
		{"curl", []string{"-sS", "--cacert", c.root, "--connect-to", "::" + c.address(1), "https://api.gateway.test/"}, "hello"},
		{"openssl", []string{"s_client", "-connect", c.address(1), "-CAfile", c.root, "-verify_return_error",
			"-servername", "www.gateway.test", "-verify_hostname", "www.gateway.test"}, "Verify return code: 0 (ok)"},
		{"chromium", []string{"--headless", "--no-sandbox", "--disable-gpu", "--disable-background-networking", "--user-data-dir=" + t.TempDir(),
			"--host-resolver-rules=MAP api.gateway.test " + c.hosts[2].String() + ", MAP * ~NOTFOUND, EXCLUDE " + c.hosts[2].String(),
			"--ignore-certificate-errors-spki-list=" + c.pinned, "--dump-dom", "https://api.gateway.test:" + c.secure + "/"}, "hello"},
	} {
		testkit.Eventually(t, testkit.Timeout, func() error {
			cmd := exec.Command(client.name, client.args...)
			cmd.Env = testkit.OwnHome(t)
			out, err := cmd.CombinedOutput()
			if err != nil || !strings.Contains(string(out), client.want) {
				return fmt.Errorf("%s: %v, %s", client.name, err, out)
			}
			return nil
		})
	}
	nodes[2].WaitOutput(`"msg":"replaced: `, timeLimit(30*time.Second))
	awaitRenewal(sinceKill)
	requests, failed := int64(0), int64(0)
	for i := range clients {
		if i > 0 {
			clients[i].end()
		}
		requests, failed = requests+clients[i].requests.Load(), failed+clients[i].failed.Load()
		if err := clients[i].firstError.Load(); err != nil {
			t.Errorf("node %d: %v", i+1, err)
		}
	}
	t.Logf("%d requests, %d failed, with %d certificates", requests, failed, seen())
}

// TestANewNodeGetsTheCertificates starts a node without data, as Kubernetes does. It must order no certificates, because
// authorities issue only a few for the same name in a week. The only other node has a released version without ACME,
// and must carry the entries.
func TestANewNodeGetsTheCertificates(t *testing.T) {
	t.Parallel()
	besideReleases(t, v01, newNodeGetsTheCertificates)
}

func newNodeGetsTheCertificates(t *testing.T, _ int, released string) {
	c := newACMECluster(t, 90*86400, true)
	old, first, second := c.nodes[0], c.nodes[1], c.nodes[2]
	old.Command.Path = released
	old.Vars["Released"] = true
	old.Launch()
	c.leadTo(c.hosts[1])
	first.Launch()
	var want string
	first.Eventually(testkit.Timeout, func() (err error) {
		want, err = c.serial(1, "api.gateway.test")
		return err
	})
	first.Stop()
	second.Launch()
	second.Eventually(testkit.Timeout, func() error {
		got, err := c.serial(2, "api.gateway.test")
		if err == nil && got != want {
			t.Errorf("the new node has the certificate %s, want %s", got, want)
		}
		return err
	})
}

// TestAnAuthorityThatDoesNotAnswer checks that the gateway serves all the same, and says what is wrong.
func TestAnAuthorityThatDoesNotAnswer(t *testing.T) {
	t.Parallel()
	up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "hello") }))
	defer up.Close()
	secure := testkit.FreeAddr(t)
	g := testkit.StartGateway(t, publicConfig, map[string]any{"Upstream": up.URL, "More": "", "Listener": "", "Listeners": `{address: "` + secure +
		`", tls: {acme: {domains: [api.gateway.test], url: "https://` + testkit.FreeAddr(t) + `/nobody"}}}`})
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	defer client.CloseIdleConnections()
	if err := getOK(client, "https://"+secure+"/"); err != nil {
		t.Error(err)
	}
	g.WaitOutput("no certificate from the authority.*connection refused", timeLimit(30*time.Second))
	g.Eventually(testkit.Timeout, func() error {
		if got := string(testkit.NewClient(t, g.AdminURL).Get("/readyz").Want(200).Body); !strings.Contains(got, "no certificate for api.gateway.test") {
			return fmt.Errorf("/readyz says %s", got)
		}
		return nil
	})
	metrics := string(testkit.NewClient(t, g.AdminURL).Get("/metrics").Want(200).Body)
	for _, want := range []string{`sluice_acme_orders_total{result="failed"} 1`, `sluice_alert_signal{kind="acme",about="api.gateway.test"} 1`} {
		if !strings.Contains(metrics, want) {
			t.Errorf("the metrics lack %s", want)
		}
	}
}
