package crowd

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/issuer/issuertest"
	"sluice/internal/testkit"
	"sluice/internal/wait"
)

func TestMain(m *testing.M) { testkit.Main(m) }

const (
	mebibyte     = 1 << 20
	samplePeriod = 20 * time.Millisecond
	fileParts    = 2000 // 30 MB
)

// limitBytes returns the memory limit that the gateway takes for itself in its container.
func limitBytes() int64 { return limitMiB * mebibyte * 8 / 10 }

// features has the settings of a route for each feature that reads a body.
var features = map[string]string{
	"plain":     `waf: {mode: "off"}`,
	"detect":    `waf: {mode: detect}`,
	"block":     `waf: {mode: block}`,
	"responses": `waf: {mode: "off", responses: {mode: detect}}`,
	"validate":  `waf: {mode: "off"}, accept: {depth: 8}`,
	"transform": `waf: {mode: "off"}, request: {body: {remove: [secret]}}`,
	"edit":      `waf: {mode: "off"}, response: {body: {remove: [secret]}}`,
	"meter":     `waf: {mode: "off"}, limit: {budget: 2000000000, per: month, cost: {from: usage}}`,
	"mirror":    `waf: {mode: "off"}, mirror: [{service: shadow}]`,
	"compress":  `waf: {mode: "off"}, compress: "on"`,
}

const config = `
node: {data_dir: "{{.Dir}}/data", drain_timeout: 10m, upgrade_timeout: 3m}
listeners: [{address: "{{.Listen}}", trusted_proxies: [127.0.0.1/32], timeout: {write: 10m, idle: 10m}}]
admin: {address: "{{.Admin}}"}
logs: {access: {file: "off"}}
waf: {engine: {time: 1m}}
auth: {issuers: [{issuer: "{{.Issuer.URL}}", audience: "{{.Issuer.Audience}}"}]}
tiers: {standard: {requests: 100000000, per: 1h}}
limits: {default_tier: standard, anonymous: {requests: 100000000, per: 1h}}
services:
  h1: {upstreams: ["{{.Service}}"], timeout: {request: 10m, idle: 10m}}
  h2: {upstreams: ["{{.Service}}"], timeout: {request: 10m, idle: 10m}, protocol: h2c}
  shadow: {upstreams: ["{{.Service}}"], timeout: {request: 5s}}
routes:
{{- range $name, $settings := .Features}}
  - {path: /h1/{{$name}}/*, service: h1, auth: optional, {{$settings}} }
  - {path: /h2/{{$name}}/*, service: h2, auth: optional, {{$settings}} }
{{- end}}
{{- range $i, $file := .Ballast}}
  - {path: /ballast/{{$i}}, auth: none, respond: {file: "{{$file}}"} }
{{- end}}
  - {path: /revision/{{.Revision}}, service: h1}
`

// node is a gateway with a memory limit, in front of a service.
type node struct {
	*testkit.Gateway
	t         *testing.T
	issuer    *issuertest.Issuer
	peakBytes atomic.Int64
	lowBytes  atomic.Int64 // since a test has last set it
	fullAtNS  atomic.Int64 // the Unix time of the last sample above fullBytes
}

func startNode(t *testing.T, binary string, m mix) *node {
	service := httptest.NewUnstartedServer(http.HandlerFunc(serve))
	service.Config.Protocols = protocols(true, true)
	service.Config.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		_ = c.(*net.TCPConn).SetWriteBuffer(socketBytes) // or the kernel buffers megabytes for each download
		return ctx
	}
	service.Start()
	t.Cleanup(service.Close)

	var before string
	if m.files > 0 {
		before = fmt.Sprint("ulimit -n ", m.files)
	}
	n := &node{t: t, issuer: issuertest.Start(t, issuer.Options{})}
	n.Gateway = testkit.StartGatewayWith(t, testkit.InControlGroup(binary, limitMiB*mebibyte, before), config, map[string]any{
		"Service": service.URL, "Features": features, "Issuer": n.issuer, "Revision": 1,
		"Ballast": writeBallast(t, limitBytes()*int64(m.restingPercent)/100-emptyNodeBytes),
	})
	watched := make(chan struct{})
	go func() {
		defer close(watched)
		for range wait.Poll(t.Context(), samplePeriod) {
			low, bytes := n.lowBytes.Load(), n.ownBytes()
			n.peakBytes.Store(max(n.peakBytes.Load(), bytes))
			n.lowBytes.CompareAndSwap(low, min(low, bytes))
			if bytes > fullBytes() {
				n.fullAtNS.Store(time.Now().UnixNano())
			}
		}
	}()
	t.Cleanup(func() { <-watched })
	return n
}

// fullBytes returns the least resident memory of a node whose live memory is at 110 % of its limit. The node only
// estimates that, and it also counts pages that it has not touched yet.
func fullBytes() int64 { return limitBytes() * 105 / 100 }

// wasFull reports whether the node was full for a request that has just ended. Its own measurement may be 3 s old.
func (n *node) wasFull(began time.Time) bool {
	return n.ownBytes() > fullBytes() || n.fullAtNS.Load() > began.Add(-3*time.Second).UnixNano()
}

// emptyNodeBytes is about the live memory of a node without ballast.
const emptyNodeBytes = 22 * mebibyte

// writeBallast writes files of fixed responses, which stand for a large configuration.
func writeBallast(t *testing.T, bytes int64) (files []string) {
	dir := t.TempDir()
	for part := int64(mebibyte); bytes > 0; bytes -= part {
		file := filepath.Join(dir, fmt.Sprint(len(files), ".bin"))
		if err := os.WriteFile(file, make([]byte, min(part-4096, bytes)), 0o600); err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	return files
}

func (n *node) tenant(name string) caller {
	claims := issuer.Claims{Tenant: name, Subject: name, Algorithm: "EdDSA"}
	return caller{address: "192.0.2.1", token: issuertest.Token(n.t, n.issuer, claims)}
}

// ownBytes returns the resident memory of the node's processes without the pages of files, as the kernel counts it.
func (n *node) ownBytes() (sum int64) {
	processes, _ := os.ReadDir("/proc")
	for _, process := range processes {
		pid, _ := strconv.Atoi(process.Name())
		if group, err := syscall.Getpgid(pid); pid == 0 || err != nil || group != n.PID() || isBeforeExec(pid) {
			continue
		}
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		_, rest, _ := strings.Cut(string(status), "RssAnon:")
		var kibibytes int64
		_, _ = fmt.Sscan(rest, &kibibytes) // a process that has just ended has none
		sum += kibibytes << 10
	}
	return sum
}

// isBeforeExec reports whether a new process has not started its program yet. Until then, it shares its parent's
// memory, and reports all of it as its own.
func isBeforeExec(pid int) bool {
	const (
		flagsField = 6    // after the program's name; see proc_pid_stat(5)
		forkNoExec = 0x40 // PF_FORKNOEXEC
	)
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	_, rest, _ := strings.Cut(string(stat), ") ")
	fields := strings.Fields(rest)
	if len(fields) <= flagsField {
		return false // the process has just ended
	}
	flags, _ := strconv.ParseUint(fields[flagsField], 10, 64)
	return flags&forkNoExec != 0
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
	case "/export":
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Content-Length", strconv.Itoa(len(upload)))
		io.WriteString(w, upload)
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
