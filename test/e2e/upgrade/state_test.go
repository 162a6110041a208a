package upgrade

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/catest"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
	"sluice/test/internal/peers"
)

const stateConfig = `
node: {data_dir: "{{.Dir}}/data", drain_timeout: 1s}
listeners: [{address: "{{.Listen}}", trusted_proxies: [127.0.0.1]}]
waf: {mode: off}
admin: {address: "{{.Admin}}"}
limits: {anonymous: {requests: 1000, per: 1h}}
services:
  app: {upstreams: ["{{.Good}}", "{{.Bad}}"], eject: {errors: 1, for: 1h}, retry: {attempts: 2, on: [connect, 503]}}
routes: [{path: /*, service: app, auth: none}]
logs: {access: {file: "off"}}
`

// TestTenUpgradesInARow checks that ten upgrades keep the state of a node: the used part of a limit, bans, and
// ejected upstreams.
func TestTenUpgradesInARow(t *testing.T) {
	t.Parallel()
	var asked atomic.Int64
	good := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "ok") }))
	defer good.Close()
	bad := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		asked.Add(1)
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer bad.Close()
	g := testkit.StartGateway(t, stateConfig, map[string]any{"Good": good.URL, "Bad": bad.URL})
	from := func(address string) testkit.Option { return testkit.Header("X-Forwarded-For", address) }
	client := testkit.NewClient(t, g.URL)
	client.HTTP.Transport.(*http.Transport).DisableKeepAlives = true // an idle connection would delay each drain

	used := 0
	for asked.Load() == 0 { // until it is ejected; so soon after the start, its 503 cannot be retried
		client.Get("/x", from("198.51.100.1"))
		used++
	}
	if out, code := cli.Combined(t, "ban", "create", "203.0.113.7", "--for", "1h", "--reason", "test", "-c", g.Config); code != 0 {
		t.Fatalf("exit %d: %s", code, out)
	}
	for generation := 1; ; generation++ {
		used++
		r := client.Get("/x", from("198.51.100.1")).Want(200)
		if left := r.Header.Get("X-Ratelimit-Remaining"); left != strconv.Itoa(1000-used) {
			t.Errorf("generation %d: %s left of 1000 after %d requests", generation, left, used)
		}
		client.Get("/x", from("203.0.113.7")).Want(403)
		ejected := fmt.Sprintf(`sluice_upstream_state{service="app",upstream=%q,state="ejected"}`, bad.URL)
		if gateways.Metric(t, g, ejected) != 1 || asked.Load() != 1 {
			t.Errorf("generation %d: the upstream got %d requests, or the metrics do not show it as ejected", generation, asked.Load())
		}
		if generation > 10 {
			break
		}
		gateways.Upgrade(t, g)
	}
	gateways.AwaitOneProcess(t, g)
}

// TestLastConnectionsAskTheSuccessor: the new process counts the requests that arrive on connections of the old one.
func TestLastConnectionsAskTheSuccessor(t *testing.T) {
	t.Parallel()
	up := peers.StartEverything(t)
	config := strings.Replace(gateways.PublicConfig, "requests: 10000000", "requests: 5", 1)
	config = strings.Replace(config, "drain_timeout: 3s", "drain_timeout: 1h", 1) // idle connections have 5 s
	g := testkit.StartGateway(t, config, map[string]any{"Upstream": up.URL, "More": "", "Listener": "", "Listeners": ""})
	addr := strings.TrimPrefix(g.URL, "http://")
	var old [3]peers.StrictClient
	get := func(c *peers.StrictClient, status int, left string) {
		t.Helper()
		resp, _, err := c.Do("GET", "/x", "", nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		if resp.StatusCode != status || resp.Header.Get("X-Ratelimit-Remaining") != left {
			t.Errorf("status %d, %s left; want %d, %s", resp.StatusCode, resp.Header.Get("X-Ratelimit-Remaining"), status, left)
		}
	}
	for i := range old {
		old[i].Addr = addr
		defer old[i].Close()
		get(&old[i], 200, strconv.Itoa(4-i))
	}
	gateways.Upgrade(t, g)
	fresh := peers.StrictClient{Addr: addr}
	defer fresh.Close()
	get(&old[0], 200, "1")
	get(&fresh, 200, "0")
	get(&old[1], 429, "0")
	get(&old[2], 429, "0")
	get(&fresh, 429, "0")
}

// TestClientsAreAskedToReconnect has curl use one connection during an upgrade, with each version of HTTP. No request
// fails or is repeated, and the next one uses a new connection.
func TestClientsAreAskedToReconnect(t *testing.T) {
	t.Parallel()
	var served sync.Map // by the name of a client, the number of its latest request
	var last sync.Map   // likewise, that of the request whose 410 makes it stop
	up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		number, _ := strconv.Atoi(r.URL.RawQuery) // the probe has none
		served.Store(r.UserAgent(), number)
		if end, ok := last.Load(r.UserAgent()); ok && number >= end.(int) {
			w.WriteHeader(http.StatusGone)
		}
		fmt.Fprint(w, "ok")
	}))
	t.Cleanup(up.Close)
	dir, secure := t.TempDir(), testkit.FreeAddr(t)
	catest.WriteCert(t, dir, "api", 1, "gateway.example")
	// The time-out is long enough that no connection is closed as idle.
	g := testkit.StartGateway(t, strings.Replace(gateways.PublicConfig, "drain_timeout: 3s", "drain_timeout: 20s", 1), map[string]any{"Upstream": up.URL, "More": "", "Listener": "",
		"Listeners": fmt.Sprintf(`{address: %q, tls: {certificates: [{cert: "%[2]s/api.pem", key: "%[2]s/api-key.pem"}]}}`, secure, dir)})
	type outcome struct {
		name string
		out  []byte
		err  error
	}
	tries := map[string][]string{
		"HTTP/1.1":          {"--http1.1", g.URL + "/x?[1-10000]"},
		"HTTP/1.1 over TLS": {"--http1.1", "https://" + secure + "/x?[1-10000]"},
		"HTTP/2":            {"--http2", "https://" + secure + "/x?[1-10000]"},
	}
	outcomes := make(chan outcome, len(tries))
	for name, args := range tries {
		go func() {
			// curl sends ten requests a second.
			args := append([]string{"--silent", "--show-error", "--verbose", "--insecure", "--fail", "--rate", "600/m",
				"--fail-early", "--user-agent", name, "--output", "/dev/null",
				"--write-out", "code=%{http_code} new=%{num_connects}\n"}, args...)
			out, err := exec.CommandContext(t.Context(), "curl", args...).CombinedOutput()
			outcomes <- outcome{name, out, err}
		}()
	}
	for name := range tries {
		testkit.Await(t, "a request by "+name, func() bool {
			_, ok := served.Load(name)
			return ok
		})
	}
	upgradeAndAwaitDrain(t, g)
	for name, number := range served.Range {
		last.Store(name, number.(int)+20)
	}
	for range tries {
		o := <-outcomes
		answers := regexp.MustCompile(`code=(\d+) new=(\d+)`).FindAllStringSubmatch(string(o.out), -1)
		connections := 0
		for i, a := range answers {
			n, _ := strconv.Atoi(a[2])
			connections += n
			want := "200"
			if i == len(answers)-1 {
				want = "410"
			}
			if a[1] != want {
				t.Errorf("%s: status %s, want %s", o.name, a[1], want)
			}
		}
		if connections != 2 || strings.Contains(string(o.out), "retry") {
			t.Errorf("%s: %v, %d answers on %d connections\n%s", o.name, o.err, len(answers), connections, o.out)
		}
	}
	gateways.AwaitOneProcess(t, g)
}

// upgradeAndAwaitDrain upgrades a gateway, and returns when the old process asks a client to close its connection.
func upgradeAndAwaitDrain(t *testing.T, g *testkit.Gateway) {
	t.Helper()
	probe := &http.Client{Transport: &http.Transport{MaxConnsPerHost: 1}}
	defer probe.CloseIdleConnections()
	isAskedToClose := func() bool {
		resp, err := probe.Head(g.URL + "/x")
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		return resp.Close
	}
	if isAskedToClose() {
		t.Fatal("the gateway closes a connection before the upgrade")
	}
	gateways.Upgrade(t, g)
	testkit.Await(t, "the old process sends Connection: close", isAskedToClose)
}
