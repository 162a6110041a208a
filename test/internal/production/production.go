// Package production runs examples/production on the loopback interface, as docs/guides/production.md installs it:
// HAProxy, three nodes, PostgreSQL and Redis, in front of FastAPI.
//
// Only these things differ from a real installation:
//
//   - The file environment has other addresses, ports and folders.
//   - The API's certificate is self-signed. The issuer and the receiver of alerts run in the test, without TLS.
//   - One FastAPI process serves all services.
//   - The test starts the programs in place of systemd, and PostgreSQL runs without fsync.
package production

import (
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
	"syscall"
	"testing"

	"sluice/internal/atomicfile"
	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/internal/testkit/pgtest"
	"sluice/limiter/redis/redistest"
)

const (
	// Host is the name in the API's certificate. No client looks it up.
	Host = "api.acme.example"
	// AppOrigin is the origin of the pages that may call the API.
	AppOrigin = "https://app.acme.example"
	// AdminOrg is the id of the operator's own organization.
	AdminOrg = "org_staff"
)

// Files are the names of the example's files.
var Files = []string{
	"prepare", "environment", "sluice.yaml", "api.yaml", "haproxy.cfg", "redis.conf", "postgresql.sql", "pg_hba.conf",
}

// Example is the running example.
type Example struct {
	Dir      string
	Suffix   string            // of the environment's files, such as .staging; empty for production
	Values   map[string]string // of the file environment
	Nodes    []*Node
	Balancer *testkit.Process
	Database *pgtest.Server
	Redis    *redistest.Server // nil if REDIS_IP is empty
	Issuer   *issuer.Issuer
	Pages    chan string // the first thousand unread bodies that the receiver of alerts has got

	// The nodes reach the issuer and the receiver of alerts through these.
	IssuerLink, ReceiverLink *testkit.FaultProxy

	t     testing.TB // fails if a call does
	owner testing.TB // its end stops the processes
}

// Start runs the example until the test ends. It returns when HAProxy has found all nodes ready.
func Start(t testing.TB, edits ...Edit) *Example {
	e := New(t, testkit.Example(t, "production", Files...))
	service := testkit.StartFastAPI(t).URL
	e.Values["SERVICE_URL"] = service
	e.Values["DEDICATED_URL"] = dedicatedDeployment(t, service)
	for _, edit := range edits {
		edit(e)
	}
	e.prepare()
	e.Install()
	return e
}

// New starts the neighbours of an example that is or will be in dir, and chooses its Values, except for the services.
func New(t testing.TB, dir string) *Example {
	e := &Example{t: t, owner: t, Dir: dir}
	e.startIssuer()
	e.startReceiver()
	e.Database = pgtest.Start(t)
	e.Values = map[string]string{
		"PUBLIC_ADDRESS": testkit.FreeAddr(t), "BALANCER_IP": "127.0.0.2",
		"POSTGRES_IP": "127.0.0.1", "REDIS_IP": "127.0.0.4",
		"GW1_IP": "127.0.0.5", "GW2_IP": "127.0.0.6", "GW3_IP": "127.0.0.7",
		"APP_ORIGIN": AppOrigin, "ADMIN_ORG": AdminOrg,
		"ISSUER": e.Issuer.URL(), "AUDIENCE": e.Issuer.Audience(), "ALERT_WEBHOOK": "http://" + e.ReceiverLink.Addr,
		"POSTGRES_PORT": portOf(e.Database.Addr()),
		"POSTGRES_DIR":  e.psql("-Atc", "SHOW data_directory") + "/sluice",
		"REDIS_DIR":     e.folder("redis"), "DATA_DIR": "data", "LOG_DIR": "data",
	}
	for _, name := range []string{"GATEWAY_PORT", "ADMIN_PORT", "GOSSIP_PORT", "REDIS_PORT"} {
		e.Values[name] = portOf(testkit.FreeAddr(t))
	}
	return e
}

// Install starts the programs with the folders that prepare has written. It returns when HAProxy has found all nodes
// ready.
func (e *Example) Install() {
	e.installPostgreSQL()
	if ip := e.Values["REDIS_IP"]; ip != "" {
		address := net.JoinHostPort(ip, e.Values["REDIS_PORT"])
		e.Redis = redistest.StartFile(e.t, filepath.Join(e.folder("redis"), "redis.conf"), address)
	}
	for number := 1; number <= 3; number++ {
		n := e.newNode(number)
		e.Nodes = append(e.Nodes, n)
		e.Launch(n)
	}
	for _, n := range e.Nodes {
		n.Process.WaitReady("http://" + n.Admin + "/readyz")
	}
	e.startBalancer()
}

// In returns the example for a subtest. A failed call then fails the subtest, and clients end with it.
func (e *Example) In(t testing.TB) *Example {
	in := *e
	in.t = t
	return &in
}

func portOf(address string) string {
	_, port, _ := net.SplitHostPort(address)
	return port
}

func (e *Example) startIssuer() {
	s := httptest.NewUnstartedServer(nil)
	e.t.Cleanup(s.Close)
	e.IssuerLink = testkit.StartFaultProxy(e.t, s.Listener.Addr().String())
	key := must.Get(issuer.NewKey(must.Get(issuer.Generate(issuer.RS256))))
	e.Issuer = must.Get(issuer.New(issuer.Options{URL: "http://" + e.IssuerLink.Addr, Keys: []issuer.Key{key}}))
	s.Config.Handler = e.Issuer
	s.Start()
}

func (e *Example) startReceiver() {
	e.Pages = make(chan string, 1000)
	s := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		select {
		case e.Pages <- string(body):
		default:
		}
	}))
	e.t.Cleanup(s.Close)
	e.ReceiverLink = testkit.StartFaultProxy(e.t, s.Listener.Addr().String())
}

// DedicatedTenant is the id of the tenant that the example sends to a deployment of its own.
const DedicatedTenant = "org_Tb7kP2vLq9XsA4mN"

// dedicatedDeployment is a second address of a service. Its responses repeat the X-Forwarded-For that it has got.
func dedicatedDeployment(t testing.TB, service string) string {
	proxy := httputil.NewSingleHostReverseProxy(must.Get(url.Parse(service)))
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Dedicated-For", r.Header.Get("X-Forwarded-For"))
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(s.Close)
	return s.URL
}

func (e *Example) folder(machine string) string {
	return filepath.Join(e.Dir, "machines"+e.Suffix, machine)
}

// Read returns the text of the file whose path has these parts.
func (e *Example) Read(path ...string) string {
	e.t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		e.t.Fatal(err)
	}
	return string(text)
}

// Write replaces a file atomically.
func (e *Example) Write(path, text string) {
	e.t.Helper()
	if err := atomicfile.Write(path, []byte(text), 0o600); err != nil {
		e.t.Fatal(err)
	}
}

// Output runs a program that must succeed, and returns all that it prints.
func (e *Example) Output(cmd *exec.Cmd) string {
	e.t.Helper()
	out, err := cmd.CombinedOutput()
	if err != nil {
		e.t.Fatalf("%v: %v\n%s", cmd.Args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// assignment matches a line of a file environment.
var assignment = regexp.MustCompile(`(?m)^\w+=.*`)

// Environment returns the text of a file environment with e.Values in place of its own, so that nothing leaves this
// machine.
func (e *Example) Environment(shipped string) string {
	return assignment.ReplaceAllStringFunc(shipped, func(line string) string {
		name, _, _ := strings.Cut(line, "=")
		if name == "REDIS_TIMEOUT" {
			return line // a longer one would hide faults that users meet
		}
		if _, chosen := e.Values[name]; !chosen {
			e.t.Fatalf("the test has no value for %s", name)
		}
		return name + "=" + e.Values[name]
	})
}

// prepare writes the file environment and a certificate for the API, and runs the script.
func (e *Example) prepare() {
	e.Write(filepath.Join(e.Dir, "environment"), e.Environment(e.Read(e.Dir, "environment")))
	e.Output(exec.Command("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
		"-subj", "/CN="+Host, "-addext", "subjectAltName=DNS:"+Host, "-days", "90",
		"-out", filepath.Join(e.Dir, "api.pem"), "-keyout", filepath.Join(e.Dir, "api-key.pem")))

	kept := func() string { return e.Read(e.Dir, "machines/secrets") + e.Read(e.Dir, "machines/ca.pem") }
	e.Output(exec.Command(filepath.Join(e.Dir, "prepare")))
	first := kept()
	e.Output(exec.Command(filepath.Join(e.Dir, "prepare")))
	if kept() != first {
		e.t.Error("a second run of prepare changes the secrets or the CA")
	}
}

func (e *Example) psql(args ...string) string {
	common := []string{"-X", "-v", "ON_ERROR_STOP=1", "-d", e.Database.URL}
	return e.Output(exec.Command("psql", append(common, args...)...))
}

func (e *Example) installPostgreSQL() {
	target := e.Values["POSTGRES_DIR"]
	data, err := os.Stat(filepath.Dir(target))
	if err != nil {
		e.t.Fatal(err)
	}
	e.Output(exec.Command("cp", "-r", e.folder("postgres"), target))
	e.Output(exec.Command("chown", "-R", fmt.Sprint(data.Sys().(*syscall.Stat_t).Uid), target))
	e.psql("-f", filepath.Join(target, "postgresql.sql"))
	e.Database.Kill()
	e.Database.Run()
}

// startBalancer appends the example's section to a file that logs, as that of HAProxy's package does.
func (e *Example) startBalancer() {
	const packaged = "global\n  log stdout format raw local0\ndefaults\n  log global\n  mode http\n  option httplog\n"
	file := filepath.Join(e.folder("balancer"), "whole-haproxy.cfg")
	e.Write(file, packaged+e.Read(e.folder("balancer"), "haproxy.cfg"))
	e.Balancer = testkit.Start(e.t, testkit.Command{Path: "/usr/sbin/haproxy", Args: []string{"-db", "-f", file}})
	for _, n := range e.Nodes {
		e.Balancer.WaitOutput("Health check for server sluice/"+n.Name+" succeeded", testkit.Timeout)
	}
}
