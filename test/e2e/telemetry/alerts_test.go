package telemetry

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/cluster/replicated"
	"sluice/internal/testkit"
	"sluice/internal/testkit/pgtest"
	"sluice/limiter/redis/redistest"
	"sluice/telemetry/alert"
	"sluice/test/internal/catest"
	"sluice/test/internal/cli"
)

const alertsConfig = `
node: {name: "{{.Name}}", data_dir: "{{.Dir}}/data"}
listeners:
  - {address: "{{.Listen}}"}
  - {address: "{{.TLS}}", tls: {certificates: [{cert: "{{.Certs}}/api.pem", key: "{{.Certs}}/api-key.pem"}]}}
waf: {mode: off}
admin: {address: "{{.Admin}}", token: operator-0123456789abcdef}
logs: {access: {file: "off"}}
cluster: {bind: "{{.Gossip}}", join: [{{.Peers}}], secret: "{{.Secret}}"}
redis: {addresses: ["{{.Redis}}"]}
store: {url: "{{.Store}}"}
auth: {api_keys: {}}
limits: {anonymous: {requests: 100000, per: 1h}}
services:
  app: {upstreams: ["{{.Upstream}}"]}
  frail: {upstreams: ["http://{{.Frail}}"], health: {path: /, interval: 200ms}}
routes:
  - {name: calm, path: /calm, service: app, auth: none}
  - {name: fails, path: /fails, service: app, auth: none}
  - {name: slow, path: /slow, service: app, auth: none}
  - {name: private, path: /private, service: app}
  - {name: limited, path: /limited, service: app, auth: none, limit: {requests: 5, per: 1h, by: route}}
  - {name: frail, path: /frail, service: frail, auth: none}
alerts:
  interval: 200ms
  group_wait: 300ms
  webhooks:
    - {name: ops, url: "{{.Hook}}/generic", secret: 0123456789abcdef}
    - {name: chat, url: "{{.Hook}}/slack", format: slack, severity: ticket}
  alertmanagers: [{url: "{{.Manager}}"}]
  email: [{smtp: "smtp://{{.Mail}}", from: "sluice <sluice@example.com>", to: [oncall@example.com], severity: page}]
  rules:
    error_rate: "by route > 50% for 1s until < 20% for 1s over 5s min 5 severity page"
    p99: "of route slow > 40ms for 1s over 5s min 5"
    traffic_high: "traffic > 300% for 1s over 5s min 1"
    traffic_low: "traffic < 25% for 1s until > 50% for 1s over 5s min 5"
    auth_failures: "of route private > 50% for 1s over 5s min 5"
    limit_violations: "of route limited > 20% for 1s over 5s min 5 severity info"
    upstream_down: "for 500ms"
    node_lost: "for 500ms"
    redis_down: "for 2s"
    store_down: "for 2s"
    certificate: "< 2d for 500ms"
    disk: "> 70% for 500ms until < 60% for 500ms"
`

// notifications records the notifications that it receives.
type notifications struct {
	mu         sync.Mutex
	byRule     map[string][]alert.Notification // by rule
	slackTexts []string
}

func (h *notifications) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	h.mu.Lock()
	defer h.mu.Unlock()
	switch r.URL.Path {
	case "/generic":
		var n alert.Notification
		if json.Unmarshal(body, &n) != nil || !strings.HasPrefix(r.Header.Get("Webhook-Signature"), "v1,") {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		h.byRule[n.Rule] = append(h.byRule[n.Rule], n)
	case "/slack":
		var m struct{ Text string }
		if json.Unmarshal(body, &m) != nil {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		h.slackTexts = append(h.slackTexts, m.Text)
	}
}

// wantLast returns an error unless the last notification of each rule has the status. It does not check their number,
// because a busy machine may cause further alerts, such as a lost node.
func (h *notifications) wantLast(status string, rules ...string) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	var missing []string
	for _, rule := range rules {
		if received := h.byRule[rule]; len(received) == 0 || received[len(received)-1].Status != status {
			missing = append(missing, fmt.Sprintf("%s (%d notifications)", rule, len(received)))
		}
	}
	if len(missing) > 0 {
		return fmt.Errorf("the last notification is not %s: %s", status, strings.Join(missing, ", "))
	}
	return nil
}

// wantLastWith returns an error unless the last notification of the rule has the status, and part in its summary.
func (h *notifications) wantLastWith(status, rule, part string) error {
	if err := h.wantLast(status, rule); err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if received := h.byRule[rule]; !strings.Contains(received[len(received)-1].Summary, part) {
		return fmt.Errorf("the last notification of %s is %q, want %q in it", rule, received[len(received)-1].Summary, part)
	}
	return nil
}

// repeats returns the notifications without news, whose alerts have all been reported before.
func (h *notifications) repeats() (again []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	type isNew struct {
		id           string
		fired, ended int64
	}
	for _, rule := range slices.Sorted(maps.Keys(h.byRule)) {
		known := make(map[isNew]bool)
		for _, n := range h.byRule[rule] {
			before := len(known)
			for _, a := range n.Alerts {
				known[isNew{a.ID, a.Fired.UnixMilli(), a.Ended.UnixMilli()}] = true
			}
			if len(known) == before {
				again = append(again, fmt.Sprintf("%s as %s by %s", rule, n.Status, n.Node))
			}
		}
	}
	return again
}

// firings returns the number of firing notifications of a rule.
func (h *notifications) firings(rule string) (n int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, received := range h.byRule[rule] {
		if received.Status == "firing" {
			n++
		}
	}
	return n
}

// reset deletes all notifications. It returns an error while an alert other than traffic_low is active.
func (h *notifications) reset() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	for rule, received := range h.byRule {
		if rule != "traffic_low" && received[len(received)-1].Status != "resolved" {
			return fmt.Errorf("%s is still active", rule)
		}
	}
	clear(h.byRule)
	return nil
}

// alertCluster is two nodes with a rule for each kind of alert.
type alertCluster struct {
	*notifications
	t            *testing.T
	nodes        []*testkit.Gateway
	redis        *testkit.FaultProxy
	database     *pgtest.Server
	storeProxy   *testkit.FaultProxy
	alertmanager string
	mail         *testkit.Process // prints the mail that it receives
	certs        string
	disk         string // a file on the first node's disk, by its path for this process
}

func newAlertCluster(t *testing.T) *alertCluster {
	t.Helper()
	up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/slow":
			time.Sleep(60 * time.Millisecond)
		case "/fails":
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	t.Cleanup(up.Close)
	a := &alertCluster{notifications: &notifications{byRule: map[string][]alert.Notification{}}, t: t, database: pgtest.Start(t), certs: t.TempDir()}
	hooks := httptest.NewServer(a.notifications)
	t.Cleanup(hooks.Close)
	a.redis = testkit.StartFaultProxy(t, redistest.Start(t).Address)
	a.storeProxy = testkit.StartFaultProxy(t, strings.TrimPrefix(up.URL, "http://"))
	catest.WriteCertFor(t, a.certs, "api", 1, 100*24*time.Hour, "api.example")

	managed := t.TempDir()
	manager := testkit.FreeAddr(t)
	a.alertmanager = "http://" + manager
	if err := os.WriteFile(filepath.Join(managed, "am.yml"), []byte("route: {receiver: nobody}\nreceivers: [{name: nobody}]\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	testkit.Start(t, testkit.Command{Path: "prometheus-alertmanager", Dir: managed, Args: []string{
		"--config.file=am.yml", "--storage.path=" + managed, "--web.listen-address=" + manager, "--cluster.listen-address=",
	}}).WaitReady(a.alertmanager + "/-/ready")

	mail := testkit.FreeAddr(t)
	a.mail = testkit.Start(t, testkit.Command{Path: "/usr/bin/python3", Args: []string{"-u", "-m", "aiosmtpd", "-n", "-l", mail, "-c", "aiosmtpd.handlers.Debugging", "stdout"}})

	c := testkit.NewCluster(t, testkit.ClusterOptions{
		Nodes: 2, Config: alertsConfig,
		Vars: map[string]any{
			"Redis": a.redis.Addr, "Store": a.database.URL, "Upstream": up.URL, "Frail": a.storeProxy.Addr,
			"Certs": a.certs, "Hook": hooks.URL, "Manager": a.alertmanager, "Mail": mail,
		},
		// Each has a disk of its own: the machine's may be full, and the first one's is to be.
		Command: testkit.Command{Path: "unshare", Args: []string{"--user", "--map-root-user", "--mount", "sh", "-c",
			`mkdir -p data kept && mount -t tmpfs -o size=32m tmpfs data && cp -r kept/. data && exec "$0" "$@"`,
			testkit.Sluice(t)}},
	})
	a.nodes = c.Nodes
	for _, g := range a.nodes {
		g.Vars["TLS"] = testkit.FreeAddr(t)
	}
	usualTraffic(t, filepath.Join(a.nodes[0].Dir, "kept"))
	c.Start()
	a.disk = fmt.Sprintf("/proc/%d/root%s/data/filler", a.nodes[0].PID(), a.nodes[0].Dir)
	return a
}

// usualTraffic writes the state of a node that has learned a usual traffic of one request a second. Learning it would
// take a day.
func usualTraffic(t *testing.T, dir string) {
	t.Helper()
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	s, err := replicated.Open(replicated.Options{Node: 1, Path: filepath.Join(dir, "facts.snap")})
	if err != nil {
		t.Fatal(err)
	}
	value := fmt.Appendf(nil, `{"rate":1,"days":1,"last":%q}`, time.Now().Add(-24*time.Hour).UTC().Format(time.DateOnly))
	for hour := range 24 {
		if err := s.Set("alert-baseline", fmt.Sprintf("%02d", hour), value, time.Now().Add(time.Hour)); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Save(); err != nil {
		t.Fatal(err)
	}
}

// send sends about 20 requests a second for a path to both nodes, until stop is called.
func (a *alertCluster) send(path string, header ...string) (stop func()) {
	return a.sendEvery(50*time.Millisecond, path, header...)
}

// sendUsual sends twice the usual traffic, which triggers no alert.
func (a *alertCluster) sendUsual() (stop func()) { return a.sendEvery(time.Second, "/calm") }

func (a *alertCluster) sendEvery(interval time.Duration, path string, header ...string) (stop func()) {
	end := make(chan struct{})
	var clients sync.WaitGroup
	for _, g := range a.nodes {
		clients.Go(func() {
			for every := time.NewTicker(interval); ; {
				r, err := http.NewRequest("GET", g.URL+path, nil)
				if err != nil {
					a.t.Error(err)
					return
				}
				if len(header) == 2 {
					r.Header.Set(header[0], header[1])
				}
				if resp, err := http.DefaultClient.Do(r); err == nil { // a node may be down
					io.Copy(io.Discard, resp.Body)
					resp.Body.Close()
				}
				select {
				case <-end:
					every.Stop()
					return
				case <-every.C:
				}
			}
		})
	}
	stop = sync.OnceFunc(func() { close(end); clients.Wait() })
	a.t.Cleanup(stop)
	return stop
}

// alertmanagerRules returns the rules that have active alerts in the Alertmanager.
func (a *alertCluster) alertmanagerRules() (rules []string) {
	var list []struct{ Labels map[string]string }
	testkit.NewClient(a.t, a.alertmanager).Get("/api/v2/alerts").Want(200).JSON(&list)
	for _, m := range list {
		rules = append(rules, m.Labels["alertname"])
	}
	slices.Sort(rules)
	return slices.Compact(rules)
}

func (a *alertCluster) cli(node int, args ...string) string {
	a.t.Helper()
	out, code := cli.Combined(a.t, append(args, "-c", a.nodes[node].Config)...)
	if code != 0 {
		a.t.Fatalf("sluice %v: exit %d: %s", args, code, out)
	}
	return out
}

// TestEachAlertFiresAndEnds causes each kind of alert with real traffic and real failures, ends the causes, and then
// stops nodes.
func TestEachAlertFiresAndEnds(t *testing.T) {
	t.Parallel()
	a := newAlertCluster(t)
	const within = 60 * time.Second

	// On a busy machine, there may have been alerts already.
	testkit.Eventually(t, within, a.reset)
	stops := map[string]func(){
		"error_rate": a.send("/fails"), "p99": a.send("/slow"), "auth_failures": a.send("/private", "X-API-Key", "slc_live_wrong"), "limit_violations": a.send("/limited"),
	}
	a.redis.Set(testkit.Refuse)
	a.database.Kill()
	a.storeProxy.Set(testkit.Refuse)
	catest.WriteCertFor(t, a.certs, "api", 2, 24*time.Hour, "api.example")
	for i := range a.nodes {
		a.cli(i, "reload")
	}
	if err := os.WriteFile(a.disk, make([]byte, 25<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	rules := []string{"error_rate", "p99", "traffic_high", "auth_failures", "limit_violations", "upstream_down", "redis_down", "store_down", "certificate", "disk"}
	testkit.Eventually(t, within, func() error { return a.wantLast("firing", rules...) })
	testkit.Eventually(t, within, func() error {
		want := slices.Sorted(slices.Values(rules))
		if have := a.alertmanagerRules(); !slices.Equal(have, want) {
			return fmt.Errorf("the Alertmanager has %v, want %v", have, want)
		}
		return nil
	})
	for node := range a.nodes {
		if out := a.cli(node, "alert", "list"); !strings.Contains(out, "redis_down") || !strings.Contains(out, "2 nodes cannot use Redis") || !strings.Contains(out, "(429)") {
			t.Errorf("node %d lists:\n%s", node+1, out)
		}
	}
	if out := a.cli(1, "top", "--once"); !strings.Contains(out, "auth_failures") {
		t.Errorf("top shows no alerts:\n%s", out)
	}

	calm := a.sendUsual()
	for _, stop := range stops {
		stop()
	}
	a.redis.Set(testkit.Pass)
	a.database.Run()
	a.storeProxy.Set(testkit.Pass)
	catest.WriteCertFor(t, a.certs, "api", 3, 100*24*time.Hour, "api.example")
	for i := range a.nodes {
		a.cli(i, "reload")
	}
	if err := os.Remove(a.disk); err != nil {
		t.Fatal(err)
	}
	testkit.Eventually(t, within, func() error { return a.wantLast("resolved", rules...) })
	testkit.Eventually(t, within, func() error {
		if have := a.alertmanagerRules(); len(have) > 0 {
			return fmt.Errorf("the Alertmanager has %v, want none", have)
		}
		return nil
	})
	a.mu.Lock()
	chat := strings.Join(a.slackTexts, "\n")
	a.mu.Unlock()
	for _, part := range []string{"[FIRING] error_rate: ", "[RESOLVED] disk: ", "[FIRING] node"} {
		if strings.Contains(chat, part) == (part == "[FIRING] node") {
			t.Errorf("%q in the chat:\n%s", part, chat)
		}
	}
	for _, part := range []string{"To: <oncall@example.com>", "[FIRING] error_rate", "[RESOLVED] error_rate"} {
		testkit.Eventually(t, within, func() error {
			if out := a.mail.Output(); !strings.Contains(out, part) {
				return fmt.Errorf("no mail has %q:\n%s", part, out)
			}
			return nil
		})
	}
	if strings.Contains(chat, "limit_violations") {
		t.Errorf("the chat got an alert of severity info:\n%s", chat)
	}

	// Traffic stops and starts again.
	calm()
	testkit.Eventually(t, within, func() error { return a.wantLastWith("firing", "traffic_low", "of what is usual") })
	a.sendUsual()
	testkit.Eventually(t, within, func() error { return a.wantLastWith("resolved", "traffic_low", "Unusually low traffic") })

	// A silenced alert is shown, but causes no notification.
	received := a.firings("upstream_down")
	a.cli(1, "alert", "silence", "create", "--rule", "upstream_down", "--for", "1h", "--reason", "maintenance")
	a.storeProxy.Set(testkit.Refuse)
	testkit.Eventually(t, within, func() error {
		if out := a.cli(0, "alert", "list"); !strings.Contains(out, "firing, silenced") {
			return errors.New(out)
		}
		return nil
	})

	// A node fails and comes back.
	a.nodes[1].Kill()
	testkit.Eventually(t, within, func() error { return a.wantLastWith("firing", "node_lost", "gw-2") })
	a.nodes[1].Start()
	testkit.Eventually(t, within, func() error { return a.wantLastWith("resolved", "node_lost", "gw-2") })
	if n := a.firings("upstream_down") - received; n != 0 {
		t.Errorf("%d notifications of a silenced alert", n)
	}

	// The leader fails, and the other node continues with its state.
	stop := a.send("/fails")
	testkit.Eventually(t, within, func() error { return a.wantLast("firing", "error_rate") })
	testkit.Eventually(t, within, func() error { // the other node knows the alert
		if out := a.cli(1, "alert", "list"); !strings.Contains(out, "error_rate") {
			return errors.New(out)
		}
		return nil
	})
	a.nodes[0].Kill()
	testkit.Eventually(t, within, func() error { return a.wantLastWith("firing", "node_lost", "gw-1") })
	stop()
	testkit.Eventually(t, within, func() error { return a.wantLast("resolved", "error_rate") })
	if again := a.repeats(); len(again) > 0 {
		t.Errorf("repeated notifications: %s", strings.Join(again, ", "))
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, rule := range slices.Sorted(maps.Keys(a.byRule)) {
		for _, n := range a.byRule[rule] {
			t.Logf("%s by %s: %s", n.Status, n.Node, n.Summary)
		}
	}
}
