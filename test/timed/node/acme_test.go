package node

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/test/internal/bound"
	"sluice/test/internal/catest"
	"sluice/test/internal/drill"
	"sluice/test/internal/gateways"
)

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
		client := &http.Client{Transport: transport, Timeout: drill.Patience}
		c.all.Go(func() {
			defer transport.CloseIdleConnections()
			for ctx.Err() == nil {
				c.requests.Add(1)
				if err := catest.GetOK(client, "https://"+name+"/"); err != nil {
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

func (c *steadyClients) end() {
	c.stop()
	c.all.Wait()
}

// TestCertificatesByACME obtains and renews certificates on three nodes under load, while one of them is killed and
// another one upgraded.
func TestCertificatesByACME(t *testing.T) {
	t.Parallel()
	c := catest.NewCluster(t, 9, false)
	var serials sync.Map
	nodes, clients := c.Nodes, make([]steadyClients, len(c.Nodes))
	c.LeadTo(c.Hosts[0]) // until the others listen, too
	nodes[0].Start()
	nodes[1].Launch()
	nodes[2].Launch()
	for i, node := range nodes {
		node.AwaitReady()
		for _, name := range []string{"api.gateway.test", "www.gateway.test"} {
			node.Eventually(testkit.Timeout, func() error {
				_, err := c.Serial(i, name)
				return err
			})
		}
		clients[i].serials = &serials
		clients[i].send(c.Roots, "api.gateway.test", c.Address(i))
	}
	c.LeadTo(c.Hosts...)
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
	c.LeadTo(c.Hosts[1:]...)
	nodes[0].Kill()
	nodes[2].Signal(syscall.SIGHUP)
	sinceKill := seen()
	for _, client := range []struct {
		name string
		args []string
		want string
	}{
		{"curl", []string{"-sS", "--cacert", c.Root, "--connect-to", "::" + c.Address(1), "https://api.gateway.test/"}, "hello"},
		{"openssl", []string{"s_client", "-connect", c.Address(1), "-CAfile", c.Root, "-verify_return_error",
			"-servername", "www.gateway.test", "-verify_hostname", "www.gateway.test"}, "Verify return code: 0 (ok)"},
		{"chromium", []string{"--headless", "--no-sandbox", "--disable-gpu", "--disable-background-networking", "--user-data-dir=" + t.TempDir(),
			"--host-resolver-rules=MAP api.gateway.test " + c.Hosts[2].String() + ", MAP * ~NOTFOUND, EXCLUDE " + c.Hosts[2].String(),
			"--ignore-certificate-errors-spki-list=" + c.Pinned, "--dump-dom", "https://api.gateway.test:" + c.Secure + "/"}, "hello"},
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
	nodes[2].WaitOutput(`"msg":"replaced: `, bound.Wait(30*time.Second))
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
// authorities issue only a few for the same name in a week. The only other node has the last release and no ACME,
// and must carry the entries.
func TestANewNodeGetsTheCertificates(t *testing.T) {
	t.Parallel()
	released := testkit.Released(t, testkit.LastRelease)
	c := catest.NewCluster(t, 90*86400, true)
	old, first, second := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	old.Command.Path = released
	old.Vars["Released"] = true
	old.Launch()
	c.LeadTo(c.Hosts[1])
	first.Launch()
	var want string
	first.Eventually(testkit.Timeout, func() (err error) {
		want, err = c.Serial(1, "api.gateway.test")
		return err
	})
	first.Stop()
	second.Launch()
	second.Eventually(testkit.Timeout, func() error {
		got, err := c.Serial(2, "api.gateway.test")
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
	g := testkit.StartGateway(t, gateways.PublicConfig, map[string]any{"Upstream": up.URL, "More": "", "Listener": "", "Listeners": `{address: "` + secure +
		`", tls: {acme: {domains: [api.gateway.test], url: "https://` + testkit.FreeAddr(t) + `/nobody"}}}`})
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	defer client.CloseIdleConnections()
	if err := catest.GetOK(client, "https://"+secure+"/"); err != nil {
		t.Error(err)
	}
	g.WaitOutput("no certificate from the authority.*connection refused", bound.Wait(30*time.Second))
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
