package proxy

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/expect"
	"sluice/test/internal/gateways"
)

// The tests of this file show the rows of "When it fails" in docs/guides/connections.md with the real binary.

const exhaustedConfig = `
node: {data_dir: "{{.Dir}}/data", request_memory: 8MiB, drain_timeout: 1s}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
limits: {anonymous: {requests: 1000000}}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes:
  - {path: /*, service: app, auth: none}
  - {path: /changed, service: app, auth: none, request: {body: {remove: [a]}}}
waf: {mode: "off"}
logs: {access: {file: "{{.Dir}}/access.log"}}
`

// startExhaustible starts a gateway whose service keeps the responses of /stream open.
func startExhaustible(t *testing.T, c testkit.Command) *testkit.Gateway {
	t.Helper()
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		if r.URL.Path == "/stream" {
			w.(http.Flusher).Flush()
			<-r.Context().Done()
		}
	}))
	t.Cleanup(service.Close)
	return testkit.StartGatewayWith(t, c, exhaustedConfig, map[string]any{"Upstream": service.URL})
}

// holder keeps connections to a gateway open.
type holder struct {
	t       *testing.T
	address string
	conns   []net.Conn
}

func newHolder(t *testing.T, g *testkit.Gateway) *holder {
	h := &holder{t: t, address: strings.TrimPrefix(g.URL, "http://")}
	t.Cleanup(h.closeAll)
	return h
}

// send writes text to a new connection. It returns nil if that is reset.
func (h *holder) send(text string) net.Conn {
	c, err := net.Dial("tcp", h.address)
	if err != nil {
		return nil
	}
	h.conns = append(h.conns, c)
	_ = c.SetDeadline(time.Now().Add(testkit.Timeout))
	if _, err := io.WriteString(c, text); err != nil {
		return nil
	}
	return c
}

// get returns the status of a request on a new connection, or "reset".
func (h *holder) get(path string, fields ...string) string {
	c := h.send("GET " + path + " HTTP/1.1\r\nHost: a\r\n" + strings.Join(append(fields, "\r\n"), "\r\n"))
	if c == nil {
		return "reset"
	}
	line := make([]byte, len("HTTP/1.1 200"))
	_, err := io.ReadFull(c, line)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		h.t.Fatalf("%s gets no response", path)
	}
	if err != nil {
		return "reset"
	}
	return string(line[len("HTTP/1.1 "):])
}

// getUntilOther repeats a request while it gets a status, and returns the first other result.
func (h *holder) getUntilOther(path, status string) string {
	for range 256 {
		if got := h.get(path); got != status {
			return got
		}
	}
	return status
}

func (h *holder) closeAll() {
	for _, c := range h.conns {
		c.Close()
	}
	h.conns = nil
}

// wantOperable checks that a node is ready, and takes a reload.
func wantOperable(t *testing.T, g *testkit.Gateway) {
	t.Helper()
	testkit.NewClient(t, g.AdminURL).Get("/readyz").Want(http.StatusOK)
	if out, code := cli.Combined(t, "reload", "-c", g.Config); code != 0 {
		t.Errorf("reload: exit %d: %s", code, out)
	}
}

func awaitOverloadReport(t *testing.T, g *testkit.Gateway) {
	t.Helper()
	admin := testkit.NewClient(t, g.AdminURL)
	testkit.Eventually(t, testkit.Timeout, func() error {
		return expect.Contains(string(admin.Get("/readyz").Want(http.StatusOK).Body), "overload")
	})
}

func TestANodeWithoutFileDescriptorsRejectsAndRecovers(t *testing.T) {
	t.Parallel()
	g := startExhaustible(t, testkit.Command{Path: "prlimit", Args: []string{"--nofile=256", testkit.Sluice(t)}})
	clients := newHolder(t, g)
	if got := clients.getUntilOther("/stream", "200"); got != "503" {
		t.Fatalf("the first stream without a descriptor: %s, want 503", got)
	}
	if got := clients.getUntilOther("/stream", "503"); got != "reset" {
		t.Fatalf("further connections: %s, want a reset", got)
	}
	testkit.Eventually(t, testkit.Timeout, func() error {
		log, err := os.ReadFile(filepath.Join(g.Dir, "access.log"))
		return errors.Join(err, expect.Contains(string(log), "too few file descriptors"))
	})
	if open, most := gateways.Metric(t, g, "process_open_fds"), gateways.Metric(t, g, "process_max_fds"); open < most*3/4 {
		t.Errorf("%v of %v descriptors are open", open, most)
	}
	wantOperable(t, g)

	clients.closeAll()
	testkit.Await(t, "a request after the load", func() bool {
		defer clients.closeAll()
		return clients.get("/") == "200"
	})
}

func TestANodeWithoutRoomForBodiesSaysSoAndRecovers(t *testing.T) {
	t.Parallel()
	g := startExhaustible(t, testkit.Command{Path: testkit.Sluice(t)})
	const head = "POST /changed HTTP/1.1\r\nHost: a\r\nContent-Type: application/json\r\nContent-Length: 1000000\r\n\r\n"
	body := `{"b":"` + strings.Repeat("x", 1_000_000-8) + `"}`
	clients := newHolder(t, g)
	statuses := make(chan string, 12) // so many bodies do not fit into 8 MiB
	for range cap(statuses) {
		c := clients.send(head)
		go func() {
			_, _ = io.WriteString(c, body[:900_000]) // a rejected upload may not be read
			line := make([]byte, len("HTTP/1.1 503"))
			_, err := io.ReadFull(c, line)
			statuses <- fmt.Sprint(string(line), " ", err)
		}()
	}
	if got := <-statuses; got != "HTTP/1.1 503 <nil>" {
		t.Fatalf("the first response to the stalled uploads: %s, want 503", got)
	}
	if gateways.Metric(t, g, `sluice_request_memory_denied_total{use="required"}`) == 0 {
		t.Error("the rejection is not counted")
	}
	awaitOverloadReport(t, g)
	wantOperable(t, g)

	clients.closeAll()
	testkit.Await(t, "the release of the bodies", func() bool { return gateways.Metric(t, g, "sluice_request_memory_bytes") == 0 })
	g.Client(t).Post("/changed", testkit.Body("application/json", []byte(body))).Want(http.StatusOK)
}

func TestANodeThatShedsLoadSaysSo(t *testing.T) {
	t.Parallel()
	g := startExhaustible(t, testkit.Command{Path: testkit.Sluice(t), Env: []string{"GOMEMLIMIT=32MiB"}})
	clients := newHolder(t, g)
	testkit.Await(t, "load shedding", func() bool {
		return clients.getUntilOther("/stream", "200") == "503"
	})
	if gateways.Metric(t, g, "sluice_memory_shed_requests_total") == 0 {
		t.Error("the rejection is not counted")
	}
	testkit.Await(t, "the gauge", func() bool { return gateways.Metric(t, g, "sluice_memory_shedding") == 1 })
	awaitOverloadReport(t, g)
	wantOperable(t, g)

	clients.closeAll()
	testkit.Await(t, "the end of load shedding", func() bool { return gateways.Metric(t, g, "sluice_memory_shedding") == 0 })
	if got := clients.get("/stream", "Accept: text/event-stream"); got != "200" {
		t.Errorf("a stream after the load: %s", got)
	}
}
