package proxy

import (
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/test/internal/gateways"
)

const failingConfig = `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
waf: {mode: off}
admin: {address: "{{.Admin}}"}
limits: {anonymous: {requests: 10000000}}
services:
  items:
    upstreams: [{{.Upstreams}}]
    timeout: {header: 1s}
    breaker: {}
    retry: {on: [connect, reset, timeout, 500]}
routes: [{path: /*, service: items, auth: none}]
`

// TestFailingReplicasAreLeftAlone: of four replicas one is killed, one hangs, one answers 500 half the time and one is
// slow. Clients soon notice only that the last one is slow. When all are dead, they get a quick answer, and the service
// recovers by itself.
func TestFailingReplicasAreLeftAlone(t *testing.T) {
	t.Parallel()
	faults := []string{"none", "hangs", "half", "slow"}
	var replicas []*testkit.Process
	var addresses, urls []string
	start := func(i int, fault string) *testkit.Process {
		t.Helper()
		_, port, err := net.SplitHostPort(addresses[i])
		if err != nil {
			t.Fatal(err)
		}
		p := testkit.Start(t, testkit.Command{
			Path: testkit.Python(t),
			Args: []string{"-B", "-m", "uvicorn", "--app-dir", filepath.Join(testkit.Root(t), "loadtest/faults"), "replica:app", "--port", port, "--no-access-log"},
			Env:  []string{"FAULT=" + fault},
		})
		p.WaitOutput("Uvicorn running", time.Minute)
		return p
	}
	for i, fault := range faults {
		addresses = append(addresses, testkit.FreeAddr(t))
		urls = append(urls, fmt.Sprintf("%q", "http://"+addresses[i]))
		replicas = append(replicas, start(i, fault))
	}
	defer replicas[1].Kill() // it would wait for its requests
	g := testkit.StartGateway(t, failingConfig, map[string]any{"Upstreams": strings.Join(urls, ", ")})
	c := testkit.NewClient(t, g.URL)
	c.Get("/public/info")
	replicas[0].Kill()

	state := func(i int, name string) bool {
		return gateways.Metric(t, g, `sluice_upstream_state{service="items",upstream="http://`+addresses[i]+`",state="`+name+`"}`) == 1
	}
	load := func(until func() bool) {
		t.Helper()
		var clients [8]chan struct{}
		end := make(chan struct{})
		for i := range clients {
			clients[i] = make(chan struct{})
			go func() {
				defer close(clients[i])
				c := testkit.NewClient(t, g.URL)
				for {
					select {
					case <-end:
						return
					default:
						_, _ = c.Try("GET", "/public/info") // failures are what reveals the replicas
					}
				}
			}()
		}
		testkit.Await(t, "the gateway knows which replicas fail", until)
		close(end)
		for _, ended := range clients {
			<-ended
		}
	}
	load(func() bool {
		return !state(0, "healthy") && state(1, "ejected") && state(2, "ejected") && state(3, "healthy")
	})
	for range 5 {
		c.Get("/public/info").Want(200)
	}

	replicas[3].Kill()
	replicas[2].Kill()
	load(func() bool {
		r, err := c.Try("GET", "/public/info")
		return err == nil && r.Status == 503 && r.Header.Get("Retry-After") != ""
	})
	replicas[3] = start(3, "none")
	testkit.Await(t, "the service recovers", func() bool {
		r, err := c.Try("GET", "/public/info")
		return err == nil && r.Status == 200 && state(3, "healthy")
	})
}
