package differ

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/internal/wait"
)

// condition is how a replica responds, to health checks too.
type condition int32

const (
	serving     condition = iota
	unavailable           // 503
	hanging
)

// Fields by which a client tells a replica what to do.
const (
	workField     = "X-Work"      // take this long
	failOnceField = "X-Fail-Once" // the first replica that sees this value returns 503
	sumField      = "X-Sum"       // of the body
)

// replica is a server of HTTP/1.1. The body of a good response is its index.
type replica struct {
	index  int
	group  *replicas
	server *http.Server

	condition atomic.Int32
	slowdown  atomic.Int64 // nanoseconds that each request takes in addition
	checks    atomic.Int64
}

// replicas are those behind one proxy.
type replicas struct {
	all      []*replica
	waiting  atomic.Int64  // requests that wait for released
	released chan struct{} // ends long polls and silences
	failed   sync.Map      // the values of failOnceField
}

func startReplicas(t *testing.T, addresses []string) *replicas {
	group := &replicas{released: make(chan struct{})}
	for i, address := range addresses {
		listener, err := net.Listen("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		r := &replica{index: i, group: group}
		r.server = &http.Server{Handler: r}
		var running sync.WaitGroup
		running.Go(func() { _ = r.server.Serve(listener) }) // until it is closed
		t.Cleanup(func() {
			r.die()
			running.Wait()
		})
		group.all = append(group.all, r)
	}
	return group
}

func (r *replica) become(c condition) { r.condition.Store(int32(c)) }

// die closes the port and all connections, as the end of a process does.
func (r *replica) die() { r.server.Close() }

func (r *replica) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	if req.URL.Path == "/health" {
		r.checks.Add(1)
	}
	body, _ := io.ReadAll(req.Body) // the sum shows what is missing
	switch {
	case condition(r.condition.Load()) == hanging:
		<-req.Context().Done()
		panic(http.ErrAbortHandler)
	case condition(r.condition.Load()) == unavailable, r.failsOnce(req):
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	case len(body) > 0 && req.Header.Get(sumField) != checksum(body):
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	switch req.URL.Path {
	case "/socket":
		r.serveSocket(w, req)
		return
	case "/events":
		w.Header().Set("Content-Type", "text/event-stream")
		_ = http.NewResponseController(w).Flush() // the client reports what it misses
		r.awaitRelease(req)
	case "/poll":
		r.awaitRelease(req)
	default:
		work, _ := time.ParseDuration(req.Header.Get(workField)) // absent: none
		_ = wait.Sleep(req.Context(), work+time.Duration(r.slowdown.Load()))
	}
	fmt.Fprint(w, r.index)
}

func checksum(body []byte) string { return fmt.Sprint(crc32.ChecksumIEEE(body)) }

func (r *replica) failsOnce(req *http.Request) bool {
	id := req.Header.Get(failOnceField)
	if id == "" {
		return false
	}
	_, seen := r.group.failed.LoadOrStore(id, true)
	return !seen
}

func (r *replica) awaitRelease(req *http.Request) {
	r.group.waiting.Add(1)
	defer r.group.waiting.Add(-1)
	select {
	case <-r.group.released:
	case <-req.Context().Done():
	}
}

// textFrame begins a frame of a WebSocket with one character.
const textFrame = "\x81\x01"

func (r *replica) serveSocket(w http.ResponseWriter, req *http.Request) {
	c, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer c.Close()
	fmt.Fprint(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n",
		"Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n") // for the key of RFC 6455 §1.3
	r.awaitRelease(req)
	fmt.Fprintf(c, "%s%d", textFrame, r.index)
}

// startGRPCReplicas starts real gRPC servers.
func startGRPCReplicas(t *testing.T, addresses []string) {
	command := testkit.Command{Path: "/usr/bin/python3", Args: append([]string{"testdata/grpc_replicas.py"}, addresses...)}
	testkit.Start(t, command).WaitOutput("ready", testkit.Timeout)
}

// call calls a method of a gRPC replica, or of a proxy before it. It returns the last message of the response.
func (w *way) call(address, method, message string) (string, error) {
	body := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...)
	url := "http://" + address + "/differ.Replica/" + method
	req, err := http.NewRequestWithContext(w.t.Context(), http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return "", err
	}
	req.Header = http.Header{"Content-Type": {"application/grpc"}, "Te": {"trailers"}}
	resp, err := w.transport.RoundTrip(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	messages, err := io.ReadAll(resp.Body)
	if err != nil {
		return "", err
	}
	if status := cmp.Or(resp.Trailer.Get("Grpc-Status"), resp.Header.Get("Grpc-Status")); status != "0" {
		return "", fmt.Errorf("status %d, grpc-status %q", resp.StatusCode, status)
	}
	const prefixBytes = 5
	var last []byte
	for len(messages) >= prefixBytes {
		end := min(len(messages), prefixBytes+int(binary.BigEndian.Uint32(messages[1:])))
		last, messages = messages[prefixBytes:end], messages[end:]
	}
	return string(last), nil
}

// control gives a gRPC replica a command, unless that is "", and returns how many health checks it has had.
func (w *way) control(replica int, command string) int64 {
	text, err := w.call(w.addresses[replica], "Control", command)
	if err != nil {
		w.t.Fatal(err)
	}
	checks, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		w.t.Fatal(err)
	}
	return checks
}
