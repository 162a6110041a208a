package billing

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/internal/testkit/pgtest"
	"sluice/telemetry/usage"
	"sluice/test/internal/gateways"
	"sluice/test/internal/issuers"
)

const usageConfig = `
node: {name: {{.Name}}, data_dir: {{.Dir}}/data}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}", token: {{.Token}}}
waf: {mode: off}
logs: {access: {file: {{.Dir}}/access.log}}
auth: {issuers: [{issuer: "{{.Issuer}}", audience: "{{.Audience}}"}], api_keys: {}}
tiers: {standard: {requests: 1000000}}
services: {items: {upstreams: ["{{.Service}}"], openapi: auto}}
routes:
  - {name: items, path: /items/*, service: items}
  - {name: "=export", path: /export/*, service: items, cost: 10, limit: {requests: 10}}
{{if .Peers}}cluster: {bind: "{{.Gossip}}", join: ["{{.Seed}}"], secret: "{{.Secret}}"}{{end}}
{{.More}}
`

// usagePlatform is some nodes in front of a service that answers with the status at the end of the path.
type usagePlatform struct {
	*testing.T
	vars  map[string]any
	nodes []*testkit.Gateway
	acme  testkit.Option
}

func newUsagePlatform(t *testing.T) *usagePlatform {
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/openapi.json" {
			const id = `"parameters":[{"name":"id","in":"path","required":true,"schema":{"type":"string"}}]`
			fmt.Fprint(w, `{"openapi":"3.1.0","info":{"title":"t","version":"1"},"paths":{"/items/{id}":{"get":{`+id+`}}}}`)
			return
		}
		status, _ := strconv.Atoi(filepath.Base(r.URL.Path))
		w.WriteHeader(status)
		_, _ = io.Copy(io.Discard, r.Body)
		fmt.Fprint(w, "12345")
	}))
	t.Cleanup(service.Close)
	i := issuers.Start(t)
	return &usagePlatform{
		T: t, vars: map[string]any{"Token": gateways.OperatorToken, "Issuer": i.URL(), "Audience": issuers.Audience, "Service": service.URL},
		acme: testkit.Bearer(issuers.Token(t, i, issuer.Claims{Tenant: "acme", TTL: time.Hour})),
	}
}

// start starts so many nodes with more settings. Several are a cluster.
func (p *usagePlatform) start(nodes int, more string) {
	p.vars["More"] = more
	p.nodes = testkit.StartCluster(p, testkit.ClusterOptions{Nodes: nodes, Config: usageConfig, Vars: p.vars}).Nodes
}

// sluice runs a command against the first node.
func (p *usagePlatform) sluice(args ...string) (stdout, stderr string, code int) {
	cmd := exec.CommandContext(p.Context(), testkit.Sluice(p), append(args, "--config", p.nodes[0].Config)...)
	var out, notes bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &notes
	_ = cmd.Run() // the code tells
	return out.String(), notes.String(), cmd.ProcessState.ExitCode()
}

// since is a start that is before the test in every time zone, also at the turn of a month.
func since() string { return time.Now().AddDate(0, 0, -2).Format(time.DateOnly) }

// awaitUsage waits until acme has so many requests, and the report has notes of these kinds.
func (p *usagePlatform) awaitUsage(requests int64, kinds ...string) {
	p.Helper()
	admin := testkit.NewClient(p, p.nodes[0].AdminURL)
	p.nodes[0].Eventually(2*testkit.Timeout, func() error {
		answer := admin.Get("/api/v1/usage/report?tenant=acme&from="+since(), testkit.Bearer(gateways.OperatorToken))
		var r usage.Report
		var got []string
		if answer.Status == http.StatusOK {
			answer.JSON(&r)
		}
		for _, n := range r.Notes {
			got = append(got, n.Kind)
		}
		if r.Total.Requests != requests || !slices.Equal(got, kinds) {
			return fmt.Errorf("want %d requests and the notes %v: %s", requests, kinds, answer.Body)
		}
		return nil
	})
}

func (p *usagePlatform) send(node, requests int) {
	client := testkit.NewClient(p, p.nodes[node].URL)
	for range requests {
		client.Get("/items/200", p.acme).Want(200)
	}
}

func TestUsageIsReportedWithoutASetting(t *testing.T) {
	t.Parallel()
	p := newUsagePlatform(t)
	p.start(1, "")
	admin := testkit.NewClient(t, p.nodes[0].AdminURL)
	p.nodes[0].Eventually(testkit.Timeout, func() error {
		if !regexp.MustCompile(`sluice_openapi_operations\{.*\} 1`).Match(admin.Get("/metrics").Body) {
			return errors.New("the service's document is not read yet")
		}
		return nil
	})
	client := p.nodes[0].Client(t)
	for _, status := range []int{200, 404, 500} {
		client.Get(fmt.Sprint("/items/", status), p.acme).Want(status)
	}
	client.Post("/export/200", p.acme, testkit.Body("text/plain", []byte("abc"))).Want(200)
	refusal := len(client.Get("/export/200", p.acme).Want(429).Body)
	client.Get("/items/200").Want(401)
	p.awaitUsage(5)

	from, until := since(), time.Now().AddDate(0, 0, 2).Format(time.DateOnly)
	want := fmt.Sprintf("\ufeffroute,endpoint,requests,refused,errors,bytes_in,bytes_out,cost,served,from,to,tenant\r\n"+
		"'=export,/export/*,2,1,0,3,%[2]d,10,1,%[1]s\r\nitems,\"GET /items/{id}\",3,0,1,0,15,2,2,%[1]s\r\n"+
		"total,,5,1,1,3,%[3]d,12,3,%[1]s\r\n", from+"T00:00Z,"+until+"T00:00Z,acme", refusal+5, refusal+20)
	out, notes, _ := p.sluice("usage", "--tenant", "acme", "--from", from, "--to", until, "--by", "route,endpoint", "-o", "csv")
	file := admin.Get("/api/v1/usage/report?format=csv&tenant=acme&by=route,endpoint&from="+from+"&to="+until, testkit.Bearer(gateways.OperatorToken))
	if out != want || string(file.Body) != want || notes != "" {
		t.Errorf("the command prints %q and %q, the API answers %q; want %q", out, notes, file.Body, want)
	}
	if out, _, _ := p.sluice("usage", "--from", since(), "--by", "tenant"); !regexp.MustCompile(`\n- +1 +1 .*\nacme +5 .*\ntotal +6 `).MatchString(out) {
		t.Errorf("by tenant, with an anonymous request:\n%s", out)
	}
	if _, notes, code := p.sluice("usage", "--from", "1.11.2026"); code == 0 || !strings.Contains(notes, "such as 2026-11-01") {
		t.Errorf("a date in another form: %d, %s", code, notes)
	}
}

// billingSystem takes CloudEvents, and adds up each once.
type billingSystem struct {
	mu       sync.Mutex
	requests map[string]int64 // by the event's id
}

func (b *billingSystem) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var events []struct {
		ID, Subject string
		Data        usage.Counts
	}
	if json.NewDecoder(r.Body).Decode(&events) != nil {
		w.WriteHeader(http.StatusBadRequest)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, e := range events {
		if e.Subject == "customer-7" {
			b.requests[e.ID] = e.Data.Requests
		}
	}
}

func (b *billingSystem) total() (n int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, requests := range b.requests {
		n += requests
	}
	return n
}

func TestUsageSurvivesAnUpgradeAKillAndTheDatabase(t *testing.T) {
	t.Parallel()
	db, billing := pgtest.Start(t), &billingSystem{requests: map[string]int64{}}
	receiver := httptest.NewServer(billing)
	t.Cleanup(receiver.Close)
	p := newUsagePlatform(t)
	p.start(3, fmt.Sprintf("store: {url: %q}\nusage: {time_zone: Asia/Kolkata, exports: {billing: {type: openmeter, url: %q, every: 1s}}}",
		db.URL, receiver.URL))
	if _, notes, code := p.sluice("tenant", "set", "acme", "--billing-id", "customer-7"); code != 0 {
		t.Fatal(notes)
	}
	for node := range p.nodes {
		p.send(node, 10)
	}
	p.awaitUsage(30)

	db.Kill()
	for node := range p.nodes {
		p.send(node, 10)
	}
	if _, notes, code := p.sluice("usage"); code == 0 || !strings.Contains(notes, "The nodes go on counting") {
		t.Errorf("without the database: %d, %s", code, notes)
	}
	p.nodes[1].Signal(syscall.SIGHUP)
	p.nodes[1].WaitOutput(`the predecessor has ended`, testkit.Timeout)
	p.send(1, 10)
	sent := time.Now().Unix()
	testkit.Await(t, "the third node's counts on its disk", func() bool {
		var state struct{ Through int64 }
		files, _ := filepath.Glob(p.nodes[2].Dir + "/data/usage/*/state")
		text, _ := os.ReadFile(strings.Join(files, ""))
		return json.Unmarshal(text, &state) == nil && state.Through > sent
	})
	p.nodes[2].Kill()
	db.Run()
	p.nodes[2].Start()
	p.awaitUsage(70, usage.NoteKilled)
	p.nodes[0].Eventually(2*time.Minute, func() error { // a killed node may own the export for a minute
		if n := billing.total(); n != 70 {
			return fmt.Errorf("the billing system has %d requests, want 70", n)
		}
		return nil
	})
}

func TestNodesWithoutACommonDatabaseAddUpTheirUsage(t *testing.T) {
	t.Parallel()
	p := newUsagePlatform(t)
	p.start(2, "")
	p.send(0, 3)
	p.send(1, 4)
	p.awaitUsage(7, usage.NoteSeparate)
	p.nodes[1].Stop()
	p.awaitUsage(3, usage.NoteSeparate)
	p.nodes[1].Start()
	p.awaitUsage(7, usage.NoteSeparate)
}
