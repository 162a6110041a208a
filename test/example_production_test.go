//go:build integration

package test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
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

	"sluice/conf"
	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/internal/testkit/pgtest"
	"sluice/limiter/redis/redistest"
)

// productionClient is the address from which ordinary clients of the production example connect.
const productionClient = "127.0.0.9"

// productionHost is the name in the API's certificate. No client looks it up.
const productionHost = "api.acme.example"

// production runs examples/production on the loopback interface. Only the values in its file environment differ.
type production struct {
	t        *testing.T
	dir      string
	values   map[string]string // of that file
	nodes    []*productionNode
	balancer *testkit.Process
	issuer   *issuer.Issuer
	pages    chan string  // the bodies that the receiver of alerts has got
	sent     atomic.Int64 // requests of the load
}

type productionNode struct {
	name, dir, admin string
	env              []string
	process          *testkit.Process
}

// TestTheProductionExample is the acceptance test. It follows docs/guides/production.md with the shipped files and a
// FastAPI service, and goes through all that users expect of them.
func TestTheProductionExample(t *testing.T) {
	t.Parallel()
	p := startProduction(t)
	if out := p.command(p.nodes[0], "check", "--production"); !strings.HasSuffix(out, ": ready for production") ||
		strings.Contains(out, "No test has a caller") {
		t.Errorf("check --production prints\n%s", out)
	}
	p.checkAdministration()

	// These two take as long as the shipped timeouts, so the other checks run meanwhile.
	checkSlowClients := p.startSlowClients()
	checkAlert := p.provokeAlert()

	p.checkTLS()
	p.checkForgedAddress()
	p.checkRoutingByTenant()
	p.checkTransformation()
	p.checkValidation()
	p.checkSizes()
	p.checkCORS()
	p.checkSecurityHeadersAndFirewall()
	p.checkAPIKeys()
	p.checkTiers()
	p.checkFallbackLimitAndExemption()
	p.checkBypass()
	p.checkUsageByEndpoint()
	p.checkLogs()
	p.checkMetrics()
	p.checkBans()
	checkSlowClients()
	checkAlert()
	p.checkUpgradesAndDrain()
}

func (p *production) checkUpgradesAndDrain() {
	stop := p.sendLoad()
	for _, n := range p.nodes {
		p.command(n, "reload", "--upgrade")
		p.awaitLoad()
	}
	last := p.nodes[2]
	logged := len(p.balancer.Output())
	p.command(last, "drain")
	if log := p.balancer.Output()[logged:]; !regexp.MustCompile(`gw-3 failed.* code: 503`).MatchString(log) {
		p.t.Errorf("HAProxy did not notice the drain before the node stopped:\n%s", log)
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
	p.issuer = newIssuer(t)
	service := testkit.StartFastAPI(t).URL
	p.pages = make(chan string, 1000)
	pager := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		p.pages <- string(body)
	}))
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
		"SERVICE_URL": service, "DEDICATED_URL": dedicatedDeployment(t, service), "APP_ORIGIN": appOrigin,
		"ISSUER": p.issuer.URL(), "AUDIENCE": audience, "ALERT_WEBHOOK": pager.URL,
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

// dedicatedDeployment is a second address of a service. Its responses repeat the X-Forwarded-For that it has got.
func dedicatedDeployment(t *testing.T, service string) string {
	proxy := httputil.NewSingleHostReverseProxy(must.Get(url.Parse(service)))
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Dedicated-For", r.Header.Get("X-Forwarded-For"))
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(s.Close)
	return s.URL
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

// prepare replaces the values in the file environment, so that nothing leaves this machine, and runs the script.
func (p *production) prepare() {
	text := regexp.MustCompile(`(?m)^\w+=.*`).ReplaceAllStringFunc(p.read(p.dir, "environment"), func(line string) string {
		name, _, _ := strings.Cut(line, "=")
		if name == "REDIS_TIMEOUT" {
			return line // a longer one would hide faults that users meet
		}
		if p.values[name] == "" {
			p.t.Fatalf("the test has no value for %s", name)
		}
		return name + "=" + p.values[name]
	})
	replace(p.t, filepath.Join(p.dir, "environment"), []byte(text))
	writeCertFor(p.t, p.dir, "api", 1, 90*24*time.Hour, productionHost)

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
			`sluice_store_up\{engine="postgres"\} 1$`, `sluice_redis_up 1$`,
			`sluice_openapi_operations\{service="items"\} [1-9]`)
	}
	p.output(call(p.nodes[0], "tenant", "set", "acme", "--tier", "enterprise"))
	for _, n := range p.nodes[1:] {
		testkit.Await(p.t, n.name+" has the tier from gw-1", func() bool {
			out, err := call(n, "tenant", "get", "acme").Output()
			return err == nil && strings.Contains(string(out), "enterprise")
		})
	}
	p.output(call(p.nodes[0], "alert", "test"))
	rules := p.output(call(p.nodes[0], "alert", "rule", "list"))
	hasParts(p.t, rules, "auth_failures by route")
	for _, rule := range conf.DefaultAlertRules { // the example replaces none
		hasParts(p.t, rules, rule)
	}
}

// client returns a client with the address from, which connects to the address to and verifies the API's certificate.
// change may be nil.
func (p *production) client(from, to string, change func(*http.Transport)) *testkit.Client {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(p.read(p.dir, "api.pem")))
	client := testkit.NewClient(p.t, "https://"+productionHost)
	transport := client.HTTP.Transport.(*http.Transport)
	transport.TLSClientConfig = &tls.Config{RootCAs: roots, ServerName: productionHost}
	dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
	transport.DialContext = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return dialer.DialContext(ctx, network, to)
	}
	if change != nil {
		change(transport)
	}
	return client
}

func withoutKeepAlive(t *http.Transport) { t.DisableKeepAlives = true }

func withHTTP2(t *http.Transport) { t.ForceAttemptHTTP2 = true }

// balanced returns a client whose requests HAProxy sends to the nodes in turn.
func (p *production) balanced(from string) *testkit.Client {
	return p.client(from, p.values["PUBLIC_ADDRESS"], withoutKeepAlive)
}

// direct returns a client for each node, which does not go through HAProxy.
func (p *production) direct(from string) (clients []*testkit.Client) {
	for _, name := range []string{"GW1_IP", "GW2_IP", "GW3_IP"} {
		clients = append(clients, p.client(from, net.JoinHostPort(p.values[name], p.values["GATEWAY_PORT"]), nil))
	}
	return clients
}

// as returns the credential of a tenant's user.
func (p *production) as(tenant string) testkit.Option {
	return testkit.Bearer(token(p.t, p.issuer, issuer.Claims{Tenant: tenant, Subject: "auth0|" + tenant}))
}

// sendLoad sends POSTs through the load balancer until stop is called, which fails the test if one was not served. They
// use new connections, HTTP/1.1 with keep-alive, and HTTP/2.
func (p *production) sendLoad() (stop func()) {
	done := make(chan struct{})
	var senders sync.WaitGroup
	acme := p.as("acme")
	for _, kind := range []func(*http.Transport){withoutKeepAlive, nil, withHTTP2} {
		client := p.client(productionClient, p.values["PUBLIC_ADDRESS"], kind)
		senders.Go(func() {
			pace := time.NewTicker(40 * time.Millisecond)
			defer pace.Stop()
			for {
				select {
				case <-done:
					return
				case <-pace.C:
					p.post(client, acme)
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

func (p *production) post(client *testkit.Client, who testkit.Option) {
	defer p.sent.Add(1)
	r, err := client.Try(http.MethodPost, "/items", who, newItem("bolt"))
	if err != nil {
		p.t.Errorf("a request failed: %v", err)
	} else if r.Status != http.StatusCreated {
		p.t.Errorf("a request got %d: %s", r.Status, r.Body)
	}
}

// awaitLoad waits for some more requests.
func (p *production) awaitLoad() {
	goal := p.sent.Load() + 60
	testkit.Await(p.t, "the load goes on", func() bool { return p.sent.Load() >= goal })
}
