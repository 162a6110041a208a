package proxy

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/gateways"
)

func TestARequestThatIsAbandonedAfterTheQueueKeepsItsSlot(t *testing.T) {
	t.Parallel()
	var begun, canceled atomic.Int64
	service := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			begun.Add(1)
			<-r.Context().Done()
			canceled.Add(1)
		}
	}))
	t.Cleanup(service.Close)
	g := testkit.StartGateway(t, `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
waf: {mode: off}
admin: {address: "{{.Admin}}"}
services: {app: {upstreams: ["{{.Upstream}}"], capacity: 1}}
routes: [{path: /*, service: app, auth: none}]
`, map[string]any{"Upstream": service.URL})
	send := func() net.Conn {
		conn := must.Get(net.Dial("tcp", strings.TrimPrefix(g.URL, "http://")))
		t.Cleanup(func() { conn.Close() })
		fmt.Fprint(conn, "GET /slow HTTP/1.1\r\nHost: api.example\r\n\r\n")
		return conn
	}
	first := send()
	testkit.Await(t, "the first request has the slot", func() bool { return begun.Load() == 1 })
	second := send()
	testkit.Await(t, "the second one waits", func() bool {
		return gateways.Metric(t, g, `sluice_capacity_waiting{service="app"}`) == 1
	})
	const queued = time.Second
	time.Sleep(queued)
	first.Close()
	testkit.Await(t, "the second one has the slot", func() bool { return begun.Load() == 2 })

	left := time.Now()
	second.Close()
	testkit.Await(t, "the service sees both clients leave", func() bool { return canceled.Load() == 2 })
	g.Client(t).Get("/quick").Want(http.StatusOK)
	if kept := time.Since(left); kept < queued {
		t.Errorf("the slot is free after %v, want at least %v", kept, queued)
	}
}
