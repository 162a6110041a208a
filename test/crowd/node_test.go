//go:build integration

package crowd

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"sluice/internal/testkit"
	"sluice/internal/wait"
)

func TestMain(m *testing.M) { testkit.Main(m) }

const mebibyte = 1 << 20

// features has the settings of a route for each feature that reads a body.
var features = map[string]string{
	"plain":     `waf: {mode: "off"}`,
	"detect":    `waf: {mode: detect}`,
	"block":     `waf: {mode: block}`,
	"responses": `waf: {mode: "off", responses: {mode: detect}}`,
	"validate":  `waf: {mode: "off"}, accept: {depth: 8}`,
	"transform": `waf: {mode: "off"}, request: {body: {remove: [secret]}}`,
	"meter":     `waf: {mode: "off"}, limit: {budget: 2000000000, per: month, cost: {from: usage}}`,
	"mirror":    `waf: {mode: "off"}, mirror: [{service: shadow}]`,
	"compress":  `waf: {mode: "off"}, compress: "on"`,
}

const config = `
node: {data_dir: "{{.Dir}}/data", drain_timeout: 1s}
listeners: [{address: "{{.Listen}}", trusted_proxies: [127.0.0.1/32], timeout: {write: 10m, idle: 10m}}]
admin: {address: "{{.Admin}}"}
logs: {access: {file: "off"}}
waf: {engine: {time: 1m}}
limits: {anonymous: {requests: 100000000, per: 1h}}
services:
  h1: {upstreams: ["{{.Service}}"], timeout: {request: 10m, idle: 10m}}
  h2: {upstreams: ["{{.Service}}"], timeout: {request: 10m, idle: 10m}, protocol: h2c}
  shadow: {upstreams: ["{{.Service}}"]}
routes:
{{- range $name, $settings := .Features}}
  - {path: /h1/{{$name}}/*, service: h1, auth: none, {{$settings}} }
  - {path: /h2/{{$name}}/*, service: h2, auth: none, {{$settings}} }
{{- end}}
`

// node is a gateway with a memory limit, in front of a service.
type node struct {
	*testkit.Gateway
	t         *testing.T
	peakBytes atomic.Int64
}

func startNode(t *testing.T, limitMiB int) *node {
	service := httptest.NewUnstartedServer(http.HandlerFunc(serve))
	service.Config.Protocols = protocols(true, true)
	service.Config.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		_ = c.(*net.TCPConn).SetWriteBuffer(socketBytes) // or the kernel buffers megabytes for each download
		return ctx
	}
	service.Start()
	t.Cleanup(service.Close)

	// In a container, the gateway gives the runtime this share by itself.
	command := testkit.Command{Path: testkit.Sluice(t), Env: []string{fmt.Sprintf("GOMEMLIMIT=%dMiB", limitMiB*4/5)}}
	vars := map[string]any{"Service": service.URL, "Features": features}
	n := &node{Gateway: testkit.StartGatewayWith(t, command, config, vars), t: t}
	watched := make(chan struct{})
	go func() {
		defer close(watched)
		for range wait.Poll(t.Context(), samplePeriod) {
			n.peakBytes.Store(max(n.peakBytes.Load(), n.ownBytes()))
		}
	}()
	t.Cleanup(func() { <-watched })
	return n
}

// ownBytes returns the resident memory of the process without the pages of files, as the kernel counts it.
func (n *node) ownBytes() int64 {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.PID()))
	_, rest, _ := strings.Cut(string(status), "RssAnon:")
	var kibibytes int64
	if _, err := fmt.Sscan(rest, &kibibytes); err != nil {
		n.t.Errorf("the memory of the gateway cannot be read: %v", err)
	}
	return kibibytes << 10
}

func (n *node) metric(name string) float64 {
	resp, err := http.Get(n.AdminURL + "/metrics")
	if err != nil {
		n.t.Fatalf("the admin listener: %v", err)
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	_, rest, _ := strings.Cut(string(text), "\n"+name+" ")
	line, _, _ := strings.Cut(rest, "\n")
	value, err := strconv.ParseFloat(line, 64)
	if err != nil {
		n.t.Fatalf("the metric %s: %v", name, err)
	}
	return value
}

var filePart = []byte(strings.Repeat("The committee met on Tuesday.\n", 500))

// serve is the service. The end of the path says what it does.
func serve(w http.ResponseWriter, r *http.Request) {
	if _, err := io.Copy(io.Discard, r.Body); err != nil {
		return
	}
	switch r.URL.Path[strings.LastIndexByte(r.URL.Path, '/'):] {
	case "/store":
		<-r.Context().Done()
	case "/stream":
		w.Header().Set("Content-Type", "text/event-stream")
		io.WriteString(w, "data: {}\n\n")
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	case "/file":
		w.Header().Set("Content-Type", "text/plain")
		w.Header().Set("Content-Length", strconv.Itoa(fileParts*len(filePart)))
		for range fileParts {
			if _, err := w.Write(filePart); err != nil {
				return
			}
		}
	case "/socket":
		c, _, _ := http.NewResponseController(w).Hijack()
		defer c.Close()
		io.WriteString(c, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\r\n")
		io.Copy(io.Discard, c)
	default:
		io.WriteString(w, "ok")
	}
}

func protocols(http1, http2 bool) *http.Protocols {
	p := new(http.Protocols)
	p.SetHTTP1(http1)
	p.SetUnencryptedHTTP2(http2)
	return p
}

// socketBytes is the buffer of sockets on slow lines.
const socketBytes = 32 << 10

// newTransport returns clients on slow lines. Loopback would let the kernel buffer a large part of each download.
func newTransport(http2 bool) *http.Transport {
	dialer := net.Dialer{Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) {
			_ = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, socketBytes)
			_ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG, 1400)
		})
	}}
	return &http.Transport{
		Protocols: protocols(!http2, http2), DialContext: dialer.DialContext, DisableCompression: true,
		HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: 64 << 10},
	}
}
