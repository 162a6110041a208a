package proxy

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/test/internal/gateways"
	"sluice/test/internal/issuers"
)

// reports is a service whose handlers block, and which counts how many run at once.
const reports = `
import threading, time
from fastapi import FastAPI
app = FastAPI()
lock, now, most = threading.Lock(), 0, 0
@app.get("/report")
def report():
    global now, most
    with lock:
        now += 1
        most = max(most, now)
    time.sleep(0.05)
    with lock:
        now -= 1
    return {}
@app.get("/most")
async def read(): return most
`

const reportsConfig = `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
waf: {mode: off}
admin: {address: "{{.Admin}}"}
auth: {issuers: [{issuer: "{{.Issuer.URL}}", audience: "{{.Issuer.Audience}}", jwks_url: "{{.Issuer.JWKSURL}}", tier_claim: https://sluice.example/tier}]}
tiers:
  standard: {requests: 1000000}
  bounded: {requests: 1000000, concurrent: 2}
services: {reports: {upstreams: ["http://{{.Service}}"], capacity: 4}}
routes:
  - {path: /report, service: reports}
  - {path: /most, service: reports, auth: none}
`

// TestAGreedyTenantDoesNotDelayOthers has one tenant that keeps a service and its queue full.
func TestAGreedyTenantDoesNotDelayOthers(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "reports.py"), []byte(reports), 0o600); err != nil {
		t.Fatal(err)
	}
	service := testkit.FreeAddr(t)
	_, port, err := net.SplitHostPort(service)
	if err != nil {
		t.Fatal(err)
	}
	p := testkit.Start(t, testkit.Command{
		Path: testkit.Python(t),
		Args: []string{"-B", "-m", "uvicorn", "reports:app", "--port", port, "--no-access-log"}, Dir: dir,
	})
	p.WaitOutput("Uvicorn running", time.Minute)
	ids := issuers.Start(t)
	g := testkit.StartGateway(t, reportsConfig, map[string]any{"Service": service, "Issuer": ids})
	as := func(tenant, tier string) testkit.Option {
		return testkit.Bearer(issuers.Token(t, ids, issuer.Claims{Tenant: tenant, Tier: tier}))
	}

	const clients, places = 40, 4
	var served atomic.Int64 // requests of the greedy tenant
	greedy, end := as("greedy", "standard"), make(chan struct{})
	var running sync.WaitGroup
	for range clients {
		running.Go(func() {
			c := testkit.NewClient(t, g.URL)
			for {
				select {
				case <-end:
					return
				default:
				}
				if r, err := c.Try("GET", "/report", greedy); err == nil && r.Status == 200 {
					served.Add(1)
				}
			}
		})
	}
	defer running.Wait()
	defer close(end)
	testkit.Await(t, "the service is busy, and others wait", func() bool {
		return gateways.Metric(t, g, `sluice_capacity_used{service="reports"}`) == places && gateways.Metric(t, g, `sluice_capacity_waiting{service="reports"}`) > clients/2
	})

	const requests = 20
	c, usual := testkit.NewClient(t, g.URL), as("usual", "standard")
	before := served.Load()
	for range requests {
		c.Get("/report", usual).Want(200)
	}
	// In the order of arrival, each request would wait for the others of all clients.
	if passed := (served.Load() - before) / requests; passed > (clients-places)/2 {
		t.Errorf("%d requests of the greedy tenant were served for each of the usual one; want about %d", passed, places)
	}
	if most := strings.TrimSpace(string(testkit.NewClient(t, g.URL).Get("/most").Want(200).Body)); most != "4" {
		t.Errorf("the service had %s requests at once; want its capacity, %d", most, places)
	}

	eager := as("eager", "bounded")
	testkit.Await(t, "requests above the tenant's bound are refused", func() bool {
		var refused atomic.Bool
		var burst sync.WaitGroup
		for range 10 {
			burst.Go(func() {
				r, err := testkit.NewClient(t, g.URL).Try("GET", "/report", eager)
				if err == nil && r.Status == 429 && strings.Contains(string(r.Body), "/too-many-at-once") {
					refused.Store(true)
				}
			})
		}
		burst.Wait()
		return refused.Load()
	})
}
