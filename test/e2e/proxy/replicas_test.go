package proxy

import (
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/test/internal/gateways"
)

// orders is a service that accepts only its own host name, as many do behind a proxy.
const orders = `
from fastapi import FastAPI
from starlette.middleware.trustedhost import TrustedHostMiddleware
app = FastAPI()
app.add_middleware(TrustedHostMiddleware, allowed_hosts=["api.example"])
@app.get("/health")
def health(): return 1
@app.put("/order")
async def order(): return {"ok": True}
`

const replicasConfig = `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
waf: {mode: off}
admin: {address: "{{.Admin}}"}
limits: {anonymous: {requests: 10000000}}
services:
  orders: {upstreams: ["http://{{.One}}", "http://{{.Other}}"], health: {interval: 200ms}, eject: {errors: 1, for: 1h}}
routes: [{host: api.example, path: /*, service: orders, auth: none}]
`

// TestReplicasAreRestartedOneAfterTheOther: no request fails, although each replica is ejected while it is down. The
// health checks use the host name that clients use.
func TestReplicasAreRestartedOneAfterTheOther(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "orders.py"), []byte(orders), 0o600); err != nil {
		t.Fatal(err)
	}
	addresses := []string{testkit.FreeAddr(t), testkit.FreeAddr(t)}
	start := func(address string) *testkit.Process {
		t.Helper()
		_, port, err := net.SplitHostPort(address)
		if err != nil {
			t.Fatal(err)
		}
		p := testkit.Start(t, testkit.Command{
			Path: testkit.Python(t),
			Args: []string{"-B", "-m", "uvicorn", "orders:app", "--port", port, "--no-access-log"}, Dir: dir,
		})
		p.WaitOutput("Uvicorn running", time.Minute)
		return p
	}
	replicas := []*testkit.Process{start(addresses[0]), start(addresses[1])}
	g := testkit.StartGateway(t, replicasConfig, map[string]any{"One": addresses[0], "Other": addresses[1]})

	var answered atomic.Int64
	var clients sync.WaitGroup
	end := make(chan struct{})
	for range 4 {
		clients.Go(func() {
			c := testkit.NewClient(t, g.URL)
			for {
				select {
				case <-end:
					return
				default:
				}
				r, err := c.Try("PUT", "/order", testkit.Header("Host", "api.example"))
				if err != nil || r.Status != 200 {
					t.Errorf("after %d answers: %v %v", answered.Load(), r, err)
					return
				}
				answered.Add(1)
			}
		})
	}
	more := func() {
		t.Helper()
		from := answered.Load()
		testkit.Await(t, "requests are answered", func() bool { return answered.Load() > from+50 || t.Failed() })
	}
	healthy := func(address string, want float64) func() bool {
		return func() bool {
			return gateways.Metric(t, g, `sluice_upstream_state{service="orders",upstream="http://`+address+`",state="healthy"}`) == want
		}
	}
	more()
	for i, address := range addresses {
		replicas[i].Stop()
		more()
		testkit.Await(t, "the gateway knows that the replica is down", healthy(address, 0))
		replicas[i] = start(address)
		testkit.Await(t, "the gateway knows that the replica is up again", healthy(address, 1))
		more()
	}
	close(end)
	clients.Wait()
}
