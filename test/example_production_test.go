//go:build integration

package test

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/internal/testkit/pgtest"
	"sluice/limiter/redis/redistest"
)

// productionClient is the address from which clients of the production example connect.
const productionClient = "127.0.0.9"

// production runs examples/production on the loopback interface. Only the values in its file environment differ.
type production struct {
	t        *testing.T
	dir      string
	values   map[string]string // of that file
	nodes    []*productionNode
	balancer *testkit.Process
	token    string       // of the tenant acme
	sent     atomic.Int64 // requests of the load
}

type productionNode struct {
	name, dir, admin string
	env              []string
	process          *testkit.Process
}

// TestTheProductionExample follows docs/guides/production.md.
func TestTheProductionExample(t *testing.T) {
	t.Parallel()
	p := startProduction(t)
	if out := p.command(p.nodes[0], "check", "--production"); !strings.Contains(out, ": ready for production") ||
		strings.Contains(out, "No test has a caller") {
		t.Errorf("check --production prints\n%s", out)
	}
	p.checkAdministration()
	p.checkForgedAddress()
	p.checkProtection()

	stop := p.sendLoad()
	for _, n := range p.nodes {
		p.command(n, "reload", "--upgrade")
		p.awaitLoad()
	}
	last := p.nodes[2]
	logged := len(p.balancer.Output())
	p.command(last, "drain")
	if log := p.balancer.Output()[logged:]; !regexp.MustCompile(`gw-3 failed.* code: 503`).MatchString(log) {
		t.Errorf("HAProxy did not notice the drain before the node stopped:\n%s", log)
	}
	p.awaitLoad()
	stop()
	for _, n := range p.nodes[:2] {
		p.awaitMetrics(n, `sluice_upgrade_total\{result="success"\} 1$`)
	}
}

func startProduction(t *testing.T) *production {
	p := &production{t: t, dir: testkit.Example(t, "production",
		"prepare", "environment", "sluice.yaml", "haproxy.cfg", "redis.conf", "postgresql.sql", "pg_hba.conf")}
	identities := newIssuer(t)
	p.token = token(t, identities, issuer.Claims{Tenant: "acme"})
	service := namesClients(t)
	pager := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(pager.Close)
	database := pgtest.Start(t)
	portOf := func(address string) string {
		_, port, _ := net.SplitHostPort(address)
		return port
	}
	p.values = map[string]string{
		"PUBLIC_ADDRESS": testkit.FreeAddr(t), "BALANCER_IP": "127.0.0.2",
		"POSTGRES_IP": "127.0.0.1", "REDIS_IP": "127.0.0.4",
		"GW1_IP": "127.0.0.5", "GW2_IP": "127.0.0.6", "GW3_IP": "127.0.0.7",
		"SERVICE_URL": service, "ISSUER": identities.URL(), "AUDIENCE": audience, "ALERT_WEBHOOK": pager.URL,
		"POSTGRES_PORT": portOf(database.Addr()),
		"POSTGRES_DIR":  p.psql(database, "-Atc", "SHOW data_directory") + "/sluice",
		"REDIS_DIR":     p.folder("redis"), "DATA_DIR": "data", "LOG_DIR": "data",
	}
	for _, name := range []string{"GATEWAY_PORT", "ADMIN_PORT", "GOSSIP_PORT", "REDIS_PORT"} {
		p.values[name] = portOf(testkit.FreeAddr(t))
	}
	p.prepare()

	p.installPostgreSQL(database)
	redisAddress := net.JoinHostPort(p.values["REDIS_IP"], p.values["REDIS_PORT"])
	redistest.StartFile(t, filepath.Join(p.folder("redis"), "redis.conf"), redisAddress)
	for i := 1; i <= 3; i++ {
		p.startNode(i)
	}
	for _, n := range p.nodes {
		n.process.WaitReady("http://" + n.admin + "/readyz")
	}
	p.startBalancer()
	return p
}

func (p *production) folder(machine string) string { return filepath.Join(p.dir, "machines", machine) }

func (p *production) read(path ...string) string {
	p.t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		p.t.Fatal(err)
	}
	return string(text)
}

// output runs a program that must succeed.
func (p *production) output(cmd *exec.Cmd) string {
	p.t.Helper()
	out, err := cmd.CombinedOutput()
	if err != nil {
		p.t.Fatalf("%v: %v\n%s", cmd.Args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// prepare replaces every value in the file environment, so that nothing leaves this machine, and runs the script.
func (p *production) prepare() {
	text := regexp.MustCompile(`(?m)^\w+=.*`).ReplaceAllStringFunc(p.read(p.dir, "environment"), func(line string) string {
		name, _, _ := strings.Cut(line, "=")
		if p.values[name] == "" {
			p.t.Fatalf("the test has no value for %s", name)
		}
		return name + "=" + p.values[name]
	})
	replace(p.t, filepath.Join(p.dir, "environment"), []byte(text))
	writeCertFor(p.t, p.dir, "api", 1, 90*24*time.Hour, "api.acme.example")

	kept := func() string { return p.read(p.dir, "machines/secrets") + p.read(p.dir, "machines/ca.pem") }
	p.output(exec.Command(filepath.Join(p.dir, "prepare")))
	first := kept()
	p.output(exec.Command(filepath.Join(p.dir, "prepare")))
	if kept() != first {
		p.t.Error("a second run of prepare changes the secrets or the CA")
	}
}

func (p *production) psql(database *pgtest.Server, args ...string) string {
	return p.output(exec.Command("psql", append([]string{"-X", "-v", "ON_ERROR_STOP=1", "-d", database.URL}, args...)...))
}

func (p *production) installPostgreSQL(database *pgtest.Server) {
	target := p.values["POSTGRES_DIR"]
	data, err := os.Stat(filepath.Dir(target))
	if err != nil {
		p.t.Fatal(err)
	}
	p.output(exec.Command("cp", "-r", p.folder("postgres"), target))
	p.output(exec.Command("chown", "-R", fmt.Sprint(data.Sys().(*syscall.Stat_t).Uid), target))
	p.psql(database, "-f", filepath.Join(target, "postgresql.sql"))
	database.Kill()
	database.Run()
}

func (p *production) startNode(number int) {
	n := &productionNode{name: fmt.Sprint("gw-", number)}
	n.dir = p.folder(n.name)
	n.admin = net.JoinHostPort(p.values[fmt.Sprintf("GW%d_IP", number)], p.values["ADMIN_PORT"])
	n.env = regexp.MustCompile(`(?m)^\w+=.*`).FindAllString(p.read(n.dir, "environment"), -1)
	n.process = testkit.Start(p.t, testkit.Command{
		Path: testkit.Sluice(p.t), Args: []string{"serve", "--config", "sluice.yaml"}, Dir: n.dir, Env: n.env,
	})
	p.nodes = append(p.nodes, n)
}

// startBalancer appends the example's section to a file that logs, as that of HAProxy's package does.
func (p *production) startBalancer() {
	const packaged = "global\n  log stdout format raw local0\ndefaults\n  log global\n  mode http\n  option httplog\n"
	file := filepath.Join(p.dir, "whole-haproxy.cfg")
	replace(p.t, file, []byte(packaged+p.read(p.folder("balancer"), "haproxy.cfg")))
	p.balancer = testkit.Start(p.t, testkit.Command{Path: "/usr/sbin/haproxy", Args: []string{"-db", "-f", file}})
	for _, n := range p.nodes {
		p.balancer.WaitOutput("Health check for server sluice/"+n.name+" succeeded", testkit.Timeout)
	}
}

// command runs sluice on a node's machine.
func (p *production) command(n *productionNode, args ...string) string {
	p.t.Helper()
	cmd := exec.Command(testkit.Sluice(p.t), append(args, "--config", "sluice.yaml")...)
	cmd.Dir = n.dir
	cmd.Env = append(os.Environ(), n.env...)
	return p.output(cmd)
}

func (p *production) awaitMetrics(n *productionNode, patterns ...string) {
	p.t.Helper()
	client := testkit.NewClient(p.t, "http://"+n.admin)
	testkit.Eventually(p.t, testkit.Timeout, func() error {
		metrics := client.Get("/metrics").Want(http.StatusOK).Body
		for _, pattern := range patterns {
			if !regexp.MustCompile("(?m)^" + pattern).Match(metrics) {
				return fmt.Errorf("%s has no metric %s; /readyz has %s", n.name, pattern, client.Get("/readyz").Body)
			}
		}
		return nil
	})
}

// checkAdministration calls every node as an operator on another machine does: with TLS, and with the one token.
func (p *production) checkAdministration() {
	secret := regexp.MustCompile(`ADMIN_TOKEN=(\w+)`).FindStringSubmatch(p.read(p.dir, "machines/secrets"))[1]
	call := func(n *productionNode, args ...string) *exec.Cmd {
		cmd := exec.Command(testkit.Sluice(p.t), args...)
		cmd.Env = append(os.Environ(), "SLUICE_ADMIN=https://"+n.admin, "SLUICE_ADMIN_TOKEN="+secret,
			"SLUICE_ADMIN_CA="+filepath.Join(p.dir, "machines/ca.pem"))
		return cmd
	}
	for _, n := range p.nodes {
		p.awaitMetrics(n, `sluice_cluster_members\{state="alive"\} 3$`,
			`sluice_store_up\{engine="postgres"\} 1$`, `sluice_redis_up 1$`)
	}
	p.output(call(p.nodes[0], "tenant", "set", "acme", "--tier", "enterprise"))
	for _, n := range p.nodes[1:] {
		testkit.Await(p.t, n.name+" has the tier from gw-1", func() bool {
			out, err := call(n, "tenant", "get", "acme").Output()
			return err == nil && strings.Contains(string(out), "enterprise")
		})
	}
	p.output(call(p.nodes[0], "alert", "test"))
}

// client returns a client that verifies the API's certificate. change may be nil.
func (p *production) client(address string, change func(*http.Transport)) *testkit.Client {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(p.read(p.dir, "api.pem")))
	client := testkit.NewClient(p.t, "https://"+address)
	transport := client.HTTP.Transport.(*http.Transport)
	transport.TLSClientConfig = &tls.Config{RootCAs: roots, ServerName: "api.acme.example"}
	transport.DialContext = (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(productionClient)}}).DialContext
	if change != nil {
		change(transport)
	}
	return client
}

func withoutKeepAlive(t *http.Transport) { t.DisableKeepAlives = true }

func (p *production) checkForgedAddress() {
	const forged = "203.0.113.9"
	options := []testkit.Option{
		testkit.Bearer(p.token), testkit.Header("Host", "api.acme.example"),
		testkit.Header("X-Forwarded-For", forged), testkit.Header("Forwarded", "for="+forged),
	}
	balanced := p.client(p.values["PUBLIC_ADDRESS"], withoutKeepAlive)
	direct := p.client(net.JoinHostPort(p.values["GW1_IP"], p.values["GATEWAY_PORT"]), nil)
	for _, client := range []*testkit.Client{balanced, balanced, balanced, direct} {
		if seen := client.Get("/items/1", options...).Want(http.StatusOK).Body; string(seen) != productionClient {
			p.t.Errorf("the service sees the client %q, want %s", seen, productionClient)
		}
	}
	testkit.Await(p.t, "the access log has the client's address", func() bool {
		return strings.Contains(p.read(p.nodes[0].dir, "data/access.log"), `"`+productionClient+`"`)
	})
}

func (p *production) checkProtection() {
	client := p.client(p.values["PUBLIC_ADDRESS"], withoutKeepAlive)
	host := testkit.Header("Host", "api.acme.example")
	for _, r := range []*testkit.Response{
		client.Get("/items/1", host, testkit.Bearer(p.token)).Want(http.StatusOK),
		client.Get("/items/1", host).Want(http.StatusUnauthorized),
		client.Get("/items/1?q=%27+OR+1%3D1--", host, testkit.Bearer(p.token)).Want(http.StatusForbidden),
	} {
		if r.Header.Get("Strict-Transport-Security") == "" || r.Header.Get("X-Content-Type-Options") != "nosniff" {
			p.t.Errorf("the response %d has no security headers: %v", r.Status, r.Header)
		}
	}
}

// sendLoad sends POSTs through the load balancer until stop is called, which fails the test if one was not served. They
// use new connections, HTTP/1.1 with keep-alive, and HTTP/2.
func (p *production) sendLoad() (stop func()) {
	done := make(chan struct{})
	var senders sync.WaitGroup
	withHTTP2 := func(t *http.Transport) { t.ForceAttemptHTTP2 = true }
	for _, kind := range []func(*http.Transport){withoutKeepAlive, nil, withHTTP2} {
		client := p.client(p.values["PUBLIC_ADDRESS"], kind)
		senders.Go(func() {
			pace := time.NewTicker(40 * time.Millisecond)
			defer pace.Stop()
			for {
				select {
				case <-done:
					return
				case <-pace.C:
					p.post(client)
				}
			}
		})
	}
	stop = sync.OnceFunc(func() {
		close(done)
		senders.Wait()
		p.t.Logf("%d requests under load", p.sent.Load())
	})
	p.t.Cleanup(stop)
	p.awaitLoad()
	return stop
}

func (p *production) post(client *testkit.Client) {
	defer p.sent.Add(1)
	r, err := client.Try(http.MethodPost, "/items/1", testkit.Header("Host", "api.acme.example"),
		testkit.Bearer(p.token), testkit.JSON(map[string]string{"name": "bolt"}))
	if err != nil {
		p.t.Errorf("a request failed: %v", err)
	} else if r.Status != http.StatusOK {
		p.t.Errorf("a request got %d: %s", r.Status, r.Body)
	}
}

// awaitLoad waits for some more requests.
func (p *production) awaitLoad() {
	goal := p.sent.Load() + 60
	testkit.Await(p.t, "the load goes on", func() bool { return p.sent.Load() >= goal })
}
